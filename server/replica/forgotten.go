package replica

import (
	"errors"
	"fmt"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// ErrForgotten: the data directory is an older copy of itself. Another member
// remembers more of this one than its disk held at the start, so this one may have
// voted for or acknowledged what its disk no longer holds.
var ErrForgotten = errors.New("replica: this data directory was rolled back to an older state")

// forgotten makes the error that an operator reads: what another member remembers,
// what the disk held, and what to do.
func forgotten(cfg *Config, source string, mark raft.PeerMark, found raft.Life) error {
	return fmt.Errorf("%w: %s boot %d of member %x at term %d with entry %d acknowledged; this is boot %d, and %s had term %d and entry %d. "+
		"(If these positions match, another copy of this directory has run in the meantime.) The member may have lost votes or acknowledged entries, so it must not participate with this data. "+
		"It rejoins by itself once a quorum reaches it at its listed peer URL; if it has moved, run holdfast member update. "+
		"With --rejoin=never, move its data directory away, and replace the member: etcdctl member remove %x; etcdctl member add …. "+
		"If all members were rolled back, start them all; if they keep waiting, or this is the only member, see holdfast recover --help",
		ErrForgotten, source, mark.Boot, uint64(cfg.Member), mark.Term, mark.Match, found.Boot, cfg.Dir, found.Term, found.Last, uint64(cfg.Member))
}

// checkRemembered refuses to start a member whose disk was found to be an older copy
// at an earlier start: then the superblock holds a row about this very member.
func checkRemembered(cfg *Config, rec *wal.Recovered) error {
	for _, p := range rec.Peers {
		switch {
		case p.ID != cfg.Member:
		case isOutvoted(p):
			return outvoted(cfg, p.Match)
		case p.Boot == 0:
			return otherDisk(cfg)
		default:
			found := raft.Life{Boot: rec.Boot, Term: rec.HardState.Term, Last: rec.Last}
			return forgotten(cfg, "before the last restart, a peer had seen", p, found)
		}
	}
	return nil
}

// otherDisk is about a member that was begun on an empty disk while the others, who know
// it with the disk that it had, were down.
func otherDisk(cfg *Config) error {
	return fmt.Errorf("%w: the cluster knows member %x with a different data directory, and %s lacks its votes and acknowledged entries; if no quorum still has its data, see holdfast recover --help", ErrForgotten, uint64(cfg.Member), cfg.Dir)
}

// replaced ends a member like that. Its own row in the superblock has no start.
func (c *Core) replaced(out *Output) { c.endWithVerdict(raft.PeerMark{}, otherDisk(&c.cfg), out) }

// endWithVerdict ends the process with an error, after the superblock has got a row about
// this very member: it must not be started with this disk again.
func (c *Core) endWithVerdict(own raft.PeerMark, err error, out *Output) {
	if c.verdict {
		return // the log keeps only the first, and each refused dial would queue another
	}
	c.verdict = true
	list, _, _ := c.node.PeerMarks()
	own.ID = c.cfg.Member
	out.Events = append(out.Events, peerMarksEvent{Peers: append([]raft.PeerMark{own}, list...), Fenced: err})
}

// savedMarks is how far the core has given its peers' marks to the log.
type savedMarks struct {
	turns, moves uint64
	due          uint64 // tick at which they are saved next, if no change is urgent
	underWay     bool   // the log has not taken the last ones: its disk may stand still
}

// flushMarks has the log save what this member remembers of the others: at once
// after a start, a term or a verdict, else every second. So members that were
// restarted meanwhile detect an old disk as well.
func (c *Core) flushMarks(out *Output) {
	turns, moves := c.node.MarksMoved()
	if c.marks.underWay || turns == c.marks.turns && (moves == c.marks.moves || c.now < c.marks.due) {
		return
	}
	list, _, _ := c.node.PeerMarks()
	c.marks = savedMarks{turns: turns, moves: moves, due: c.now + uint64(max(1_000_000/c.cfg.TickMicros, 1)), underWay: true}
	out.Events = append(out.Events, peerMarksEvent{Peers: list})
}

// fenced has the log write down, before the process ends, that it must not be
// started again.
func (c *Core) fenced(f *raft.FenceNotice, out *Output) {
	c.endWithVerdict(f.Mark, forgotten(&c.cfg, fmt.Sprintf("member %x has seen", uint64(f.By)), f.Mark, f.Life), out)
}

// savePeerMarks keeps what the core remembers of the peers. With a verdict about this
// member the process ends as soon as the superblock holds it.
func (l *Log) savePeerMarks(ev peerMarksEvent) {
	if l.fenced != nil {
		return
	}
	l.wal.SetPeers(ev.Peers)
	l.fenced = ev.Fenced
}

// endFenced ends the process once the superblock holds the verdict. It is called
// after each job.
func (l *Log) endFenced(out *Output) {
	if l.fenced != nil && l.wal.Remembers(l.cfg.Member) {
		out.Fatal = l.fenced
	}
}

// Forgetful reports whether an error, of Open or of a member that ran, means that this
// member's disk lacks some of what it has promised, or can't be trusted. The cluster may
// take the member in again (ReadmitMember).
func Forgetful(err error) bool {
	return errors.Is(err, ErrForgotten) || errors.Is(err, ErrOutvoted) || errors.Is(err, wal.ErrAmnesiac) || errors.As(err, new(*wal.CorruptError)) || errors.Is(err, errNoSnapshot)
}
