package replica

import (
	"testing"

	"github.com/holdfast-db/holdfast/member/state"
)

// A revocation that waits for space in the log must not end a later lease with the same ID.
func TestGrantDoesNotOvertakeWaitingExpiry(t *testing.T) {
	c := newCluster(t, 3, smallLimits)
	l := c.leader()
	grant(c, l, 7, 2)
	c.stopCommits()
	l.begin(write(&state.LeaseRevokeRequest{ID: 7}))
	for i := range smallLimit / valueBytes {
		l.begin(largePut(i))
	}
	c.tickUntilExpired(l, 7)
	if len(l.r.Core.writes.internal) == 0 {
		t.Fatal("no expiry waits for room")
	}
	reply := l.begin(write(&state.LeaseGrantRequest{ID: 7, TTL: 600}))
	c.deliver = nil
	c.tick(20)
	if r := *reply; r == nil || r.Err != nil || r.Result.Err != nil {
		t.Fatalf("grant: %+v", r)
	}
	if _, there := l.r.Apply.State().Lease(7); !there {
		t.Error("the new lease of 600 s was revoked at once")
	}
}
