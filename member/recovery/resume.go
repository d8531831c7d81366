package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/member/internal/fork"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// If all members' disks are restored from volume snapshots of different ages, peers detect that some of the disks are
// reverted (replaced by older copies). A member with such a disk stops voting until a quorum readmits it. If too few
// voters remain to form that quorum, the cluster resumes from its most advanced disk:
//
//  1. The remaining voters stop running Raft too (reverted_peers.go). From then on no voter's log changes, and
//     each voter serves its [Standing] at its address in the configuration.
//  2. Every voter compares all Standings, so all voters choose the same disk.
//  3. The chosen member appends a configuration in which it is the only voter. The entry takes a single write,
//     keeps the lineage ID, and raises the revision.
//  4. Each other member either rejoins or catches up, and is then promoted to a voter as usual. To catch up, it
//     discards its record of the chosen member's durable state (see raft.PeerMark and raft.PeerReport.Resumed).

// Standing describes how far a member's log extends, and what its disk records about its peers. After the members'
// disks were replaced by older copies, the voters wait and compare their Standings, to choose the disk from which the
// cluster resumes.
type Standing struct {
	// Reverted is true if a peer has detected that this disk is an older copy.
	Reverted bool
	Last     raft.EntryID
	// Acknowledged is the latest entry that a peer is known to have acknowledged (see raft.PeerMark) or has
	// reported as committed.
	Acknowledged raft.EntryID
	// Term is the highest term on the disk, including the terms recorded for peers.
	Term raft.Term
	Boot uint64
	// Voters lists the voters of the committed configuration and of all later configurations.
	Voters []raft.NodeID
}

func standingOf(rec *wal.Recovered, st *raft.Status, reverted bool) *Standing {
	s := &Standing{Reverted: reverted, Last: raft.EntryID{Term: fork.TermAt(rec, rec.Last), Index: rec.Last}, Boot: rec.Boot}
	s.Term = max(rec.HardState.Term, s.Last.Term)
	for _, mark := range rec.Peers {
		s.Term = max(s.Term, mark.Term)
		if mark.Match > 0 {
			s.Acknowledged = laterEntry(s.Acknowledged, raft.EntryID{Term: mark.Term, Index: mark.Match})
		}
	}
	for _, m := range votersOf(rec, st) {
		s.Voters = append(s.Voters, m.ID)
	}
	return s
}

// votersOf returns each member that is a voter in the committed configuration or in a later one. The member's
// fields come from the newest configuration in which it is a voter.
func votersOf(rec *wal.Recovered, st *raft.Status) (voters []raft.Member) {
	for _, c := range slices.Backward(slices.Concat([]raft.ConfigAt{st.Committed}, rec.Configs)) {
		for _, m := range c.Config.Members {
			known := slices.ContainsFunc(voters, func(v raft.Member) bool { return v.ID == m.ID })
			if c.At.Index >= st.Committed.At.Index && (m.Voter || m.OldVoter) && !known {
				voters = append(voters, m)
			}
		}
	}
	return voters
}

// compareLastEntries orders two logs by their last entries, as the election restriction does (Raft §5.4.1).
func compareLastEntries(a, b raft.EntryID) int {
	return cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index))
}

// waitingAt returns m's History, including its Standing, if the peers' responses show that m is waiting at its
// configured address for the cluster to resume. It returns nil if they don't.
func (r *rejoin) waitingAt(m raft.Member, survey []Response) *History {
	if m.ID == r.cfg.Member {
		return r.log.summary()
	}
	for i, response := range survey {
		h, listed := response.History, slices.Contains(strings.Split(m.Address, ","), r.set.Others[i])
		if listed && !response.Undialed && response.Cluster == r.log.cluster && h != nil && h.Standing != nil && h.Disk.Member == m.ID {
			return h
		}
	}
	return nil
}

// resumeOrAdvise follows a failed attempt to rejoin with intact data. err is the error of that attempt.
func (r *rejoin) resumeOrAdvise(err error) (resumed bool, _ error) {
	peerWaits := errors.Is(err, ErrHasData)
	if !peerWaits && !errors.Is(err, ErrNoQuorum) {
		return false, nil
	}
	switch survey := r.host.Survey(r.set.Others); {
	case r.aheadOf(survey):
		r.obstacle = fmt.Errorf("the running members report fewer committed entries than this disk has, and elect no leader if they lack those entries. %s", r.howToRecover())
		r.resumeDue = 0
	case peerWaits:
		return r.tryResume(survey)
	}
	return false, nil
}

// tryResume restarts the cluster from this member's disk, after the members' disks were replaced by older copies. The
// peers' responses must show that all voters are waiting and that this disk is the most advanced. If the cluster
// can't resume yet, tryResume stores the reason in r.obstacle. After a success, this member's listener and files are
// closed.
func (r *rejoin) tryResume(survey []Response) (resumed bool, err error) {
	rec, st := r.log.recovered, r.log.status
	var disks []*History
	for _, m := range votersOf(rec, st) {
		h := r.waitingAt(m, survey)
		if h == nil {
			r.obstacle = fmt.Errorf("%w: member %v does not wait at %s with intact data; start or upgrade it, or restart it if it has been serving", errNoResume, m.ID, m.Address)
			r.resumeDue = 0
			return false, nil
		}
		disks = append(disks, h)
	}
	if changed, err := r.publishCommitted(); changed {
		return false, err // decide in the next round, when the peers can see the new Standing
	}
	if r.obstacle = r.checkDisks(disks); r.obstacle != nil {
		return false, nil
	}
	if r.resumeDue = cmp.Or(r.resumeDue, r.host.Now()+resumePause); r.host.Now() < r.resumeDue {
		r.obstacle = fmt.Errorf("%w: waiting briefly for running members that the disks don't list", errNoResume)
		return false, nil
	}
	// A process on a copy of this disk gets the same responses, and would resume too. As in a readmission, a random
	// request proves the address. This request is never sent.
	if err := r.listen(Readmission{Incarnation: r.cfg.Rand.Uint64() | 1}); err != nil {
		return false, err
	}
	if own, _ := st.Config.Config.Find(st.ID); r.published.readBack(strings.Split(own.Address, ","), r.host.Waiting) != nil {
		r.obstacle = fmt.Errorf("%w: this process does not respond at the listed address of member %v", errNoResume, st.ID)
		return false, nil
	}
	if err := r.close(); err != nil {
		return false, err
	}
	return true, r.retryWhileDiskFull(func() error { return r.resume(rec, st.Config.Config, disks) })
}

// aheadOf reports whether a quorum runs Raft with an earlier commit than this disk's, and no peer has a later one.
// That quorum elects no leader if it lacks the commit. Resuming beside it would be unsafe, because a restart during
// a partition makes its members forget the commit and elect a second leader.
func (r *rejoin) aheadOf(survey []Response) bool {
	var running []raft.NodeID
	for _, response := range survey {
		if h := response.History; h != nil {
			order, waits := compareLastEntries(h.Commit, r.log.history.Commit), errors.Is(response.Err, ErrHasData)
			if order > 0 || order == 0 && !waits {
				return false
			}
			if !waits {
				running = append(running, h.Disk.Member)
			}
		}
	}
	return r.log.status.Config.Config.Quorum(func(id raft.NodeID) bool { return slices.Contains(running, id) })
}

// resumePause is how long the member with the chosen disk waits before it resumes the cluster. A member that the
// disks don't list may still be running with newer data. The pause gives it time to dial the waiting members, which
// then publish its commit position (see publishCommitted).
const resumePause = 3 * time.Second

// recordCallers records the addresses and commit positions of the running peers that have dialed this member while it
// waits. Such a peer may hold writes that the reverted disks lack. If the peer was added or moved after those disks
// were copied, none of them lists its address, so it can be discovered only when it dials.
func (r *rejoin) recordCallers() {
	for _, hello := range r.host.Callers() {
		r.addOthers(strings.Split(hello.URLs, ","))
		if h, _ := DecodeHistory(hello.History); h != nil && r.log.standing != nil && h.Lineage == r.log.history.Lineage {
			r.peersCommitted = laterEntry(r.peersCommitted, h.Commit)
		}
	}
}

// publishCommitted advertises the latest entry that a running peer has reported as committed, and reports whether the
// advertised entry changed. If all disks were reverted, the members wait and then continue from the most advanced log.
// The advertisement stops them from choosing a log that lacks a committed entry.
func (r *rejoin) publishCommitted() (changed bool, err error) {
	if compareLastEntries(r.peersCommitted, r.log.standing.Acknowledged) <= 0 {
		return false, nil
	}
	r.log.standing.Acknowledged = r.peersCommitted
	r.obstacle = fmt.Errorf("%w: a running member has reported entry %v as committed", errNoResume, r.peersCommitted)
	// Persist the commit position, because this process may not learn it again after a restart. By then, the peer
	// that reported it may have stopped running Raft to wait for the cluster to resume.
	note := r.note
	note.PeersReverted, note.Committed = r.peersReverted, r.peersCommitted
	return true, errors.Join(r.saveReadmission(note), r.listen(r.published))
}

func laterEntry(a, b raft.EntryID) raft.EntryID {
	return slices.MaxFunc([]raft.EntryID{a, b}, compareLastEntries)
}

var errNoResume = errors.New("the cluster can't continue from reverted disks yet")

// checkDisks returns an error unless the cluster may resume from this member's disk, given the histories of all
// voters. This member's log must be the most advanced. Its last entry must also be at least as up-to-date as every
// entry that a voter's disk records as acknowledged.
func (r *rejoin) checkDisks(disks []*History) error {
	own, st := r.log.standing, *r.log.status
	if row, _ := st.Config.Config.Find(st.ID); len(disks) < 2 || !row.Voter {
		return fmt.Errorf("%w: this member is not one of several voters", errNoResume)
	}
	best := slices.MaxFunc(disks, func(a, b *History) int {
		return cmp.Or(compareLastEntries(a.Standing.Last, b.Standing.Last), cmp.Compare(b.Disk.Member, a.Disk.Member))
	})
	chosen := best.Disk.Member == st.ID
	// Resuming will commit this member's whole log, so treat all its entries as committed when comparing histories.
	if chosen {
		st.Commit, st.CommitTerm = own.Last.Index, own.Last.Term
	}
	history := HistoryOf(&st)
	for _, h := range disks {
		id, voters := h.Disk.Member, h.Standing.Voters
		// Relate detects differing logs by their stamps (random values that identify each term's leader), but entries
		// from before the cluster had a lineage ID have no stamps. Therefore also compare the term of the peer's last
		// committed entry with the term at that index in this WAL.
		term := fork.TermAt(r.log.recovered, h.Commit.Index)
		switch {
		case h.newcomer() || chosen && term != 0 && term != h.Commit.Term || Relate(history, h) != Same || h.Commit.Index > best.Standing.Last.Index:
			return fmt.Errorf("%w: member %v has another history, and each side may hold writes that the other lacks. %s", errNoResume, id, r.howToRecover())
		case !chosen:
		case st.Config.Config.Lineage.ID == 0:
			return fmt.Errorf("%w: the cluster has no lineage ID. %s", errNoResume, r.howToRecover())
		// Every disk must list this member as a voter, and must list no voter that this member's disk lacks. Without
		// this check, another set of voters could choose a different disk at the same time.
		case !slices.Contains(voters, st.ID) || slices.ContainsFunc(voters, func(v raft.NodeID) bool { return !slices.Contains(own.Voters, v) }):
			return fmt.Errorf("%w: the disk of member %v lists other voters. %s", errNoResume, id, r.howToRecover())
		case compareLastEntries(h.Standing.Acknowledged, own.Last) > 0:
			return fmt.Errorf("%w: member %v knows that entry %v was acknowledged, but the most advanced disk ends at entry %v. Mount a newer disk, or look for a running member that has the entry. %s",
				errNoResume, id, h.Standing.Acknowledged, own.Last, r.howToRecover())
		}
	}
	if !chosen {
		return fmt.Errorf("%w: member %v has the most advanced disk, and reports the reason", errNoResume, best.Disk.Member)
	}
	return nil
}

func (r *rejoin) howToRecover() string {
	return fmt.Sprintf("To continue from this disk, stop all members, run `holdfast recover --accept-loss %s` here, and `holdfast recover --set-aside DIR` on the other members", r.dirArguments())
}

// resume restarts the cluster from this member's disk. It appends a configuration that makes this member the only
// voter, in a term higher than any term on the voters' disks.
//
// The superblock may record that this disk is an older copy. That record is cleared only after the new entry is
// durable, so after a crash between the two writes, the next start repeats the choice of a disk.
func (r *rejoin) resume(rec *wal.Recovered, active raft.Configuration, disks []*History) error {
	config := raft.Configuration{Lineage: active.Lineage}
	config.Lineage.Index, config.Lineage.RevisionFloor = rec.Last+1, uint64(max(r.cfg.RevisionFloor, 1))
	for _, m := range active.Members {
		self := m.ID == r.cfg.Member
		if !m.Leaving {
			config.Members = append(config.Members, raft.Member{
				ID: m.ID, Incarnation: m.Incarnation, Address: m.Address, Voter: self, Joining: !self && (m.Voter || m.Joining),
			})
		}
	}
	e := raft.Entry{Index: rec.Last + 1, Type: raft.EntryConfig, Data: raft.AppendConfiguration(nil, config)}
	for _, h := range disks {
		e.Term = max(e.Term, h.Standing.Term+1)
	}
	e.CRC = raft.EntryCRC(e)

	log, opened, err := wal.Open(wal.Options{FS: r.fs, Dir: r.cfg.LogDir, SegmentBytes: r.cfg.SegmentBytes, Salt: r.cfg.Rand.Uint64})
	if err != nil {
		return err
	}
	if opened.Last != rec.Last { // another process may have written while the WAL was briefly unlocked
		return errors.Join(fmt.Errorf("the WAL in %s has changed during the start", r.cfg.LogDir), log.Close())
	}
	r.resumed = fmt.Sprintf("the members' disks were reverted to older copies, and the cluster continues from the most advanced disk, that of member %v: "+
		"later writes that this disk lacks are lost, and the revision is raised so that clients reload", r.cfg.Member)
	r.host.Warn("disks were reverted, and later writes are lost; the cluster continues from this member's disk", "reason", r.resumed, "term", uint64(e.Term), "index", uint64(e.Index))
	err = log.Append(&raft.Persist{
		HardState: raft.HardState{Term: e.Term, Vote: r.cfg.Member, Commit: opened.HardState.Commit},
		Entries:   []raft.Entry{e}, Configs: []raft.ConfigAt{{At: e.ID(), Config: config}}, MustSync: true,
	})
	if err == nil {
		log.SetPeers(marksAfterResume(rec, disks))
	}
	return errors.Join(err, log.Close())
}

// marksAfterResume returns the peer marks to store in the superblock after the cluster has resumed from this disk. A
// [raft.PeerMark] is a high-water mark of a member's durable state: a disk that is behind its mark was rolled back.
//
// This member's own mark, which records that its disk is an older copy, is removed. Each peer whose last entry is not
// in this log gets a mark that makes its disk appear rolled back. That peer then moves its data aside and rejoins,
// instead of overwriting entries that may exist nowhere else.
func marksAfterResume(rec *wal.Recovered, disks []*History) []raft.PeerMark {
	marks := slices.Clone(rec.Peers)
	drop := func(id raft.NodeID) {
		marks = slices.DeleteFunc(marks, func(m raft.PeerMark) bool { return m.ID == id })
	}
	drop(raft.NodeID(rec.Member))
	for _, h := range disks {
		if s := h.Standing; fork.TermAt(rec, s.Last.Index) != s.Last.Term {
			drop(h.Disk.Member)
			marks = append(marks, raft.PeerMark{ID: h.Disk.Member, Incarnation: h.Disk.Incarnation, Boot: s.Boot, Term: s.Last.Term, Match: s.Last.Index})
		}
	}
	return marks
}
