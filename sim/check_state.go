package sim

import (
	"slices"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/mvcc/mvccmodel"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/sim/internal/model"
)

// checkApplied checks that a member that has applied index i has the reference model's revision at i,
// and the same state hash as every other member at i (property M1). At random, it also compares the
// member's keys with the model (M2).
func (ck *nodeChecker) checkApplied(s *state.State) {
	n := ck.n
	w, index := n.w, s.AppliedIndex()
	if index < n.last.applied {
		w.unsafe("R8 applied never falls", uint8(n.id), "applied %d → %d", n.last.applied, index)
	}
	if index > uint64(len(w.oracle.log)) {
		w.unsafe("R6 applied was committed", uint8(n.id), "applied index %d, but only %d entries are committed", index, len(w.oracle.log))
	}
	if index == 0 {
		return
	}
	at := &w.oracle.log[index-1]
	if s.Revision() != at.revision {
		w.unsafe("M1 revision identity", uint8(n.id), "revision %d at index %d, the model has %d", s.Revision(), index, at.revision)
	}
	if len(w.oracle.configs) < 2 || raft.Index(index) < w.oracle.configs[1].index {
		return // before the first configuration entry, the members' membership tables may differ
	}
	hash := s.Hash()
	if !at.hashed {
		at.hashed, at.hash = true, hash
	} else if at.hash != hash {
		w.unsafe("M1 equal index, equal state", uint8(n.id), "state hash %016x at index %d, but %016x on another member", hash, index, at.hash)
	}
	w.trace.mark(w.now, eventCheck, uint8(n.id), index, hash, 0)
	if at.leases && index == uint64(len(w.oracle.log)) {
		ck.checkLeases(s)
	}
	if w.oracle.draw.Chance(w.modelPPM()) {
		ck.checkModel(s.View())
	}
}

// checkModel checks that the member's keys equal the reference model's (property M2). It reads all keys
// from both at up to four revisions: the current revision, a random readable revision, a compacted
// revision and a future revision.
func (ck *nodeChecker) checkModel(v *state.View) {
	n := ck.n
	w, m := n.w, n.w.oracle.model
	compact, now := max(v.CompactRevision(), 0), v.Revision()
	revs := []int64{now, w.oracle.draw.Between(compact, now)}
	if compact > 1 {
		revs = append(revs, compact-1)
	}
	revs = append(revs, now+1)
	for _, rev := range revs {
		q := &mvcc.RangeRequest{Key: []byte{0}, End: []byte{0}, Revision: rev}
		got, err := v.KV.Range(q)
		want, wantErr := m.ViewAt(now, compact).Range(q)
		if err != wantErr {
			w.unsafe("M2 model equality", uint8(n.id), "range at %d of %d (compacted %d): error %v, the model has %v", rev, now, compact, err, wantErr)
		}
		if err != nil {
			continue
		}
		if diff := model.DiffRange(got, want); diff != "" {
			w.unsafe("M2 model equality", uint8(n.id), "range at %d of %d: %s", rev, now, diff)
		}
	}
	ck.checkHashKV(v)
	ck.checkAttributions(v)
	w.count.add("model comparisons")
}

// checkHashKV checks that etcd's HashKV call returns the same hash for the member as for the reference
// model, at the current revision (property M2). The hash covers every retained version of each key,
// including versions that checkModel doesn't read.
func (ck *nodeChecker) checkHashKV(v *state.View) {
	n := ck.n
	m, now, compact := n.w.oracle.model, v.Revision(), v.CompactRevision()
	if slices.ContainsFunc(m.Compactions, func(c mvccmodel.Compaction) bool { return c.Revision == now }) {
		return // the member may return the hash that it cached during that compaction
	}
	got, _, _, err := v.KV.HashKV(now)
	if want, _, _, _ := m.ViewAt(now, compact).HashKV(now); err != nil || got != want {
		n.w.unsafe("M2 HashKV", uint8(n.id), "hash %08x at revision %d (compacted %d), error %v; the model has %08x", got, now, compact, err, want)
	}
}

// checkNotDiverged checks that a member with corrupt memory stops once its peers' state hashes reveal the corruption
// (property M1). It is called if the member keeps running after comparing hashes. It reports a violation if a quorum
// of intact members has reported a different hash at the member's newest hashed entry. A peer whose state is an
// unverified copy of a snapshot doesn't count.
func (ck *nodeChecker) checkNotDiverged(config *raft.Configuration, others []replica.MemberHashes) {
	n := ck.n
	own := n.rep.Apply.StateHashes()
	if n.damage.memory != memorySpoilt || len(own) == 0 {
		return
	}
	newest := own[len(own)-1]
	differs := func(h replica.StateHash) bool { return h.At == newest.At && h.Hash != newest.Hash }
	contradicts := func(o *Node) bool {
		return o.damage.memory == memorySound && slices.ContainsFunc(others, func(m replica.MemberHashes) bool {
			return m.Member == o.id && m.Copied == 0 && slices.ContainsFunc(m.Hashes, differs)
		})
	}
	if n.w.quorum(config, contradicts) {
		n.w.unsafe("M1 a wrong state is outvoted", uint8(n.id), "a quorum reports a different state hash at %v, but the member keeps running", newest.At)
	}
}
