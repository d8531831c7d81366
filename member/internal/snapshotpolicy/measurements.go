package snapshotpolicy

import "github.com/holdfast-db/holdfast/raft"

// Member is a measurement of the member at the time of a call.
type Member struct {
	Now uint64 // ticks since the start

	// First and Last bound the log, whose entries up to Persisted are durable.
	First, Persisted, Last raft.Index
	// Delivered is the last entry that was sent to the apply actor. Applying is true until that actor reports it as Applied.
	Delivered, Applied raft.Index
	Applying           bool

	// Written counts the bytes that the WAL has written since the start, and SinceSnapshot those after the newest snapshot.
	Written       uint64
	SinceSnapshot int64
	// Stuck is true while a WAL write waits for disk space. FullBesideQuorum adds that the other members form a quorum
	// that has space.
	Stuck, FullBesideQuorum bool
	// WriteMayWait is true if the next WAL write holds only entries with which a follower catches up, so that no commit or
	// election needs the write. WriteBytes is then the size of those entries.
	WriteMayWait bool
	WriteBytes   int64
}

// aheadOfFullWAL reports whether the member has applied entries that wait for disk space.
func (m *Member) aheadOfFullWAL() bool { return m.Stuck && m.Delivered > m.Persisted }

// resetPending reports whether a snapshot has replaced the log in memory, but not yet on the disk.
func (m *Member) resetPending() bool { return m.Persisted+1 < m.First }

// moment is a tick, with the number of bytes that the WAL had written by then.
type moment struct{ tick, bytes uint64 }

func (m *Member) moment() moment { return moment{m.Now, m.Written} }

// State is the apply actor's measurement of the state machine. Sizes are counted as for the storage quota.
type State struct {
	Bytes int64
	// These fields count from the beginning of the last snapshot: the bytes written to the store, the growth of
	// state.State.Work, and the bytes of bulk values that the store still has.
	Changes, Work, Bulk int64
	// ManyChanges is true if Changes has reached [Config.IntervalMin] for the size of the store.
	ManyChanges bool
}

// WALUse is the length of the log, in segments.
type WALUse struct {
	All int
	// Recent counts the segments from the one in which the newest snapshot ends.
	Recent int
}

// Retained is the size of the WAL's entries that the newest snapshot covers.
type Retained struct {
	// Total includes the entries that are kept only for followers.
	Total int64
	// AfterOlder counts only the entries after the older snapshot. The next snapshot makes them obsolete.
	AfterOlder int64
}
