package recovery

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/reason"
	"github.com/holdfast-db/holdfast/raft"
)

// A voter that no peer has found to be reverted takes part in the choice of resume.go as well. It
// records no verdict about its own disk, and runs again as soon as a quorum is possible.

var errPeersReverted = errors.New("so many voters have older copies of their disks that no quorum is left")

// revertedPause is how long a member has no leader before it looks for reverted peers, and
// the interval between two such requests.
const revertedPause = 2 * time.Second

// revertedPeers are the voters that wait with an older copy of their disks.
type revertedPeers struct {
	ids []raft.NodeID // since the last requests
	due time.Duration // of the next requests
	// first has the first Hello of each peer since this member's start.
	first []contact
	// committed is the last entry that any process of this history has reported as committed.
	committed raft.EntryID
}

func (p *revertedPeers) remember(accepted []contact) {
	for _, c := range accepted {
		if !slices.ContainsFunc(p.first, from(c.hello.From)) {
			p.first = remember(p.first, c)
		}
	}
}

// justStarted reports whether this member has started with the reverted disks. The first members
// to start may have served before a later member exposed one of them. But if a serving member has
// seen a peer restart on a reverted disk, the cluster was not restored as a whole.
func (m *Monitor) justStarted(self *Self) bool {
	return !self.Serving || !slices.ContainsFunc(m.accepted, func(last contact) bool {
		restarted := func(first contact) bool {
			return first.hello.From == last.hello.From && first.hello.Nonce != last.hello.Nonce
		}
		return slices.Contains(m.reverted.ids, last.hello.From) && slices.ContainsFunc(m.reverted.first, restarted)
	})
}

func (p *revertedPeers) note(self *Self, h *History) {
	id := h.Disk.Member
	if h.Standing != nil && h.Standing.Reverted && Relate(HistoryOf(&self.Raft), h) == Same && !slices.Contains(p.ids, id) {
		p.ids = append(p.ids, id)
	}
}

// leaveNoQuorum reports whether the other voters are too few to elect a leader.
func leaveNoQuorum(reverted []raft.NodeID, config *raft.Configuration) bool {
	return len(reverted) > 0 && !config.Quorum(func(id raft.NodeID) bool { return !slices.Contains(reverted, id) })
}

// checkReverted restarts a voter that has just started, if reverted peers leave it no quorum.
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
			p.ids = nil // the disk may be full; the next responses repeat the attempt
			return
		}
		a.Exit = fmt.Errorf("%w: %w", ErrWithdrawn, errPeersReverted)
	case self.Now >= p.due:
		p.ids, p.due = nil, self.Now+revertedPause
		for _, peer := range st.Config.Config.Members {
			// askSilent asks the peers that have never connected.
			if peer.Address != "" && slices.ContainsFunc(m.accepted, from(peer.ID)) {
				a.Ask = append(a.Ask, strings.Split(peer.Address, ",")...)
			}
		}
	}
}

// awaitResume keeps the member's data closed for as long as reverted peers leave no quorum, unless
// the cluster resumes from this disk.
func (s *starter) awaitResume() (err error) {
	r := &rejoin{starter: s, why: errPeersReverted, stop: func() {}}
	if r.log, err = s.openDamaged(r.why); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.close()) }()
	for listening := false; r.log.standing != nil; listening = true {
		r.hearCallers()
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

// revertedIn lists the members that wait with an older copy of their disks.
func (r *rejoin) revertedIn(survey []Response) (ids []raft.NodeID) {
	for _, m := range r.log.status.Config.Config.Members {
		if h := r.waitingAt(m, survey); h != nil && h.Standing.Reverted {
			ids = append(ids, m.ID)
		}
	}
	return ids
}
