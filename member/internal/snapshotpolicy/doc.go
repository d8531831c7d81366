// Package snapshotpolicy decides when a member takes a snapshot, how much of its WAL the member keeps, and which files
// it gives up on a full disk. A [Policy] takes measurements ([Member]) and reports of finished work, and returns [Orders].
// It touches no file, and is deterministic. The scripts in testdata show each rule with the default sizes.
//
// # When is a snapshot taken?
//
// A snapshot bounds the WAL, and with it the time of a restart. By default, the interval between two snapshots is 256 MiB
// of WAL or the size of the last snapshot's compressed file, whichever is larger. For example, a busy member with a file of
// 100 MiB takes a snapshot after every 256 MiB of WAL. With a file of 1 GiB it waits for 1 GiB of WAL. Without space for
// that WAL, on the disk or in Config.DiskBudgetBytes, the interval shrinks to a quarter of the file's size, or to 256 MiB if
// that is larger.
//
// The load is light after 10 s in which the WAL has grown by at most 1 MiB. A snapshot is then due after 8 MiB of WAL, or
// after 1/32 of the file's size if that is larger. A further LightLoad snapshot also waits for 10 s per MiB of the file, and
// for WAL of twice the file's size if the disk has space. With a file of 20 MiB, those are 200 s and 40 MiB.
//
// [Policy.Due] in due.go is the whole decision, and returns one of these reasons:
//
//	reason           condition                                                          see
//	Repair           the disk is corrupt, and the state in memory can replace the data  damage.go
//	Interval         the WAL or the changes since the last snapshot reach the interval  schedule.go
//	SlowReplay       a short WAL would take as long to replay as a full interval        schedule.go
//	ShrunkDisk       the WAL of the last long interval no longer has space              schedule.go
//	LightLoad        the load is light, and enough WAL has accumulated (see above)      schedule.go
//	FullDisk         the WAL can't grow, and a snapshot would free space                reclaim.go
//	OverBudget       the WAL exceeds its share of a small disk                          budget.go
//	CatchingUp       a follower's next write would exceed that share                    budget.go
//	SecondCopy       a lack of space has left only one snapshot                         reclaim.go
//	StarvedFollower  a full follower needs a newer snapshot from this leader            starved_follower.go
//
// No snapshot begins while another is in progress, or within 5 s after a snapshot has failed for lack of space. Except for
// a repair, a snapshot also waits:
//
//   - for a new applied entry, for the end of the replay at startup, and until an accepted leader's snapshot has replaced
//     the state;
//   - until the snapshot would cover half of the entries since the last snapshot, or, on a full disk, until the apply
//     actor has caught up;
//   - after repeated failures, for a delay that doubles up to about five minutes (reclaim.go).
//
// If another member is a voter, a load of large, incompressible values defers an Interval snapshot by up to a minute.
// Such a snapshot would double the writes and the disk space, and a restart would still have to read the values. The
// deferral has an end because the snapshot is also the member's second copy.
//
// Transactions with many small changes are compact in the WAL but slow to replay, so the interval also applies to
// changes as the quota counts them. A third count, of the keys that commands examine, bounds the replay of commands
// that read much and change little.
//
// # The steps of a snapshot
//
//  1. [Policy.Begin]: the apply actor creates a view of the state.
//  2. [Policy.Written]: a job has written a temporary file, synced it, renamed it and synced the directory.
//  3. [Policy.Compact]: once the snapshot's last entry is also durable in the local WAL, the WAL is compacted: the
//     superblock records the new start, and then the obsolete segments are recycled. If the WAL has no space to
//     reach that entry, the snapshot replaces the WAL instead (skip_ahead.go).
//
// A member keeps two snapshots, and the WAL from the older snapshot on, so that recovery survives the corruption of
// either file. compaction.go decides which further entries stay for followers, and transfer.go follows the snapshots that
// peers exchange.
//
// # Two measures of disk space
//
// The interval can move in both directions, and each direction has its own formula. Policy.walSpace is pessimistic: it
// lengthens the interval only into space that remains if the state grows to its quota and other programs take half of the
// disk. Policy.budget is optimistic: it shortens the interval only if today's files wouldn't fit otherwise.
//
// One formula for both directions fails. A longer interval is optional, so it must leave space for growth and for other
// programs. A shorter interval is a last resort, so it may use the whole disk. Without a reserve for growth, one
// formula failed the tests of replay work and of a hung transfer. With that reserve, it failed the tests of bulk loads.
//
// A file system's figures can be wrong, so they never cause a refusal. If the disk really fills, the member gives up
// its older snapshot last (reclaim.go). That snapshot is also the reserve for the next: a member whose data has
// outgrown its volume keeps the older snapshot until a deletion makes its space sufficient.
//
// A follower that catches up receives entries faster than snapshots can release them. At the end of its budget, that
// follower delays its writes until a snapshot is durable, but only while the leader's commit index shows that the other
// members form a working quorum.
package snapshotpolicy
