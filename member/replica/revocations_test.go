package replica

import (
	"reflect"
	"testing"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// stopCommits loses the followers' acknowledgements, until deliver is set again. The leader keeps
// its role, as with slow disks.
func (c *cluster) stopCommits() {
	lost := messageOfType(raft.AppendEntriesReply)
	c.deliver = func(_, _ raft.NodeID, f transport.Frame) int {
		if lost(f) {
			return 0
		}
		return 1
	}
}

// tickUntilExpired returns once the leader has decided that a lease has expired.
func (c *cluster) tickUntilExpired(l *member, id int64) {
	c.t.Helper()
	for i := 0; !l.r.Apply.lessor.Expiring(id); i++ {
		c.tick(1)
		if i == 100 {
			c.t.Fatal("the lease doesn't expire")
		}
	}
}

// The log ends a lease and grants its ID again. An expiry that is decided before those entries are
// applied must not revoke the new lease.
func TestExpiryDoesNotRevokeNewLease(t *testing.T) {
	for name, end := range map[string]func(*cluster, *member){
		"expired": func(c *cluster, l *member) { c.tickUntilExpired(l, 7) },
		"revoked": func(_ *cluster, l *member) { l.begin(write(&state.LeaseRevokeRequest{ID: 7})) },
	} {
		for role, pick := range map[string]func(*cluster) *member{"leader": (*cluster).leader, "follower": (*cluster).follower} {
			t.Run(name+", granted on the "+role, func(t *testing.T) {
				c := newCluster(t, 3, nil)
				l, m := c.leader(), pick(c)
				grant(c, l, 7, 2)
				c.stopCommits()
				end(c, l)
				reply := m.begin(write(&state.LeaseGrantRequest{ID: 7, TTL: 600}))
				c.tick(30)
				c.deliver = nil
				c.tick(30)
				if r := *reply; r == nil || r.Err != nil || r.Result.Err != nil {
					t.Fatalf("grant: %+v", r)
				}
				if _, there := l.r.Apply.State().Lease(7); !there {
					t.Error("the new lease of 600 s was revoked at once")
				}
				if v := l.r.Core.revoking; !reflect.ValueOf(v).IsZero() {
					t.Errorf("applied revocations are still tracked: %+v", v)
				}
				c.checkEqual()
			})
		}
	}
}

// However long an expiry takes to commit, it is appended once and counted once.
func TestExpiryIsAppendedOnce(t *testing.T) {
	c := newCluster(t, 3, nil)
	l := c.leader()
	grant(c, l, 7, 2)
	c.stopCommits()
	c.tick(100)
	before := l.r.Apply.State().AppliedIndex()
	c.deliver = nil
	c.tick(30)
	_, there := l.r.Apply.State().Lease(7)
	if entries, counted := l.r.Apply.State().AppliedIndex()-before, l.r.Apply.ExpiredLeases(); there || entries != 1 || counted != 1 {
		t.Errorf("the lease exists: %t; %d entries, %d expiries counted", there, entries, counted)
	}
}
