// Package datadir lays out a member's data directory, DIR, as etcd does. All data is in the folder
// "member", so copying, removing or replacing that folder has the effect that etcd's scripts expect.
//
//	DIR/member/snap/           the snapshots
//	DIR/member/wal/            the WAL, unless the member has --wal-dir
//	DIR/member/*.json          notes, such as start-7.json
//	DIR/member/holdfast.json/  a directory that stops releases up to 0.10
//	DIR/member/LOCK/           a directory that stops those releases if a rollback's settings lack --wal-dir
//	DIR/member/.touch/         a directory that stops etcd
//	DIR/member/etcd-1/         etcd's files, if the data began with an import of those files
//
// Neither etcd nor an older release finds its own data in that folder, so either would serve an empty store,
// and etcd would rename the snapshots. Each of those programs opens one file before it reads or changes any
// data, whatever its --wal-dir is, and exits if that name is a directory. There is no "snap/db", because a
// copy of such a file would be a false backup.
//
// The data doesn't lie beside an imitation of that folder. A backup of the folder would then have no data, and etcd's
// restore jobs would leave an empty store.
//
// Releases up to 0.10 have the older layout, with the same files directly in DIR. Commands work on
// either layout, and only a start moves the data. An import into etcd's own data directory also writes the
// older layout, so that etcd's folder is untouched until the member starts.
//
// layout.go finds the files, examine.go decides what a start must do, older.go reads the notes of the older
// layout, and move.go performs the move. The files etcd*.go read etcd's files.
package datadir
