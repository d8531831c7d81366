package state

import (
	"errors"
	"testing"

	"github.com/holdfast-db/holdfast/mvcc"
)

// The new cluster's log is shorter than the log in which the lease was granted.
func TestImportedLeaseAcceptsCheckpoints(t *testing.T) {
	f := newFixture(t)
	f.applied = 1000
	f.must(&LeaseGrantRequest{ID: 7, TTL: 3600})
	s, err := f.Content().Begin(1, 1, []ConfigMember{{ID: 1, PeerURLs: []string{"http://a"}}})
	if err != nil {
		t.Fatal(err)
	}
	f.State = s
	f.must(&LeaseCheckpointRequest{AsOf: s.applied, Checkpoints: []LeaseCheckpoint{{ID: 7, Remaining: 60}}})
	if l, _ := s.leases.get(7); l.RemainingTTL() != 60 {
		t.Errorf("lease %+v, want 60 seconds remaining", l)
	}
}

// A key whose lease is missing would never expire.
func TestImportRefusesAKeyWithoutItsLease(t *testing.T) {
	f := newFixture(t)
	f.must(&LeaseGrantRequest{ID: 7, TTL: 3600})
	f.must(&mvcc.PutRequest{Key: []byte("k"), Lease: 7})
	in := f.Content()
	in.Leases = nil
	if _, err := in.Begin(1, 1, nil); !errors.Is(err, ErrBadImport) {
		t.Errorf("got %v, want ErrBadImport", err)
	}
}

// The Loader would refuse the new cluster's first snapshot, or a lease would silently replace another.
func TestImportRefusesInvalidLeases(t *testing.T) {
	for name, leases := range map[string][]Lease{
		"ID 0":                 {{TTL: 60}},
		"a TTL over the limit": {{ID: 7, TTL: LeaseTTLMax + 1}},
		"an ID twice":          {{ID: 7, TTL: 60}, {ID: 7, TTL: 5}},
	} {
		in := newFixture(t).Content()
		in.Leases = leases
		if _, err := in.Begin(1, 1, nil); !errors.Is(err, ErrBadImport) {
			t.Errorf("%s: got %v, want ErrBadImport", name, err)
		}
	}
}
