package replica

import (
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server/batch"
	"github.com/holdfast-db/holdfast/wal"
)

// reluctant always asks for the longest wait before a sync, and for two entries per sync.
type reluctant struct{}

func (reluctant) Propose(batch.Commands) batch.Decision { return batch.Decision{Max: 1} }
func (reluctant) Sync(batch.Entries) batch.Decision {
	return batch.Decision{Wait: batch.WaitMax, Max: 2}
}

func init() {
	batch.Register("reluctant", func(string) (batch.Policy, error) { return reluctant{}, nil })
}

func withReluctant(cfg *Config) { cfg.BatchPolicy = "reluctant" }

func withReluctantAndInterval(cfg *Config) {
	cfg.BatchPolicy, cfg.Sync = "reluctant", wal.Policy{Mode: wal.SyncInterval, Interval: time.Millisecond}
}

// isPolicyTimer excludes the timers of --wal-sync interval, whose IDs have the highest bit set.
func isPolicyTimer(ev Event) bool { g, ok := ev.(gatheredEvent); return ok && g.Timer < 1<<63 }

// A heartbeat starts the interval, which must not use up the policy's wait.
func TestIntervalKeepsPolicyWait(t *testing.T) {
	c := newCluster(t, 3, withReluctantAndInterval)
	leader := c.leader()
	leader.mustPut("k", "0")
	c.tick(50)
	for _, m := range c.nodes {
		m.still = isPolicyTimer
	}
	if reply := leader.begin(write(&mvcc.PutRequest{Key: []byte("k")})); *reply != nil {
		t.Errorf("response %v before the policy's deadline", *reply)
	}
}

func TestNoResponseWhilePolicyDelaysSync(t *testing.T) {
	c := newCluster(t, 1, withReluctant)
	m := c.leader()
	m.mustPut("k", "0")
	m.still = isPolicyTimer
	before := m.r.Log.Stats()
	var replies []**Reply
	for range 5 {
		replies = append(replies, m.begin(write(&mvcc.PutRequest{Key: []byte("k")})))
	}
	if *replies[0] != nil || m.r.Log.Stats().Entries != before.Entries || len(m.held) != 1 {
		t.Fatalf("response %v, WAL %+v, %d timers; want only one timer", *replies[0], m.r.Log.Stats(), len(m.held))
	}
	m.still, m.queue = nil, m.held
	c.settle()
	if syncs := m.r.Log.Stats().Syncs - before.Syncs; *replies[4] == nil || syncs != 3 {
		t.Errorf("after the deadline: response %v, %d syncs for 5 entries, want 3", *replies[4], syncs)
	}
}

// TestElectionEndsWait: followers that hold entries back still vote.
func TestElectionEndsWait(t *testing.T) {
	t.Run("group", func(t *testing.T) { testElectionEndsWait(t, newCluster(t, 3, withReluctant)) })
	t.Run("interval", func(t *testing.T) { testElectionEndsWait(t, newCluster(t, 3, withReluctantAndInterval)) })
}

func testElectionEndsWait(t *testing.T, c *cluster) {
	old := c.leader()
	old.mustPut("k", "0")
	for _, m := range c.nodes {
		m.still = isPolicyTimer
	}
	old.begin(write(&mvcc.PutRequest{Key: []byte("k")}))
	term := old.r.Core.term
	old.crash()
	c.tick(100)
	for _, m := range c.nodes {
		if m.r != nil && (m.r.Core.term == term || m.r.Core.leader == 0) {
			t.Errorf("member %d has leader %d in term %d", m.id, m.r.Core.leader, m.r.Core.term)
		}
	}
}
