package sim

import (
	"fmt"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
)

// shadow is the simulator's record of a member's durable Raft state, built from the writes whose sync has
// completed. The checks use it to find which entries are durable on which members (R7), whether a term or vote is
// durable (R2), and whether a restarted member has recovered exactly that state (S1).
//
// Invariants:
//
//  1. log[i] describes the entry at index base.Index+1+i.
//  2. inflight lists the writes that have started but are not known to be durable. After a crash, the disk has
//     a prefix of these writes.
type shadow struct {
	hard     raft.HardState
	base     raft.EntryID
	log      []entryDigest
	inflight []*raft.Persist
	// promises lists the terms and votes that the WAL was asked to save in its superblock (see expectPromises).
	promises []raft.HardState
}

// entryDigest identifies an entry by its term and checksum.
type entryDigest struct {
	term raft.Term
	crc  uint32
}

func (s *shadow) init() { *s = shadow{} }

func (s *shadow) last() raft.Index { return s.base.Index + raft.Index(len(s.log)) }

// holds reports whether the entry is durable on this disk. Entries that the snapshot covers count as durable.
func (s *shadow) holds(id raft.EntryID) bool {
	if id.Index <= s.base.Index {
		return true
	}
	return id.Index <= s.last() && s.log[id.Index-s.base.Index-1].term == id.Term
}

func (s *shadow) end() raft.EntryID {
	if len(s.log) == 0 {
		return s.base
	}
	return raft.EntryID{Term: s.log[len(s.log)-1].term, Index: s.last()}
}

func (s *shadow) begin(writes []*raft.Persist) { s.inflight = append(s.inflight, writes...) }

// finish records the in-flight writes up to and including upTo as durable, and returns them. Later writes stay in
// flight, for example because the disk is full.
func (s *shadow) finish(upTo raft.Write) []*raft.Persist {
	i := 0
	for i < len(s.inflight) && s.inflight[i].Write <= upTo {
		s.write(s.inflight[i])
		i++
	}
	done := s.inflight[:i:i]
	s.inflight = s.inflight[i:]
	return done
}

func (s *shadow) write(p *raft.Persist) {
	s.hard = newer(p.HardState, s.hard)
	if p.Reset != nil {
		s.base, s.log = p.Reset.Last, nil
	}
	if p.Truncate != 0 && p.Truncate <= s.last() {
		if p.Truncate <= s.base.Index {
			panic(fmt.Sprintf("sim: write %d truncates from %d, below the snapshot %v", p.Write, p.Truncate, s.base))
		}
		s.log = s.log[:p.Truncate-s.base.Index-1]
	}
	for i := range p.Entries {
		e := &p.Entries[i]
		if e.Index != s.last()+1 {
			panic(fmt.Sprintf("sim: write %d appends %v after index %d", p.Write, e.ID(), s.last()))
		}
		s.log = append(s.log, entryDigest{term: e.Term, crc: e.CRC})
	}
}

func (s *shadow) clone() shadow {
	c := *s
	c.log = append([]entryDigest(nil), s.log...)
	c.inflight = nil
	c.promises = nil
	return c
}

// outcomes returns the durable states that a crash can leave, one for each prefix of the in-flight writes. With
// perEntry (sync policy "always"), a write reaches the disk one entry at a time, so a crash can also leave a prefix
// of a write's entries.
func (s *shadow) outcomes(perEntry bool) []shadow {
	list := []shadow{s.clone()}
	for _, p := range s.inflight {
		if perEntry {
			for i := 1; i < len(p.Entries); i++ {
				part := *p
				part.Entries = p.Entries[:i]
				c := s.before(p)
				c.write(&part)
				list = append(list, c)
			}
		}
		c := s.before(p)
		c.write(p)
		list = append(list, c)
	}
	return s.withPromises(list)
}

// before returns a copy of the shadow in which the in-flight writes that precede p are durable.
func (s *shadow) before(p *raft.Persist) shadow {
	c := s.clone()
	for _, q := range s.inflight {
		if q == p {
			break
		}
		c.write(q)
	}
	return c
}

// keeps reports whether the recovered state has the durable term and vote, or a later term.
func (s *shadow) keeps(found raft.Status) bool {
	return found.Term > s.hard.Term || found.Term == s.hard.Term && (s.hard.Vote == 0 || found.Vote == s.hard.Vote)
}

func (s *shadow) text() string {
	return fmt.Sprintf("term %d vote %v log (%v, %v]", s.hard.Term, s.hard.Vote, s.base, s.end())
}

// While its disk is full, a member saves its term and vote in the WAL's superblock (see raft.Node.PendingVote). The
// term and vote can then be durable before the log writes that carry them, and an older log write must not revert
// them.

// expectPromises records each term and vote that a batch of events asks the WAL to save in its superblock.
func (s *shadow) expectPromises(batch []replica.Event) {
	for _, ev := range batch {
		if h, ok := replica.PromiseOf(ev); ok {
			s.promises = append(s.promises, h)
		}
	}
}

// promised records that the term and vote of h are durable in the superblock.
func (s *shadow) promised(h raft.HardState) { s.hard = newer(s.hard, h) }

// withPromises extends the possible outcomes of a crash with those in which a superblock write completed. That write
// may hold any of the promises, because a later promise waits for the write in progress. A promise that is older than
// the durable state adds no outcome.
func (s *shadow) withPromises(list []shadow) []shadow {
	for _, o := range list {
		for _, promise := range s.promises {
			if h := newer(o.hard, promise); h != o.hard {
				c := o.clone()
				c.hard = h
				list = append(list, c)
			}
		}
	}
	return list
}

// newer returns h with the term and vote of o, if o has a later term, or the same term while h has no vote.
// Otherwise it returns h unchanged.
func newer(h, o raft.HardState) raft.HardState {
	if o.Term > h.Term || o.Term == h.Term && h.Vote == 0 {
		h.Term, h.Vote = o.Term, o.Vote
	}
	return h
}
