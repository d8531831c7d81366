package replica

import (
	"errors"
	"fmt"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// ErrStateLost means that the member has lost durable state, because its data directory was rolled back
// to an older copy. A peer has seen a later state of this member than the disk held at startup, so the
// disk may lack votes that the member cast or entries that it acknowledged.
var ErrStateLost = errors.New("replica: this data directory was rolled back to an older state")

// rolledBackError returns an error that wraps ErrStateLost and instructs the operator. The message contrasts the
// state of this member that a peer has seen (mark) with the older state that the disk held at startup (found). The
// source argument is the phrase that introduces the peer.
func rolledBackError(cfg *Config, source string, mark raft.HighWaterMark, found raft.Epoch) error {
	return fmt.Errorf("%w: %s boot %d of member %x at term %d with entry %d acknowledged; this is boot %d, and %s had term %d and entry %d. "+
		"(If these positions match, another copy of this directory has run in the meantime.) The member may have lost votes or acknowledged entries, so it must not participate with this data. "+
		"It rejoins by itself once a quorum reaches it at its listed peer URL; if it has moved, run holdfast member update. "+
		"With --rejoin=never, move its data directory away, and replace the member: holdfast member remove %x; holdfast member add …. "+
		"If too few members are left for a quorum, or this is the only member, see holdfast recover --help",
		ErrStateLost, source, mark.Boot, uint64(cfg.Member), mark.Term, mark.Match, found.Boot, cfg.Dir, found.Term, found.Last, uint64(cfg.Member))
}

// checkNotFenced returns an error if an earlier run fenced this disk, that is, marked it as unusable because it was
// rolled back or replaced, or because its state had diverged. The mark is a record with this member's own ID in the
// superblock's list of peers (see Core.fenceAndExit).
func checkNotFenced(cfg *Config, rec *wal.Recovered) error {
	for _, p := range rec.Peers {
		switch {
		case p.ID != cfg.Member:
		case isDiverged(p):
			return divergedError(cfg, p.Match)
		case p.Boot == 0:
			return otherDiskError(cfg)
		default:
			found := raft.Epoch{Boot: rec.Boot, Term: rec.HardState.Term, Last: rec.Last}
			return rolledBackError(cfg, "before the last restart, a peer had seen", p, found)
		}
	}
	return nil
}

// otherDiskError returns the error for the case that peers have recorded a different disk ID (incarnation) for this
// member. This happens if this member was started on an empty disk while those peers were down.
func otherDiskError(cfg *Config) error {
	return fmt.Errorf("%w: the cluster knows member %x with a different data directory, and %s lacks its votes and acknowledged entries; if no quorum still has its data, see holdfast recover --help", ErrStateLost, uint64(cfg.Member), cfg.Dir)
}

// exitOtherDisk marks this disk as unusable and exits, because peers have recorded a different disk ID (incarnation)
// for this member.
func (c *Core) exitOtherDisk(out *Output) {
	c.fenceAndExit(raft.HighWaterMark{}, otherDiskError(&c.cfg), out)
}

// fenceAndExit asks the log actor to write a fence record to the WAL's superblock, and then to exit with err. A fence
// record prevents any restart with this disk. It is stored in the superblock's list of peers, under this member's ID.
// The caller supplies the record, whose fields encode the reason:
//   - Boot > 0: the disk was rolled back. The record is the later state of this member that a peer had seen.
//   - Boot = 0, Match > 0: the state diverged from the majority's after entry Match.
//   - Boot = 0, Match = 0: the peers have recorded a different disk ID for this member.
func (c *Core) fenceAndExit(own raft.HighWaterMark, err error, out *Output) {
	if c.fencing {
		// A fence record was already sent to the log actor, which keeps only the first. Without this check, every
		// refused connection would queue another record.
		return
	}
	c.fencing = true
	list, _, _ := c.node.HighWaterMarks()
	own.ID = c.cfg.Member
	out.Events = append(out.Events, highWaterMarksEvent{Peers: append([]raft.HighWaterMark{own}, list...), Fenced: err})
}

// Fence marks the disk of a member that hasn't run yet as rolled back, because a peer has committed an entry that the
// disk lacks. The caller must call Close next, which makes the record durable (see Core.fenceAndExit).
func (r *Replica) Fence(committed raft.EntryID) {
	rec := r.Recovered()
	own := raft.HighWaterMark{ID: r.Core.cfg.Member, Boot: rec.Boot, Term: committed.Term, Match: committed.Index}
	r.Log.wal.SetPeers(append([]raft.HighWaterMark{own}, rec.Peers...))
}

// savedMarks tracks which version of the high-water marks the core has sent to the log actor for saving. A high-water mark
// ([raft.HighWaterMark]) is the most advanced state that this member has seen of a peer.
type savedMarks struct {
	urgentChanges, changes uint64
	due                    uint64 // tick of the next save, unless an urgent change occurs
	inFlight               bool   // the log actor hasn't acknowledged the last save; its disk may be stalled
}

// flushMarks asks the log actor to save the most advanced state that this member has seen of each peer
// ([raft.HighWaterMark]), so that a rollback of a peer's disk is detected even after this member restarts. Urgent changes (a
// peer's restart, a new term or a detected rollback) are saved immediately, and other changes once per second.
func (c *Core) flushMarks(out *Output) {
	urgentChanges, changes := c.node.HighWaterMarkChanges()
	if c.marks.inFlight || urgentChanges == c.marks.urgentChanges && (changes == c.marks.changes || c.now < c.marks.due) {
		return
	}
	list, _, _ := c.node.HighWaterMarks()
	c.marks = savedMarks{urgentChanges: urgentChanges, changes: changes, due: c.now + uint64(max(1_000_000/c.cfg.TickMicros, 1)), inFlight: true}
	out.Events = append(out.Events, highWaterMarksEvent{Peers: list})
}

// fenced marks this member's disk as unusable and exits. It is called when a peer has proved that the disk was rolled
// back to an older state.
func (c *Core) fenced(f *raft.FenceNotice, out *Output) {
	c.fenceAndExit(f.Mark, rolledBackError(&c.cfg, fmt.Sprintf("member %x has seen", uint64(f.By)), f.Mark, f.Epoch), out)
}

// saveHighWaterMarks schedules a superblock write with the most advanced state that this member has seen of each peer. If
// ev.Fenced is set, the list includes a record that marks this disk as unusable (see Core.fenceAndExit). Later
// updates are then ignored, and the process exits once the record is durable.
func (l *Log) saveHighWaterMarks(ev highWaterMarksEvent) {
	if l.fenced != nil {
		return
	}
	l.wal.SetPeers(ev.Peers)
	l.fenced = ev.Fenced
}

// exitIfFenced exits the process once the record that marks this disk as unusable (see Core.fenceAndExit) is durable
// in the superblock. It is called after each of the WAL's background jobs.
func (l *Log) exitIfFenced(out *Output) {
	if l.fenced != nil && l.wal.Remembers(l.cfg.Member) {
		out.Fatal = l.fenced
	}
}

// MustRejoin reports whether an error from [Open] or from a running member means that the member's
// durable state is lost or untrustworthy. Such a member can rejoin its cluster with [ReadmitMember].
func MustRejoin(err error) bool {
	return errors.Is(err, ErrStateLost) || errors.Is(err, ErrDiverged) || errors.Is(err, wal.ErrHardStateLost) || errors.As(err, new(*wal.CorruptError)) || errors.Is(err, errNoSnapshot)
}
