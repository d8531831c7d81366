package wal

import (
	"errors"
	"fmt"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/vfs"
)

// Options configure a log. Only Dir is required.
type Options struct {
	// FS is the file system. In Options and in every function of this package, nil means [vfs.OS].
	FS vfs.FS
	// Dir is the directory for the log's files, including the lock file LOCK.
	Dir string
	// SegmentBytes is the size of a segment, a multiple of 4096 and at least
	// SegmentBytesMin; 0 means SegmentBytesDefault.
	SegmentBytes int64
	// Salt returns a number for each new segment. The number is mixed into the segment's batch headers,
	// so that old batches in a reused file are not mistaken for new ones. The numbers need not be
	// secret, but must never repeat, even across restarts. nil means random numbers.
	Salt func() uint64
	// Policy determines when batches are synced. With the zero value, every Append is synced.
	Policy Policy
	// TailBytes limits the size of the entries that Open returns in Recovered.Tail; 0 means
	// TailBytesDefault.
	TailBytes int
	// SparesMax is the maximum number of unused segment files kept for reuse; 0 means SparesDefault.
	SparesMax int
	// Run, if set, lets Open read segments concurrently. Run must start task and return a function
	// that waits for the task to finish. The result of recovery doesn't depend on Run.
	Run func(task func()) (wait func())
	// SkipVerify makes Append skip the checks for which it returns [ErrInvalid], which saves
	// a checksum pass over entries that have a CRC. Set it only if every entry was already verified, or comes
	// from a raft.Node that received verified entries. An entry with a wrong CRC then makes the next Open fail
	// with [ErrCorrupt], and a malformed configuration entry makes Append panic after writing it.
	SkipVerify bool
}

const (
	// TailBytesDefault is roughly the size of the entries that package raft keeps in memory.
	TailBytesDefault = 8 << 20
	// SparesDefault is the default for Options.SparesMax. It suits a log that is compacted every few segments.
	// If a compaction releases more segments than the limit, the excess files are removed, and the log must
	// later create new ones.
	SparesDefault = 4
)

func (o Options) withDefaults() (Options, error) {
	o.FS = orOS(o.FS)
	if o.Salt == nil {
		o.Salt = randomSalt
	}
	if o.SegmentBytes == 0 {
		o.SegmentBytes = SegmentBytesDefault
	}
	if o.TailBytes == 0 {
		o.TailBytes = TailBytesDefault
	}
	if o.SparesMax == 0 {
		o.SparesMax = SparesDefault
	}
	switch {
	case o.Dir == "":
		return o, errors.New("wal: Options.Dir is empty; set it to the log's directory")
	case o.SegmentBytes < SegmentBytesMin || o.SegmentBytes%blockBytes != 0 || o.SegmentBytes > batchBytesMax:
		return o, fmt.Errorf("wal: segment size %d: want a multiple of %d from %d to %d",
			o.SegmentBytes, blockBytes, SegmentBytesMin, batchBytesMax)
	}
	return o, nil
}

// Identity identifies the member that owns a log. Create stores it, and it never changes. Incarnation is a
// random number that distinguishes this log from an earlier log of the same member, such as one on a wiped disk.
type Identity struct {
	Cluster     uint64
	Member      uint64
	Incarnation raft.Incarnation
}

// Recovered is the state that Open read from disk. All of this state is durable.
type Recovered struct {
	Identity
	// Boot is the number of times that the log was opened, including this time.
	Boot      uint64
	HardState raft.HardState
	// Snapshot is the oldest snapshot that the log depends on: the log contains every entry after it.
	// For a new log, it is the value passed to Create. After disk damage, Snapshot.Config may be empty,
	// and must then be read from the snapshot file.
	Snapshot raft.SnapshotMeta
	// First and Last are the indexes of the first and last entries; First is Last+1 if the log is empty.
	First, Last raft.Index
	// Prev is the index and term of the entry before First.
	Prev raft.EntryID
	// Terms lists the first entry of each term in the log.
	Terms []raft.EntryID
	// Configs lists the configuration entries in the log.
	Configs []raft.ConfigAt
	// Tail holds the newest entries, consecutive and ending at Last: those of as many batches as fit in
	// Options.TailBytes, and at least one entry unless the log is empty.
	Tail []raft.Entry
	// Peers holds the highest term and log index known to be durable on each other member, as saved with
	// [Log.SetPeers].
	Peers []HighWaterMark
	// Active is the newest configuration recorded in the superblock.
	Active raft.ConfigAt
	// Torn describes the incomplete write that Open discarded at the end of the log; nil if there was none.
	Torn *Torn
	// Damage lists corruption that caused no data loss. Report it to the operator.
	Damage []Damage
}

// NeedsReset reports whether the installation of snapshot s was interrupted: the process stored s, but
// stopped before it discarded the log that s replaces. To complete the installation, append a Persist
// with Reset set to s.
func (r *Recovered) NeedsReset(s raft.SnapshotMeta) bool {
	st := state{prev: r.Prev, last: raft.EntryID{Index: r.Last}, terms: r.Terms}
	return s.Last.Index > r.Snapshot.Last.Index && !st.contains(s.Last)
}
