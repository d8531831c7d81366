// Package snapshot writes, loads and transfers snapshot files: compressed,
// checksummed copies of a state machine as of one log entry.
//
// Snapshots allow log compaction (Raft §7): once a snapshot is durable, the entries
// up to its index can be discarded. Snapshots are written incrementally, so that
// they do not stall concurrent writes. format.go specifies the file format.
//
// [OpenDir] opens a directory of snapshots. [Dir.Create] writes a snapshot, [Dir.Open] and
// [Reader.Load] read it, and [Dir.Retain] deletes older snapshots. [Dir.OpenToSend] and
// [Dir.Receive] are the two ends of a transfer. A first reading can skip the rest of the API.
//
// # Guarantees
//
//  1. A file named *.snap is complete, even after a power loss. The file is synced
//     before it is renamed, and the directory is synced before the writer reports
//     success.
//  2. A load returns exactly what was written. A hash chain covers every byte, so
//     corruption, truncation or a block from another file yields an error with the
//     file and offset. The hashes are not cryptographic: protection from an
//     attacker relies on file permissions and TLS.
//  3. Sizes declared in a file cannot make the reader allocate more than a few
//     blocks.
//  4. The same content produces the same bytes, for a given version of the zstd
//     library.
//  5. An interrupted transfer resumes after the last verified block, even if the
//     receiver crashed.
//
// # Records and blocks
//
// Records are opaque to this package. A [Source] yields them in named sections, and
// loading returns them in the same order. For a state with two members and three
// keys:
//
//	Source                   file
//	────────────────────     ─────────────────────────────────────────────────
//	meta     {…}             header   cluster 1, up to 20@2, configuration
//	members  {1 …}           block 0  meta      zstd( len{…} )
//	members  {2 …}           block 1  members   zstd( len{1 …} len{2 …} )
//	kv       {a …}           block 2  kv        zstd( len{a …} len{b …} len{c …} )
//	kv       {b …}           footer   state hash, sizes, sums of each section
//	kv       {c …}
//
//	0000000000000014-0000000000000002.snap
//
// A [Writer] is a background job. Each Step writes one 256 KiB block or makes one
// file system call. In the server a worker goroutine runs the steps; the simulator
// schedules them as events and can cut the power between any two. The Source reads
// an immutable view, so the state machine keeps applying entries. The Writer syncs
// every 4 MiB, so that a large final sync does not delay the syncs of the
// write-ahead log.
//
// Loading is parallel. Block headers are scanned serially; reading, hashing and
// decompressing a block is a task that a [Runner] may run ahead on another
// goroutine. Records are delivered in order, so the result does not depend on the
// Runner. A state machine that can decode a block's records together can give that
// work to the Runner too.
//
// # Transfer
//
// The hash of each part (header, block or footer) covers the hash of the previous
// part. A [Receiver] can therefore verify each block on arrival, and the last hash
// is a digest of the whole file. The sender announces the last entry, the size and
// the digest. After a restart, the receiver verifies its partial file and truncates
// it at the first invalid part.
//
// A [Sender] verifies the hashes as it reads, so corruption is detected on the member that has the
// damaged file. Package member/replica then writes a new snapshot.
//
// # Design decisions
//
// Raft's InstallSnapshot (Figure 13) sends the file in chunks as protocol messages.
// Here chunks use a separate connection (package transport/tcp), so that heartbeats
// never queue behind a snapshot. Raft receives the metadata once the file is
// complete and durable.
//
// Chained block checksums, unlike one checksum for the file, locate corruption and
// allow resumed transfers and parallel verification. They use the 64-bit xxHash64
// rather than CRC-32C because snapshot files are large.
//
// Records may span blocks, so block size is bounded regardless of record size. A
// record that crosses a block boundary costs one extra copy.
//
// After an incompressible block, up to 15 blocks stay uncompressed if a sample of each is incompressible too.
//
// # Not implemented
//
// Delta snapshots and deduplication: each snapshot writes the whole compressed
// state. Encryption at rest: use an encrypted file system.
//
// # Sources
//
// Raft §7 (log compaction); "All File Systems Are Not Created Equal" (OSDI '14), on
// ordering writes, syncs and renames; RFC 8878 (zstd).
package snapshot
