package expiry

import (
	"testing"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// Requests that may leave the lease in place don't hold up its expiry, and a revocation that is
// applied no longer matters.
func TestRevocationsBlockOnlyWhileUnapplied(t *testing.T) {
	command := func(b state.Body) state.Encoded { return state.Encoded{Body: state.AppendBody(nil, b)} }
	expiry, revoke := command(&state.LeaseRevokeRequest{ID: 7, Expired: true}), command(&state.LeaseRevokeRequest{ID: 7})
	regrant, other := command(&state.LeaseGrantRequest{ID: 7, TTL: 5}), command(&state.LeaseGrantRequest{ID: 8, TTL: 5})
	for name, tt := range map[string]struct {
		log     []state.Encoded // from index 1
		applied raft.Index
		want    bool
	}{
		"revocation":                  {[]state.Encoded{revoke}, 0, false},
		"grant":                       {[]state.Encoded{regrant}, 0, false},
		"grant, revocation":           {[]state.Encoded{regrant, revoke}, 0, false},
		"revocation, other grant":     {[]state.Encoded{revoke, other}, 0, false},
		"revocation, grant":           {[]state.Encoded{revoke, regrant}, 0, true},
		"another revocation follows":  {[]state.Encoded{revoke, regrant, revoke}, 0, true},
		"only that one is unapplied":  {[]state.Encoded{revoke, regrant, revoke}, 2, false},
		"the second of two unapplied": {[]state.Encoded{revoke, revoke, regrant}, 1, true},
		"expiry":                      {[]state.Encoded{expiry}, 0, true},
		"applied expiry":              {[]state.Encoded{expiry}, 1, false},
	} {
		var v Revocations
		for i := range tt.log {
			v.Proposed(tt.log[i:i+1], raft.Index(i+1))
		}
		v.Applied(tt.applied)
		if got := v.Obsolete(expiry, tt.applied); got != tt.want {
			t.Errorf("%s: the expiry is discarded: %t", name, got)
		}
	}
}
