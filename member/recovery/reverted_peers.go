package recovery

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/raft"
)

// errPeersReverted means that so many voters' disks were replaced by older copies (reverted) that the other voters
// form no quorum. The cluster must then resume from the most advanced disk (resume.go). Every voter must take part in
// that choice, including a voter whose own disk was not detected as reverted. Such a voter stops with this error and
// waits. It doesn't record its own disk as reverted, and runs normally again as soon as a quorum is possible.
var errPeersReverted = errors.New("so many voters have older copies of their disks that no quorum is left")

// revertedPause is how long this member must be without a leader before it asks its peers whether their disks were
// replaced by older copies. It is also the interval between rounds of these requests.
const revertedPause = 2 * time.Second

// revertedPeers tracks the peers that can't start because their disks were reverted, that is, replaced by older
// copies.
type revertedPeers struct {
	ids []raft.NodeID // the peers that reported a reverted disk in the current round
	due time.Duration // when the next round of requests begins
	// first holds the first handshake that each peer has sent since this member started. A later handshake with a
	// different nonce shows that the peer has restarted.
	first []contact
	// committed is the latest entry that any peer with this member's history has reported as committed.
	committed raft.EntryID
}

func (p *revertedPeers) remember(accepted []contact) {
	for _, c := range accepted {
		if !slices.ContainsFunc(p.first, from(c.hello.From)) {
			p.first = remember(p.first, c)
		}
	}
}

// justStarted reports whether this member appears to have started together with the reverted peers, whose disks are
// older copies. That happens when a whole cluster is restored from volume snapshots.
//
// The result is false only if this member is serving and has seen a reverted peer restart, which shows that only part
// of the cluster was restored. Serving alone proves nothing: after a full restore, the first members to start can
// serve until a later member detects an older copy.
func (m *Monitor) justStarted(self *Self) bool {
	return !self.Serving || !slices.ContainsFunc(m.accepted, func(last contact) bool {
		restarted := func(first contact) bool {
			return first.hello.From == last.hello.From && first.hello.Nonce != last.hello.Nonce
		}
		return slices.Contains(m.reverted.ids, last.hello.From) && slices.ContainsFunc(m.reverted.first, restarted)
	})
}

// note adds the peer whose history is h to p.ids, if that peer shares this member's history and reports that its disk
// is an older copy.
func (p *revertedPeers) note(self *Self, h *History) {
	id := h.Disk.Member
	if h.Standing != nil && h.Standing.Reverted && Relate(HistoryOf(&self.Raft), h) == Same && !slices.Contains(p.ids, id) {
		p.ids = append(p.ids, id)
	}
}

// leaveNoQuorum reports whether config has too few voters for a quorum without the reverted members, whose disks are
// older copies. It returns false if no member is reverted.
func leaveNoQuorum(reverted []raft.NodeID, config *raft.Configuration) bool {
	return len(reverted) > 0 && !config.Quorum(func(id raft.NodeID) bool { return !slices.Contains(reverted, id) })
}

// checkReverted detects that too many peers have reverted disks (older copies) for a quorum to form. It polls the
// peers while there is no leader. If no quorum can form and this member is a voter that has just started,
// checkReverted stops the member. It first writes readmissionFile, so that the next start waits in awaitResume.
func (m *Monitor) checkReverted(self *Self, a *Actions) {
	p, st := &m.reverted, &self.Raft
	p.remember(m.accepted)
	own, _ := st.Config.Config.Find(st.ID)
	committed, _ := st.Committed.Config.Find(st.ID)
	switch votes := own.Voter || own.OldVoter || committed.Voter || committed.OldVoter; {
	case p.due == 0 || st.Leader != 0 || HistoryOf(st).newcomer() || !votes || m.set.NeverRejoin:
		p.ids, p.due = nil, self.Now+revertedPause
	case leaveNoQuorum(p.ids, &st.Config.Config) && m.justStarted(self):
		if err := SaveNote(m.cfg.FS, path.Join(m.cfg.Dir, readmissionFile), readmission{PeersReverted: true, Committed: p.committed}); err != nil {
			p.ids = nil // the disk may be full; retry after the next round of responses
			return
		}
		a.Exit = fmt.Errorf("%w: %w", ErrWithdrawn, errPeersReverted)
	case self.Now >= p.due:
		p.ids, p.due = nil, self.Now+revertedPause
		for _, peer := range st.Config.Config.Members {
			// Ask only the peers that have connected before; askSilent covers the others.
			if peer.Address != "" && slices.ContainsFunc(m.accepted, from(peer.ID)) {
				a.Ask = append(a.Ask, strings.Split(peer.Address, ",")...)
			}
		}
	}
}

// awaitResume keeps this member from starting while so many peers' disks are older copies that no quorum can form. It
// returns nil when a quorum is possible again, or when the cluster has resumed from this member's disk (resume.go).
func (s *starter) awaitResume() (err error) {
	r := &rejoin{starter: s, why: errPeersReverted, stop: func() {}}
	if r.log, err = s.openDamaged(r.why); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.close()) }()
	for listening := false; r.log.standing != nil; listening = true {
		r.recordCallers()
		survey := s.host.Survey(s.set.Others)
		if !leaveNoQuorum(r.revertedIn(survey), &r.log.status.Config.Config) {
			return nil
		}
		if !listening {
			if err := r.listen(Readmission{}); err != nil {
				return err
			}
		}
		if resumed, err := r.tryResume(survey); resumed || err != nil {
			return err
		}
		s.host.Report(reason.Condition{Code: reason.PeersWaiting, Text: fmt.Sprintf("%v; %v", r.why, r.obstacle)})
		s.warn("reverted disks leave no quorum; waiting for all voters. If some are lost, see `holdfast recover --help`", r.obstacle.Error())
		if err := s.host.Sleep(rejoinPause); err != nil {
			return err
		}
	}
	return nil
}

// revertedIn returns the members whose responses in survey show that they are waiting because their disks were
// replaced by older copies.
func (r *rejoin) revertedIn(survey []Response) (ids []raft.NodeID) {
	for _, m := range r.log.status.Config.Config.Members {
		if h := r.waitingAt(m, survey); h != nil && h.Standing.Reverted {
			ids = append(ids, m.ID)
		}
	}
	return ids
}
