package state

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/mvcc"
)

func TestRevisionsRecordTimeAndAuthor(t *testing.T) {
	f := newFixture(t)
	f.must(put("old", "v", 0))
	if f.Format() != 4 {
		t.Fatalf("a state without times has format %d, which release 0.11 can't read", f.Format())
	}
	f.time = 100
	f.must(&LeaseGrantRequest{ID: 7, TTL: 60})
	f.must(&LeaseGrantRequest{ID: 8, TTL: 60})
	f.must(put("expired", "v", 7))
	f.must(put("revoked", "v", 8))
	enableAuth(f)
	f.time = 50 // another leader's clock
	f.as("root", put("new", "v", 0))
	f.as("root", &LeaseRevokeRequest{ID: 8})
	f.send(Encoded{Term: f.now, Body: AppendBody(nil, &LeaseRevokeRequest{ID: 7, Expired: true})})
	wantChanges(t, f.State, "expired {50  7}", "revoked {50 root 0}", "new {50 root 0}", "revoked {100  0}", "expired {100  0}", "old {0  0}")
	f.as("root", &CompactRequest{Revision: f.Revision()})
	f.CompactStep(1000)
	wantChanges(t, f.State, "expired {50  7}", "new {50 root 0}", "old {0  0}") // the deletion is at the compacted revision
}

// wantChanges checks the history of s, newest first, and that of a copy that is loaded from a snapshot.
func wantChanges(t *testing.T, s *State, want ...string) {
	t.Helper()
	loaded, err := reload(s)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range []*State{s, loaded} {
		var got []string
		for c := range s.View().KV.Changes([]byte{0}, []byte{0}, 0, mvcc.Revision{}) {
			got = append(got, fmt.Sprintf("%s %v", c.KV.Key, c.Attribution))
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestHashCoversTimes(t *testing.T) {
	hashAt := func(first, second int64) uint64 {
		f := newFixture(t)
		f.time = first
		f.must(&LeaseGrantRequest{ID: 7, TTL: 60})
		f.time = second
		f.must(put("k", "v", 0))
		return f.Hash()
	}
	if same := hashAt(1, 2); same != hashAt(1, 2) || same == hashAt(1, 3) || same == hashAt(2, 2) {
		t.Error("replicas with different times can have equal hashes")
	}
}

// The additions of batch version 3 and of state version 5, byte for byte.
func TestGoldenTimes(t *testing.T) {
	if got := fmt.Sprintf("%x", AppendTimedBatch(nil, 300, nil)); got != "03ac0200" {
		t.Errorf("the empty batch is %s", got)
	}
	f := newFixture(t)
	f.time = 300
	enableAuth(f)
	f.as("root", put("a", "1", 0))
	records := exported(f.State)
	header, version := fmt.Sprintf("% x", records[len(records)-2].record), fmt.Sprintf("% x", records[len(records)-1].record)
	if records[0].record[0] != 5 || !strings.HasSuffix(header, "00 02 d8 04") || version != "00 02 00 01 01 61 00 00 01 31 ac 02 04 72 6f 6f 74 00" {
		t.Errorf("version %d, header %s, key version %s", records[0].record[0], header, version)
	}
}
