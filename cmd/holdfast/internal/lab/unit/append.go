package unit

import (
	"errors"
	"fmt"

	"github.com/holdfast-db/holdfast/raft"
)

// acknowledged returns the highest index that the messages acknowledge.
func acknowledged(sent []raft.Message) (match raft.Index) {
	for _, m := range sent {
		if m.Type == raft.AppendEntriesReply && !m.Reject {
			match = max(match, m.Match)
		}
	}
	return match
}

// entries returns a log of term 1.
func entries(last raft.Index) (log []raft.Entry) {
	for i := raft.Index(1); i <= last; i++ {
		e := raft.Entry{Index: i, Term: 1, Type: raft.EntryNoop}
		e.CRC = raft.EntryCRC(e)
		log = append(log, e)
	}
	return log
}

// staleSuffix: the leader of term 1 replicates 1@1 to 3@1. The leader of term 2 shares only 1@1 and 2@1, has committed its
// own 3@2, and sends 2@1 alone. Holdfast's leader would not: it never probes below the last shared entry.
func staleSuffix() error {
	m, log := newMember(0, 0), entries(3)
	if match := acknowledged(m.receive(raft.Message{Type: raft.AppendEntries, From: 2, Term: 1, Entries: log})); match != 3 {
		return fmt.Errorf("a follower with an empty log received entries 1@1 to 3@1, and acknowledged index %d instead of 3", match)
	}
	const situation = "a follower with entries 1@1 to 3@1 received only 2@1 from a leader that has committed 3@2, and "
	match := acknowledged(m.receive(raft.Message{Type: raft.AppendEntries, From: 3, Term: 2, Prev: log[0].ID(), Entries: log[1:2], Commit: 3}))
	switch commit := m.Status().Commit; {
	case commit > 2:
		return errors.New(situation + "committed its stale entry 3@1")
	case match > 2:
		return errors.New(situation + "acknowledged index 3, where its entry differs from the leader's")
	case commit != 2 || match != 2:
		return fmt.Errorf(situation+"has commit index %d and acknowledged index %d; both must be 2", commit, match)
	}
	return nil
}

func lateRequests() error {
	m, log := newMember(3, 0), entries(4)
	for _, c := range []struct{ last, want raft.Index }{{2, 3}, {4, 4}} {
		match := acknowledged(m.receive(raft.Message{Type: raft.AppendEntries, From: 2, Term: 1, Prev: log[0].ID(), Entries: log[1:c.last]}))
		if match != c.want {
			return fmt.Errorf("a follower that has committed and compacted up to index 3 received the entries after 1@1 up to %d@1, and did not acknowledge index %d", c.last, c.want)
		}
	}
	return nil
}
