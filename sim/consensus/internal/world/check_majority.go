package world

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-db/holdfast/sim/consensus"
)

// The checks of this file need Protocol.Majorities. They fail as soon as a majority is free to contradict a decision,
// which is one election before Figure 3 is violated. A member that is down counts with its last view.

// checkMajorities checks the decisions that the member has just made, or has stopped supporting. changed is the first
// index at which its log differs from the old view.
func (p *process) checkMajorities(old *consensus.View, changed uint64, started bool) {
	h, v := &p.w.raft, &p.view
	if started {
		for _, term := range slices.Sorted(maps.Keys(h.leaders)) {
			p.checkVoters(term)
		}
	} else if p.leads() || v.Vote != old.Vote {
		p.checkVoters(v.Term)
	}
	from, to := old.Commit+1, min(v.Commit, uint64(len(h.committed)))
	if started || changed <= old.LastIndex {
		from, to = min(from, changed), uint64(len(h.committed))
	}
	for i := max(from, v.SnapshotIndex+1); i <= to; i++ {
		p.checkCopies(i)
	}
}

// checkVoters requires every majority to include a member that has voted for the term's leader, or has left the term.
func (p *process) checkVoters(term uint64) {
	w, leader := p.w, p.w.raft.leaders[term]
	if leader == nil {
		return
	}
	free := w.majorityOf(func(m *member) bool {
		return m.view.Term < term || m.view.Term == term && m.view.Vote != consensus.ID(leader.id)
	})
	if free != "" {
		w.aboutTerm(term).fail(CheckTermAndVote, p.member, "Member %d became the leader of term %d, but members %s have not voted for member %[1]d, or have forgotten that vote. They are a majority, so the term can have a second leader.", leader.id, term, free)
	}
}

// checkCopies requires every majority to include a member that has a committed entry.
func (p *process) checkCopies(index uint64) {
	w, c := p.w, p.w.raft.committed[index-1]
	lacking := w.majorityOf(func(m *member) bool {
		e, _ := m.entry(index)
		return c.by != nil && index > m.view.SnapshotIndex && e != c.Entry
	})
	if lacking != "" {
		w.aboutEntry(index).fail(CheckCommit, p.member, "Member %d committed entry %d (%s), but members %s don't have that entry. They are a majority, so they can elect a leader that overwrites the entry.", c.by.id, index, entryText(c.Entry), lacking)
	}
}

// majorityOf lists the members that pass the test, or returns "" if they are no majority. It needs two or more members.
func (w *World) majorityOf(test func(*member) bool) string {
	ids := make([]string, 0, 9)
	for _, m := range w.members {
		if test(m) {
			ids = append(ids, strconv.Itoa(m.id))
		}
	}
	if 2*len(ids) <= len(w.members) {
		return ""
	}
	return strings.Join(ids[:len(ids)-1], ", ") + " and " + ids[len(ids)-1]
}
