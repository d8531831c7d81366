package expiry

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/holdfast-db/holdfast/member/state"
)

// TestScripts runs a Lessor alone. A tick is 100 ms, a heartbeat interval 1 tick, an election timeout 10 ticks, and a
// request timeout 70 ticks. Each command prints the Lessor's decisions, with their ticks.
//
//	new [checkpoints=TICKS]                begins with a new leader
//	grant id= ttl= [count=] [cost=MS]      grants count leases from that ID on; cost is that of a revocation
//	lead, follow                           change the role
//	run ticks=                             delivers single ticks
//	stall ticks=                           delivers the ticks at once
//	apply                                  applies the proposed expiries and checkpoints
//	arrive id=, renew id=                  queue a renewal; serve a renewal
func TestScripts(t *testing.T) {
	datadriven.Walk(t, "testdata/scripts", func(t *testing.T, path string) {
		var s script
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			args := map[string]int64{}
			for _, arg := range d.CmdArgs {
				var value int64
				arg.Scan(t, 0, &value)
				args[arg.Key] = value
			}
			s.out.Reset()
			s.run(t, d.Cmd, args)
			return s.out.String()
		})
	})
}

// script stands for the apply actor and its table of leases.
type script struct {
	lessor   *Lessor
	leases   map[int64]state.Lease
	cost     time.Duration
	proposed []state.LeaseChange
	out      strings.Builder
}

func (s *script) AscendLeasesFrom(from int64, visit func(state.Lease) bool) {
	for _, id := range slices.Sorted(maps.Keys(s.leases)) {
		if id >= from && !visit(s.leases[id]) {
			return
		}
	}
}

func (s *script) RevokeCost(_ int64, limit time.Duration) time.Duration { return min(s.cost, limit) }

func (s *script) run(t *testing.T, command string, args map[string]int64) {
	switch command {
	case "new":
		cfg := Config{TickLength: 100 * time.Millisecond, LateTicks: 1, HeartbeatTicks: 1, ElectionTicks: 10, RequestTimeoutTicks: 70}
		cfg.CheckpointTicks = uint64(args["checkpoints"])
		*s = script{lessor: NewLessor(cfg), leases: map[int64]state.Lease{}}
		s.lessor.Lead(1, s)
	case "grant":
		s.cost = time.Duration(args["cost"]) * time.Millisecond
		for i := range max(args["count"], 1) {
			s.change(state.LeaseChange{Lease: state.Lease{ID: args["id"] + i, TTL: args["ttl"]}})
		}
	case "lead":
		s.lessor.Lead(s.lessor.Term()+1, s)
	case "follow":
		s.lessor.Follow()
	case "run":
		for range args["ticks"] {
			s.tick(1)
		}
	case "stall":
		s.tick(uint64(args["ticks"]))
	case "apply":
		for _, c := range s.proposed {
			s.change(c)
		}
		s.proposed = nil
	case "arrive":
		s.lessor.RenewalArrived(args["id"], "request")
	case "renew":
		s.renew(args["id"])
	default:
		t.Fatalf("unknown command %q", command)
	}
}

func (s *script) change(c state.LeaseChange) {
	s.leases[c.Lease.ID] = c.Lease
	if c.Gone {
		delete(s.leases, c.Lease.ID)
	}
	s.lessor.Changed(c)
}

func (s *script) tick(passed uint64) {
	s.lessor.Tick(passed)
	for _, c := range s.lessor.Checkpoint(s) {
		s.print("checkpoint of lease %d: %d s", c.ID, c.Remaining)
		lease := s.leases[c.ID]
		lease.Remaining = c.Remaining
		s.proposed = append(s.proposed, state.LeaseChange{Lease: lease})
	}
	ids := s.lessor.Expire(s)
	for _, id := range ids {
		s.proposed = append(s.proposed, state.LeaseChange{Lease: s.leases[id], Gone: true})
	}
	switch {
	case len(ids) == 1:
		s.print("expire lease %d", ids[0])
	case len(ids) > 1:
		s.print("expire %d leases", len(ids))
	}
}

func (s *script) renew(id int64) {
	s.lessor.RenewalServed(id, "request")
	switch {
	case !s.lessor.Live(id):
		s.print("lease not found")
	case s.lessor.Renew(s.leases[id]):
		s.print("renewed once its checkpoint is cleared")
	default:
		s.print("renewed")
	}
}

func (s *script) print(format string, args ...any) {
	fmt.Fprintf(&s.out, "tick %d: %s\n", s.lessor.now, fmt.Sprintf(format, args...))
}
