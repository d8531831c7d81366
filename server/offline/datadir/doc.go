// Package datadir gives the folder "member" in a data directory the meaning that it has for etcd's
// operators: the folder exists if the member has data, its removal resets the member, and a folder
// that `etcdutl snapshot restore` or `holdfast snapshot restore` has created is imported.
//
// The WAL and the snapshots stay outside the folder, where released versions read them. Two small
// files tie the folder to the data:
//
//	member/holdfast.json   the marker
//	member.json            the record, written once the marker is durable
//
// A record without a marker therefore proves a removal. A directory with neither file is new or
// was written by a released version, and is never reset.
//
// The folder also has an empty directory "wal", because scripts take its absence for a lost disk. That
// directory has no other meaning: it is missing after a released version, so its removal is no reset.
// There is no "snap/db", because a copy of such a file would be a false backup.
//
// examine.go decides what a start must do, marks.go writes both files, change.go performs resets
// and imports, volume.go detects a folder on its own volume, and etcd.go and etcd_wal.go read etcd's
// files. movable.go covers the folder of `holdfast snapshot restore`.
package datadir
