// Package interchange reads and writes etcd's database file, so that a cluster can migrate from
// etcd to Holdfast and back with all client-visible state: keys with their history and revisions,
// leases, users, roles and alarms.
//
// The file is a bbolt database. Maintenance.Snapshot streams one, etcd 3.4 to 3.7
// accept it (snapshot status, snapshot restore), and `etcdctl snapshot save`
// writes it followed by 32 bytes of SHA-256. Its buckets:
//
//	key              revision                        → KeyValue
//	lease            id, 8 bytes                     → Lease
//	alarm            AlarmMember                     → nothing
//	auth             authEnabled → 0 or 1 · authRevision → 8 bytes
//	authUsers        name                            → User
//	authRoles        name                            → Role
//	members          id in hex                       → JSON
//	members_removed  id in hex                       → "removed"
//	cluster          clusterVersion → "3.7.0", only from etcd
//	meta             consistent_index, term → 8 bytes · storageVersion → "3.7.0", only from etcd
//	                 confState → JSON · scheduledCompactRev, finishedCompactRev → revision
//	timesAndAuthors  only from Holdfast, and ignored by etcd; see attributions.go
//
// Numbers are big-endian, messages are etcd's protobufs. A revision is
//
//	│ main, 8 bytes │ '_' │ sub, 8 bytes │ 't' if it is a tombstone │
//
// and the KeyValue of a tombstone has only the key. A row without a KeyValue marks the revision set
// by "etcdutl snapshot restore --bump-revision". A file written by etcd may contain history that a
// pending compaction has not removed yet; the reader skips that history.
//
// etcd serves rows that Holdfast's own snapshots must not contain, because etcd's bugs left them, or
// because older versions validated less. [Load] adjusts such rows, and reports each adjustment. An
// adjustment loses no key or value and grants no right, and its result satisfies the checks of a
// snapshot in every release. Rows that allow no such adjustment are refused.
//
// Input files are untrusted. bbolt follows the offsets in its pages without validating them, so
// this package validates all pages first (see pages.go), at the cost of one extra pass over the
// file.
//
// The Raft log, terms and membership are not migrated. In either direction, the restored cluster is
// a new cluster with its own identity.
//
// Sources: the schema in etcd 3.7.5's server/storage/schema, compared with
// files that etcd wrote.
package interchange
