package timed

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// The places of the busy client.
const (
	atLeader   = "leader"
	atFollower = "follower"
	atAll      = "all"
)

var everywhere = []string{atLeader, atFollower, atAll}

type row struct {
	name     string
	activity activity
	places   []string
	Options  // zero fields have defaults
	// slowness, if set, slows down one follower's apply actor. That member's bystander is exempt.
	slowness time.Duration
	// saturates requires the busy client to use 80% of the leader's apply actor, or of its busiest link.
	saturates     bool
	snapshotBytes int64
	dead          bool // the busy client sends no requests
}

var (
	slowDisks = Options{Sync: 10 * time.Millisecond}
	distant   = Options{RoundTrip: 60 * time.Millisecond}
)

var table = []row{
	{name: "small puts", activity: smallPuts(10_000), places: everywhere, saturates: true},
	{name: "large puts", activity: largePuts, places: everywhere, saturates: true},
	{name: "comparisons", activity: comparisons, places: everywhere, saturates: true},
	{name: "sorted ranges", activity: sortedRanges, places: everywhere},
	{name: "range deletes", activity: rangeDeletes, places: everywhere, saturates: true},
	{name: "revocations", activity: revocations, places: everywhere, saturates: true},
	{name: "reads", activity: reads, places: everywhere},
	{name: "renewals", activity: renewals, places: everywhere},
	{name: "watchers", activity: watchers, places: everywhere},
	{name: "watch catch-up", activity: watchCatchUp, places: []string{atAll}},
	{name: "role changes", activity: roleChanges, places: everywhere},
	{name: "logins", activity: logins, places: everywhere},
	{name: "compactions", activity: compactions, places: everywhere},
	{name: "snapshots", activity: snapshots, places: []string{atLeader, atFollower}, snapshotBytes: 8 << 20},
	{name: "follower catch-up", activity: followerCatchUp, places: []string{atLeader, atFollower}},
	{name: "mass expiry", activity: massExpiry, places: []string{atLeader}, dead: true},
	{name: "slow disks, small puts", activity: smallPuts(20_000), places: []string{atLeader, atFollower}, Options: slowDisks, saturates: true},
	{name: "slow disks, large puts", activity: largePuts, places: []string{atAll}, Options: slowDisks, saturates: true},
	{name: "distant, small puts", activity: smallPuts(20_000), places: []string{atLeader, atFollower}, Options: distant, saturates: true},
	{name: "distant, large puts", activity: largePuts, places: []string{atLeader}, Options: distant, saturates: true},
	{name: "five members, comparisons", activity: comparisons, places: []string{atAll}, Options: Options{Members: 5}, saturates: true},
	{name: "slow follower, comparisons", activity: comparisons, places: []string{atLeader, atFollower}, slowness: 4, saturates: true},
}

const (
	// warmUp is the time for which the busy client runs before latencies and throughput count. Errors always count.
	warmUp = 250 * time.Millisecond
	window = 800 * time.Millisecond
	// patience bounds every wait. It exceeds the timeout of a request.
	patience = 10 * time.Second
	// expiryDelayMax is the time after its TTL within which a dead client's lease must be gone. A leader waits an election
	// timeout after a long step.
	expiryDelayMax = 1500 * time.Millisecond
	deadLease      = 100
)

// TestTable checks that a busy client slows only itself. With -v, it prints a line for each row and place: the
// bystanders' p90 in ms, for the leader first.
func TestTable(t *testing.T) {
	var lines []string
	for _, row := range table {
		for _, place := range row.places {
			t.Run(row.name+"/"+place, func(t *testing.T) {
				lines = append(lines, fmt.Sprintf("%-26s %-8s %s", row.name, place, newRun(t, row, place).measure()))
			})
		}
	}
	t.Log("\n" + strings.Join(lines, "\n"))
}

// run is one row, with the busy client at one place.
type run struct {
	*Cluster
	t          *testing.T
	row        row
	byRole     []*Member // the leader first
	busy       []*Member
	exempt     *Member      // a member that is slower than the others, or nil
	bystanders []*bystander // in the order of Members

	completed, failed int // the busy client's requests
	expected          []expectation
}

// expectation must come true for each member, or the activity hasn't done its work.
type expectation struct {
	text  string
	holds func(*Member) bool
}

func (r *run) expect(text string, holds func(*Member) bool) {
	r.expected = append(r.expected, expectation{text, holds})
}

func newRun(t *testing.T, row row, place string) *run {
	o := Options{
		Members: cmp.Or(row.Members, 3), Sync: cmp.Or(row.Sync, 500*time.Microsecond),
		RoundTrip: cmp.Or(row.RoundTrip, 200*time.Microsecond), Config: replica.DefaultConfig(),
	}
	o.Config.SnapshotLogBytes = row.snapshotBytes
	return startRun(t, o, row, place)
}

// startRun starts a cluster, and waits for its leader.
func startRun(t *testing.T, o Options, row row, place string) *run {
	o.Trace = traceOf(t)
	r := &run{Cluster: New(o), t: t, row: row}
	leads := func(m *Member) bool { return m.Core.Raft().Role() == raft.Leader }
	r.await("a leader is elected", func() bool { return slices.ContainsFunc(r.Members, leads) })
	leader := slices.IndexFunc(r.Members, leads)
	r.byRole = slices.Concat(r.Members[leader:], r.Members[:leader])
	r.busy = map[string][]*Member{atLeader: r.byRole[:1], atFollower: r.byRole[1:min(2, o.Members)], atAll: r.byRole}[place]
	return r
}

func (r *run) lastFollower() *Member { return r.byRole[len(r.byRole)-1] }

func (r *run) await(text string, done func() bool) {
	if !r.Await(patience, done) {
		r.t.Errorf("not true after %v: %s", patience, text)
	}
}

// do sends requests at once on a new connection, and returns the last response. Each request must succeed.
func (r *run) do(requests ...replica.Request) (last replica.Reply) {
	conn, waiting := r.busy[0].Dial(), len(requests)
	for _, q := range requests {
		conn.Send(q, func(reply replica.Reply) {
			last, waiting = reply, waiting-1
			if errorOf(reply) != nil {
				r.t.Fatalf("a preparing request failed: %v", errorOf(reply))
			}
		})
	}
	r.await("the preparing requests have completed", func() bool { return waiting == 0 })
	return last
}

// cycle runs the first caller's requests alone, which makes Member.LongestCommand exact, and returns a function that
// starts all callers.
func (r *run) cycle(callers int, requestsOf func(caller int) []replica.Request) (start func()) {
	r.forgetLongestCommand()
	for _, q := range requestsOf(0) {
		r.do(q)
	}
	return func() { r.start(callers, requestsOf) }
}

// forgetLongestCommand keeps the preparing commands from raising the bound.
func (r *run) forgetLongestCommand() {
	for _, m := range r.Members {
		m.LongestCommand = 0
	}
}

// start starts the busy client's callers, on one connection for each busy member. A caller sends its requests one after
// another, forever, and repeats a request that fails.
func (r *run) start(callers int, requestsOf func(caller int) []replica.Request) {
	for first, m := range r.busy {
		conn := m.Dial()
		for i := first; i < callers; i += len(r.busy) {
			r.call(conn, requestsOf(i), 0)
		}
	}
}

func (r *run) call(conn *Connection, requests []replica.Request, i int) {
	conn.Send(requests[i], func(reply replica.Reply) {
		if errorOf(reply) != nil {
			r.failed++
			r.After(100*time.Millisecond, func() { r.call(conn, requests, i) })
			return
		}
		r.completed++
		r.call(conn, requests, (i+1)%len(requests))
	})
}

// observe lets the bystanders measure for a time.
func (r *run) observe(d time.Duration) {
	for _, b := range r.bystanders {
		b.measuring = true
	}
	r.Run(d)
	for _, b := range r.bystanders {
		b.measuring = false
	}
}

// takeP90 waits for the measured requests, and returns each member's percentiles.
func (r *run) takeP90() (p90 [][columns]time.Duration) {
	r.await("the bystanders have all responses and events", func() bool {
		return !slices.ContainsFunc(r.bystanders, func(b *bystander) bool { return b.waiting > 0 && b.conn.m != r.exempt })
	})
	for _, b := range r.bystanders {
		p90 = append(p90, b.takeP90())
	}
	return p90
}

// measure runs the activity beside the bystanders, checks the results, and returns them as text.
func (r *run) measure() string {
	start := r.row.activity(r)
	for _, m := range r.Members {
		r.bystanders = append(r.bystanders, newBystander(m, probeInterval, leaseSeconds))
	}
	r.observe(400 * time.Millisecond)
	unloaded := r.takeP90()
	if r.row.slowness > 0 {
		r.exempt = r.lastFollower()
		r.exempt.Slowness = r.row.slowness
	}
	start()
	expiry := r.abandonLease(r.byRole[0].Dial())
	r.Run(warmUp)
	throughput := r.observeThroughput()
	expired := "late"
	if r.Await(expiryDelayMax, func() bool { return *expiry != 0 }) {
		expired = fmt.Sprint("+", expiry.Milliseconds())
	}
	if *expiry == 0 || *expiry > expiryDelayMax {
		r.t.Errorf("the dead client's lease still existed %v after its TTL", expiryDelayMax)
	}
	latencies := r.checkBystanders(unloaded, r.takeP90())
	for _, e := range r.expected {
		r.await(e.text, func() bool { return !slices.ContainsFunc(r.Members, func(m *Member) bool { return !e.holds(m) }) })
	}
	r.checkProblems()
	return fmt.Sprintf("%s  expiry %-5s %s", latencies, expired, throughput)
}

// abandonLease grants a lease that nobody renews. The result is set when the lease is gone at the leader, to the time
// since the end of its TTL.
func (r *run) abandonLease(conn *Connection) (delay *time.Duration) {
	delay = new(time.Duration)
	conn.Send(write(&state.LeaseGrantRequest{ID: deadLease, TTL: leaseSeconds}), func(reply replica.Reply) {
		if err := errorOf(reply); err != nil {
			r.t.Errorf("a bystander's grant failed: %v", err)
		}
		due := r.Now + leaseSeconds*time.Second
		var poll func()
		poll = func() {
			if _, exists := conn.m.Apply.State().Lease(deadLease); exists {
				r.After(probeInterval, poll)
			} else {
				*delay = max(r.Now-due, 1)
			}
		}
		poll()
	})
	return delay
}

// observeThroughput runs the window, and checks the busy client's progress.
func (r *run) observeThroughput() string {
	completed := r.completed
	appliedBefore, sentBefore := r.byRole[0].Worked()
	r.observe(window)
	applied, sent := r.byRole[0].Worked()
	use := int(100 * max(applied-appliedBefore, sent-sentBefore) / window)
	if r.row.saturates && use < 80 {
		r.t.Errorf("the busy client uses %d%% of the leader's busiest resource; want 80%%", use)
	}
	if completed = r.completed - completed; completed == 0 && !r.row.dead {
		r.t.Error("the busy client has completed no request")
	}
	return fmt.Sprintf("busy %6d done %5d failed, use %3d%%", completed, r.failed, use)
}

// checkBystanders compares each p90 with its bound: 100 ms, plus twice the unloaded time, plus three times the longest
// command.
func (r *run) checkBystanders(unloaded, loaded [][columns]time.Duration) string {
	var longest time.Duration
	for _, m := range r.Members {
		if m != r.exempt {
			longest = max(longest, m.LongestCommand)
		}
	}
	var text string
	for column, name := range columnNames {
		var cells []string
		for role, m := range r.byRole {
			got, bound := loaded[m.id-1][column], 100*time.Millisecond+2*unloaded[m.id-1][column]+3*longest
			cell := fmt.Sprint(got.Milliseconds())
			if m == r.exempt {
				cell = "-"
			} else if got > bound {
				cell += "!"
				r.t.Errorf("%s at member %d (0 is the leader): p90 is %v, and the bound is %v", name, role, got, bound)
			}
			cells = append(cells, cell)
		}
		text += fmt.Sprintf("%s %-15s ", name, strings.Join(cells, "/"))
	}
	return text + fmt.Sprintf("longest %-3d", longest.Milliseconds())
}

func (r *run) checkProblems() {
	for role, m := range r.byRole {
		if problems := r.bystanders[m.id-1].problems; m != r.exempt && len(problems) > 0 {
			r.t.Errorf("the bystander at member %d (0 is the leader): %s", role, strings.Join(problems, "; "))
		}
	}
}
