// Package testdisk injects disk faults on top of a real file system, for tests that run the server as a process. It has
// three wrappers for any [disk.FS].
//
// [Volatile] simulates power loss. SIGKILL leaves the kernel's page cache intact, so even a server that never syncs
// survives it. Volatile buffers unsynced changes in the process's own memory and writes them to the real file on sync,
// which makes SIGKILL equivalent to a power loss. Unsynced writes, truncations and directory changes are lost. A sync
// in progress can be torn at any 512-byte sector. Optionally, random sectors of unsynced data survive, as they do with
// the kernel's background writeback.
//
//	WriteAt ─▶ pages in memory ──SyncData──▶ file         (in random order, with an occasional pause)
//	Create, Rename, Remove ─▶ list ──SyncDir──▶ directory (in order; occasionally earlier)
//
// [Faulty] delays or stalls syncs, and fails writes and syncs with EIO or ENOSPC. It polls a small control file, which
// a test rewrites while the server runs.
//
// [Modelled] gives syncs the durations of a disk profile, for benchmarks.
//
// # Files without a durable name
//
// A new file can hold synced data before its directory is synced, yet must disappear in a power loss. Volatile stores
// it under a name that begins with ".unnamed-", which List hides, and SyncDir renames it. Lock removes the unnamed
// files that an earlier process left behind, since the holder of the lock owns the directory.
//
// # Limits
//
// Directory changes become durable in order, whereas the simulator allows any subset of them. Removing a file frees no
// disk space until the next SyncDir. Reads are never corrupted; the simulator covers that. Volatile needs memory for
// everything written between two syncs.
//
// The server imports this package for --test-disk, so that tests run the same binary as users do. Never use that flag
// with data that you want to keep.
package testdisk
