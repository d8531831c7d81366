package replica

import (
	"testing"

	"github.com/holdfast-db/holdfast/member/state"
)

// holdEntries keeps committed entries from a member's apply actor, which handles all other events.
func (m *member) holdEntries() (resume func()) {
	resume = m.stall(ToApply)
	m.still = func(ev Event) bool { _, ok := ev.(applyEvent); return ok }
	return resume
}

func TestRenewalPassesBacklog(t *testing.T) {
	c := newCluster(t, 3, func(cfg *Config) { cfg.ApplyGapMax, cfg.PendingMax = 2, 4 })
	l, f := c.leader(), c.follower()
	grant(c, l, 7, 60)
	l.holdEntries()
	for range 10 {
		l.begin(write(putOf(1)))
	}
	if r := l.put("k", "v"); r.Err != ErrTooManyRequests {
		t.Fatalf("the backlog refuses no put: %v", r.Err)
	}
	for _, m := range []*member{l, f} {
		if r := *m.begin(&Request{Kind: KeepAlive, Lease: 7}); r == nil || r.Err != nil || r.TTL != 60 {
			t.Errorf("member %d: %+v", m.id, r)
		}
	}
}

// The leader's applied state is out of date about a lease, whose grant or revocation a follower has acknowledged.
func TestRenewalWaitsForItsOwnLease(t *testing.T) {
	c := newCluster(t, 3, nil)
	l, f := c.leader(), c.follower()
	grant(c, l, 7, 60)
	resume := l.holdEntries()
	grant(c, f, 8, 60)
	if r := f.ask(write(&state.LeaseRevokeRequest{ID: 7})); r.Err != nil || r.Result.Err != nil {
		t.Fatalf("revoke: %+v", r)
	}
	revoked, granted := f.begin(&Request{Kind: KeepAlive, Lease: 7}), f.begin(&Request{Kind: KeepAlive, Lease: 8})
	resume()
	if *revoked == nil || (*revoked).TTL != -1 || *granted == nil || (*granted).TTL != 60 {
		t.Errorf("the revoked lease: %+v; the granted lease: %+v", *revoked, *granted)
	}
}

// A renewal that waits defers the expiry of its own lease, until it is served or until its deadline.
func TestWaitingRenewalDefersExpiry(t *testing.T) {
	const second = 10 // ticks
	for _, served := range []bool{true, false} {
		c := newCluster(t, 3, nil)
		l := c.leader()
		exists := func(id int64) bool { _, ok := l.r.Apply.State().Lease(id); return ok }
		grant(c, l, 7, 2)
		grant(c, l, 8, 2)
		resume := l.stall(ToApply)
		l.still = func(ev Event) bool { _, ok := ev.(readyEvent); return ok }
		reply := c.follower().begin(&Request{Kind: KeepAlive, Lease: 7})
		c.tick(3 * second)
		if !exists(7) || exists(8) {
			t.Fatalf("after the TTL, the renewed lease exists: %t; the other lease: %t", exists(7), exists(8))
		}
		left := 4 * second // until the deadline
		if served {
			resume()
			if *reply == nil || (*reply).TTL != 2 {
				t.Fatalf("reply: %+v", *reply)
			}
			left = 2 * second
		}
		c.tick(left - 1)
		if !exists(7) {
			t.Errorf("served: %t; the lease expired early", served)
		}
		c.tick(4)
		if exists(7) {
			t.Errorf("served: %t; the lease is still there", served)
		}
	}
}

// Leases with many keys that are due together expire over several ticks.
func TestExpiriesArePacedByCost(t *testing.T) {
	const leases = 8
	c := newCluster(t, 1, func(cfg *Config) { cfg.TickMicros = 10_000 })
	l := c.leader()
	for id := range int64(leases) {
		grant(c, l, id+1, 1)
		l.fillPrefix(3000, id+1)
	}
	for tick, left := 0, leases; left > 0; tick++ {
		c.tick(1)
		now := l.r.Apply.lessor.Stats().Deadlines
		if left-now > 1 || tick > 100+2*leases {
			t.Fatalf("tick %d: %d leases left after %d", tick, now, left)
		}
		left = now
	}
}

func TestStrandedFollowerForwardsRenewals(t *testing.T) {
	c := newCluster(t, 3, smallLimits)
	l, f := c.leader(), c.follower()
	grant(c, l, 7, 60)
	f.stall(ToLog)
	for i := 0; !f.r.Core.Stranded(); i++ {
		l.ask(largePut(i))
		if i > 100 {
			t.Fatal("the follower isn't stranded")
		}
		c.tick(1)
	}
	if r := f.ask(&Request{Kind: KeepAlive, Lease: 7}); r.Err != nil || r.TTL != 60 {
		t.Errorf("renewal: %+v", r)
	}
	if r := f.ask(&Request{Kind: Read}); r.Err != ErrDiskStalled {
		t.Errorf("read: %v", r.Err)
	}
}
