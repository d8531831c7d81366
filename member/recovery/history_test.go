package recovery

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// member returns the history of a member of lineage 77, whose second leader began at index 10.
func member(id raft.NodeID, edits ...func(*History)) *History {
	h := &History{
		Disk: Disk{id, raft.Incarnation(10 + id)}, Lineage: 77, Established: true, Commit: raft.EntryID{Term: 2, Index: 20},
		Stamps: raft.Stamps{{Index: 2, Value: 77}, {Index: 10, Value: 5}}, Bound: []Disk{{1, 11}, {2, 12}, {3, 13}},
	}
	for _, edit := range edits {
		edit(h)
	}
	return h
}

func TestRelate(t *testing.T) {
	noLineage := func(h *History) { h.Lineage, h.Established, h.Stamps = 0, false, nil }
	otherDisks := func(h *History) { h.Disk.Incarnation, h.Bound = 22, []Disk{{1, 21}, {2, 22}} }
	otherLineage := func(h *History) { h.Lineage, h.Stamps[0].Value = 88, 88 }
	uncommitted := func(h *History) { h.Established, h.Stamps, h.Commit = false, nil, raft.EntryID{Term: 1, Index: 1} }
	leaderAt := func(i raft.Index) func(*History) {
		return func(h *History) {
			h.Stamps, h.Commit = append(h.Stamps, raft.Stamp{Index: i, Value: 6}), raft.EntryID{Term: 3, Index: 30}
		}
	}
	forced := func(h *History) { h.Lineage, h.Forced, h.Bound = 6, true, []Disk{h.Disk} }
	for _, tt := range []struct {
		name string
		a, b *History
		want Relation
	}{
		{"one is ahead", member(1), member(2, leaderAt(21)), Same},
		{"all disks were replaced meanwhile", member(1), member(2, otherDisks), Same},
		{"a leader overwrote a committed entry", member(1), member(2, leaderAt(20)), Conflict},
		{"two leaders in one term", member(1), member(2, func(h *History) { h.Stamps[1].Value++ }), Conflict},
		{"older stamps are unknown", member(1), member(2, func(h *History) { h.Stamps = h.Stamps.Newest(1) }), Same},
		{"raft has halted", member(1), member(2, func(h *History) { h.Halted = true }), Conflict},
		{"twins", member(1), member(2, otherDisks, otherLineage), Foreign},
		{"a twin that doesn't know its lineage to be committed", member(1), member(2, otherDisks, otherLineage, uncommitted), Foreign},
		{"a deposed founder's uncommitted lineage", member(1), member(2, otherLineage, uncommitted), Same},
		{"no lineage, a common disk", member(1, noLineage), member(2, noLineage), Same},
		{"no lineage, twins", member(1, noLineage), member(2, noLineage, otherDisks), Foreign},
		{"only one side committed the lineage entry", member(1), member(2, noLineage), Conflict},
		{"forced", member(1), member(2, leaderAt(21), forced), Foreign},
		{"forced, and the other side knows no lineage", member(1, noLineage, uncommitted), member(2, leaderAt(21), forced), Foreign},
		{"an empty disk", member(1), &History{Disk: Disk{2, 99}}, Same},
		{"a backup restored over one member", member(1), &History{Disk: Disk{2, 99}, Restored: true}, Foreign},
		{"a restored member that starts late", member(1), &History{Disk: Disk{4, 99}, Restored: true}, Same},
	} {
		if got, back := Relate(tt.a, tt.b), Relate(tt.b, tt.a); got != tt.want || back != tt.want {
			t.Errorf("%s: %d and %d, want %d", tt.name, got, back, tt.want)
		}
	}
}

func TestLargestHistoryFitsIntoHello(t *testing.T) {
	st := raft.Status{ID: raft.MembersMax, Incarnation: 1, Commit: 1000}
	for i := range raft.MembersMax {
		st.Config.Config.Members = append(st.Config.Config.Members, raft.Member{ID: raft.NodeID(i + 1), Incarnation: 1})
		st.Stamps = append(st.Stamps, raft.Stamp{Index: raft.Index(i + 1), Value: 1})
	}
	st.First = 2 // the optional pair
	h := HistoryOf(&st)
	if size := len(h.Encode()); size > transport.HelloHistoryBytesMax || h.newcomer() {
		t.Errorf("%d bytes, own disk missing: %t", size, h.newcomer())
	}
	hello := transport.Hello{URLs: string(make([]byte, transport.HelloURLsBytesMax)), History: h.Encode()}
	encoded := transport.AppendHello(nil, hello)
	if got, err := transport.DecodeHello(encoded); err != nil || got != hello || len(encoded) > transport.KindHello.PayloadMax() {
		t.Errorf("a Hello of %d bytes: %v", len(encoded), err)
	}
	if got, err := DecodeHistory(hello.History); err != nil || !reflect.DeepEqual(got, h) {
		t.Errorf("decoded %+v, %v", got, err)
	}
}

// Another release may set further flags, and append pairs for them.
func TestHistoryIgnoresUnknownPairs(t *testing.T) {
	for _, want := range []*History{member(2), {Disk: Disk{4, 99}, Restored: true, RevisionFloor: 7}} {
		encoded := append([]byte(want.Encode()), bytes.Repeat([]byte{1}, 7*pairBytes)...)
		encoded[24] |= 0x70
		if got, err := DecodeHistory(string(encoded)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("decoded %+v, %v, want %+v", got, err, want)
		}
	}
}

func FuzzHistory(f *testing.F) {
	f.Add(member(2).Encode())
	f.Add(member(2).Encode()[:70])
	f.Add((&History{Restored: true, RevisionFloor: 2}).Encode())
	f.Fuzz(func(t *testing.T, encoded string) {
		h, err := DecodeHistory(encoded)
		if err != nil || h == nil {
			return
		}
		if again, err := DecodeHistory(h.Encode()); err != nil || !reflect.DeepEqual(again, h) {
			t.Fatalf("%+v became %+v, %v", h, again, err)
		}
		if Relate(h, member(1)) != Relate(member(1), h) {
			t.Fatalf("the relation with %+v is not symmetric", h)
		}
	})
}
