package replica

import (
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
)

// auditedLease is a cluster with the lease 7, which has a TTL of 5 s (50 ticks) and the keys "a" and "b".
type auditedLease struct {
	*cluster
	ends     map[raft.NodeID]state.LeaseEnd
	renewals map[raft.NodeID]LastRenewal
}

func newAuditedLease(t *testing.T) *auditedLease {
	c := &auditedLease{ends: map[raft.NodeID]state.LeaseEnd{}, renewals: map[raft.NodeID]LastRenewal{}}
	c.cluster = newCluster(t, 3, func(cfg *Config) {
		id := cfg.Member
		cfg.LeaseAudit = func(end state.LeaseEnd, last LastRenewal) { c.ends[id], c.renewals[id] = end, last }
	})
	grant(c.cluster, c.leader(), 7, 5)
	for _, key := range []string{"b", "a"} {
		c.leader().ask(write(&mvcc.PutRequest{Key: []byte(key), Lease: 7}))
	}
	return c
}

func (c *auditedLease) renewAfter(ticks int) {
	c.tick(ticks)
	if r := c.leader().ask(&Request{Kind: KeepAlive, Lease: 7}); r.TTL != 5 {
		c.t.Fatalf("keep-alive: %+v", r)
	}
}

// expire returns the time until the lease has expired.
func (c *auditedLease) expire() (took time.Duration) {
	for ; len(c.ends) == 0 && took < time.Minute; took += 100 * time.Millisecond {
		c.tick(1)
	}
	return took
}

func (c *auditedLease) changeLeader() {
	old := c.leader()
	old.crash()
	c.leader()
	old.start()
}

func TestLeaseAuditStatesOnlyWhatTheLeaderKnows(t *testing.T) {
	for name, run := range map[string]func(*auditedLease) LastRenewal{
		"never renewed": func(c *auditedLease) LastRenewal {
			c.expire()
			return LastRenewal{Kind: NeverRenewed}
		},
		"renewed": func(c *auditedLease) LastRenewal {
			c.renewAfter(10)
			c.renewAfter(30)
			return LastRenewal{RenewedAt, c.expire()}
		},
		"renewed in the tick of the grant": func(c *auditedLease) LastRenewal {
			c.renewAfter(0)
			return LastRenewal{RenewedAt, c.expire()}
		},
		"revoked": func(c *auditedLease) LastRenewal {
			c.renewAfter(10)
			c.tick(13)
			c.leader().ask(write(&state.LeaseRevokeRequest{ID: 7}))
			return LastRenewal{RenewedAt, 1300 * time.Millisecond}
		},
		"renewed at the former leader": func(c *auditedLease) LastRenewal {
			c.renewAfter(10)
			c.changeLeader()
			c.expire()
			return LastRenewal{Kind: NotRenewedHere}
		},
		"renewed within the new leader's grace": func(c *auditedLease) LastRenewal {
			c.changeLeader()
			c.renewAfter(1)
			c.expire()
			return LastRenewal{Kind: Renewed}
		},
		"renewed after the new leader's grace": func(c *auditedLease) LastRenewal {
			c.changeLeader()
			c.renewAfter(20)
			return LastRenewal{RenewedAt, c.expire()}
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newAuditedLease(t)
			want := run(c)
			c.tick(5)
			for _, m := range c.nodes {
				last := LastRenewal{Kind: RenewalUnknown}
				if m == c.leader() {
					last = want
				}
				end := c.ends[m.id]
				if c.renewals[m.id] != last || string(end.FirstKey) != "a" || end.Keys != 2 || end.Revision != 4 || end.Expired == (name == "revoked") {
					t.Errorf("member %d: %+v, %+v; want %+v", m.id, end, c.renewals[m.id], last)
				}
			}
			if missed := c.leader().r.Apply.lessor.Stats().Missed; missed > 0 {
				t.Errorf("deadlines remain: %v", missed)
			}
		})
	}
}
