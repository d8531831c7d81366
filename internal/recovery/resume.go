package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// Disks that are put back from snapshots of different ages expose each other as older copies, until
// too few voters are left to readmit the rest. The cluster then resumes from its most advanced disk:
//
//  1. The remaining voters close their data too (reverted_peers.go). Now no voter's disk changes,
//     and each voter shows its Standing at its listed address.
//  2. Every voter compares all standings, so all choose the same disk.
//  3. That member appends a configuration in which it is the only voter. The entry is a single
//     write, keeps the lineage ID, and raises the revision.
//  4. The other members rejoin, or drop their marks about that member and catch up
//     (raft.PeerReport.Resumed). They are promoted as usual.

// Standing is how far the disk of a waiting member has got, and what it knows about other disks.
type Standing struct {
	// Reverted: a peer has found this disk to be an older copy.
	Reverted bool
	Last     raft.EntryID
	// Acknowledged is the highest position in the disk's peer marks, or that a peer has reported as committed.
	Acknowledged raft.EntryID
	// Term is the highest term on the disk, including the peer marks.
	Term raft.Term
	Boot uint64
	// Token, if not 0, tells this process from a copy.
	Token uint64
	// Voters are those of the committed configuration and of all later configurations.
	Voters []raft.NodeID
}

func standingOf(rec *wal.Recovered, st *raft.Status, reverted bool) *Standing {
	s := &Standing{Reverted: reverted, Last: raft.EntryID{Term: termAt(rec, rec.Last), Index: rec.Last}, Boot: rec.Boot}
	s.Term = max(rec.HardState.Term, s.Last.Term)
	for _, mark := range rec.Peers {
		s.Term = max(s.Term, mark.Term)
		if at := (raft.EntryID{Term: mark.Term, Index: mark.Match}); mark.Match > 0 && compareEnds(at, s.Acknowledged) > 0 {
			s.Acknowledged = at
		}
	}
	for _, m := range votersOf(rec, st) {
		s.Voters = append(s.Voters, m.ID)
	}
	return s
}

// votersOf returns the newest row of each member that votes in the committed configuration or later.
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

// compareEnds orders two logs by their last entries (Raft §5.4.1).
func compareEnds(a, b raft.EntryID) int {
	return cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index))
}

// waitingAt returns the summary of a member that waits at its listed address with a Standing, or nil.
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

// tryResume continues the cluster from this disk if the survey of all peers allows that. Otherwise it
// sets r.obstacle. After a success the member responds to no peer, and its disk is closed.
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
		return false, err // the next survey includes the change
	}
	if r.obstacle = r.checkDisks(disks); r.obstacle != nil {
		return false, nil
	}
	if r.resumeDue = cmp.Or(r.resumeDue, r.host.Now()+resumePause); r.host.Now() < r.resumeDue {
		r.obstacle = fmt.Errorf("%w: waiting briefly for running members that the disks don't list", errNoResume)
		return false, nil
	}
	if confirmed, err := r.confirmAddress(); !confirmed {
		r.obstacle = fmt.Errorf("%w: this process does not respond at the listed address of member %v", errNoResume, st.ID)
		return false, err
	}
	if err := r.close(); err != nil {
		return false, err
	}
	return true, r.untilRoom(func() error { return r.resume(rec, st.Config.Config, disks) })
}

// resumePause gives every running process the time to dial the waiting members, and gives those members the
// time to pass on what they have heard.
const resumePause = 3 * time.Second

// hearCallers notes the addresses and commits of the running processes that dial this member. A member that
// was added or has moved since the disks were copied may hold later writes, although no disk lists its address.
func (r *rejoin) hearCallers() {
	for _, hello := range r.host.Callers() {
		r.addOthers(strings.Split(hello.URLs, ","))
		if h, _ := DecodeHistory(hello.History); h != nil && r.log.standing != nil && h.Lineage == r.log.history.Lineage {
			r.peersCommitted = laterEnd(r.peersCommitted, h.Commit)
		}
	}
}

// publishCommitted adds the peers' commits to this member's Standing.
func (r *rejoin) publishCommitted() (changed bool, err error) {
	if compareEnds(r.peersCommitted, r.log.standing.Acknowledged) <= 0 {
		return false, nil
	}
	r.log.standing.Acknowledged = r.peersCommitted
	r.obstacle = fmt.Errorf("%w: a running member has reported entry %v as committed", errNoResume, r.peersCommitted)
	// That member may close its data too, and then sends no Hello to a restarted process.
	note := r.note
	note.PeersReverted, note.Committed = r.peersReverted, r.peersCommitted
	return true, errors.Join(r.saveReadmission(note), r.listen(r.told))
}

func laterEnd(a, b raft.EntryID) raft.EntryID {
	return slices.MaxFunc([]raft.EntryID{a, b}, compareEnds)
}

var errNoResume = errors.New("the cluster can't continue from reverted disks yet")

// checkDisks returns nil if this member has the most advanced of the voters' disks, and that disk
// lacks nothing that another disk knows to be acknowledged.
func (r *rejoin) checkDisks(disks []*History) error {
	own, st := r.log.standing, *r.log.status
	if row, _ := st.Config.Config.Find(st.ID); len(disks) < 2 || !row.Voter {
		return fmt.Errorf("%w: this member is not one of several voters", errNoResume)
	}
	best := slices.MaxFunc(disks, func(a, b *History) int {
		return cmp.Or(compareEnds(a.Standing.Last, b.Standing.Last), cmp.Compare(b.Disk.Member, a.Disk.Member))
	})
	chosen := best.Disk.Member == st.ID
	if chosen { // the whole log is about to be committed
		st.Commit, st.CommitTerm = own.Last.Index, own.Last.Term
	}
	history := HistoryOf(&st)
	for _, h := range disks {
		id, voters := h.Disk.Member, h.Standing.Voters
		// Stamps don't show a fork from before the lineage ID, but the terms in the WAL do.
		term := termAt(r.log.recovered, h.Commit.Index)
		switch {
		case h.newcomer() || chosen && term != 0 && term != h.Commit.Term || Relate(history, h) != Same || h.Commit.Index > best.Standing.Last.Index:
			return fmt.Errorf("%w: member %v has another history, and each side may hold writes that the other lacks. %s", errNoResume, id, r.howToRecover())
		case !chosen:
		case st.Config.Config.Lineage.ID == 0:
			return fmt.Errorf("%w: the cluster has no lineage ID. %s", errNoResume, r.howToRecover())
		// If a disk doesn't list this member, its own voters may choose another disk at the same time.
		case !slices.Contains(voters, st.ID) || slices.ContainsFunc(voters, func(v raft.NodeID) bool { return !slices.Contains(own.Voters, v) }):
			return fmt.Errorf("%w: the disk of member %v lists other voters. %s", errNoResume, id, r.howToRecover())
		case compareEnds(h.Standing.Acknowledged, own.Last) > 0:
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

// confirmAddress reports whether this process is the one at the member's listed address. A copy of
// this disk elsewhere receives the same responses from the peers.
func (r *rejoin) confirmAddress() (bool, error) {
	own := r.log.standing
	if own.Token == 0 {
		own.Token = r.cfg.Rand.Uint64() | 1
		if err := r.listen(r.told); err != nil {
			return false, err
		}
	}
	row, _ := r.log.status.Config.Config.Find(r.cfg.Member)
	return slices.ContainsFunc(r.host.Survey(strings.Split(row.Address, ",")), func(response Response) bool {
		return !response.Undialed && response.History != nil && response.History.Standing != nil && response.History.Standing.Token == own.Token
	}), nil
}

// resume makes this member the only voter, in a term that no disk has seen. The entry is durable
// before the superblock drops a verdict about this disk, so a crash in between repeats the choice.
func (r *rejoin) resume(rec *wal.Recovered, active raft.Configuration, disks []*History) error {
	config := raft.Configuration{Lineage: active.Lineage}
	config.Lineage.Index, config.Lineage.RevisionFloor = rec.Last+1, uint64(max(r.cfg.RevisionFloor, 1))
	for _, m := range active.Members {
		if self := m.ID == r.cfg.Member; !m.Leaving {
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
	if opened.Last != rec.Last { // the disk was unlocked for a moment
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

// marksAfterResume drops the verdict about this disk. It disowns each peer whose last entry this log
// doesn't hold, so that the peer sets its data aside instead of overwriting it.
func marksAfterResume(rec *wal.Recovered, disks []*History) []raft.PeerMark {
	marks := slices.Clone(rec.Peers)
	drop := func(id raft.NodeID) {
		marks = slices.DeleteFunc(marks, func(m raft.PeerMark) bool { return m.ID == id })
	}
	drop(raft.NodeID(rec.Member))
	for _, h := range disks {
		if s := h.Standing; termAt(rec, s.Last.Index) != s.Last.Term {
			drop(h.Disk.Member)
			marks = append(marks, raft.PeerMark{ID: h.Disk.Member, Incarnation: h.Disk.Incarnation, Boot: s.Boot, Term: s.Last.Term, Match: s.Last.Index})
		}
	}
	return marks
}
