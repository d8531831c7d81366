package offline

import "github.com/holdfast-db/holdfast/server/settings"

// Restored is the result of a restore.
type Restored struct {
	Imported
	DataDir string
	// OldData is the new location of the member's earlier data, or empty if there was none.
	OldData []string
	// OldRevision is the last revision of that data. It is 0 if the data is unreadable, or is an
	// earlier restore that has never served.
	OldRevision int64
	// OldCluster and OldLineage identify the history in which OldRevision counts. An unknown ID is 0.
	OldCluster, OldLineage uint64
	// SnapshotRevision is the last revision of the snapshot, before the restore has raised it.
	SnapshotRevision int64
	// OtherOwner has the peer URLs of the earlier data's member, if they are not this member's.
	OtherOwner string
	// RevisionMin is the lowest revision at which the cluster continues, if this member runs when
	// the first leader is elected.
	RevisionMin int64
	// RevisionsMayRepeat is true if neither the clock nor the member's earlier data is ahead of the
	// snapshot, and ImportOptions.RaiseRevision is 0. An earlier restore may then have used the
	// same revisions.
	RevisionsMayRepeat bool
	// LaterStart describes evidence that the restore lacked the member's WAL directory, and has set
	// aside only an outdated WAL. LastWALDir is that directory, if it is recorded.
	LaterStart, LastWALDir string
}

// Restore makes the data of a stopped member anew from a snapshot, with the settings
// that the member starts with. Every member of the cluster must be restored from the same file.
// Until all of the new data is on the disk the old one stays; then it is set aside. Revisions
// go on far above those that clients may have seen.
// After an interrupted call, Start refuses the directory until the call is repeated.
func Restore(cfg settings.Config, file string, o ImportOptions) (Restored, error) {
	return install(restoreCommand, cfg, file, o)
}
