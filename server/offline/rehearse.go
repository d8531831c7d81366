package offline

import (
	"cmp"
	"os"
	"path/filepath"

	"github.com/holdfast-db/holdfast/server/offline/datadir"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
	"github.com/holdfast-db/holdfast/server/settings"
)

// RehearseImport predicts the result of Import, except for the cluster ID, and creates no member. It keeps no values in
// memory, so it also works on data that is too large for this machine. A file that can't be read in place, such as a
// compressed file, is unpacked into a temporary directory.
//
// If the file is usable, but Import would refuse the directories, the cluster's size or missing writes,
// RehearseImport returns both the summary and that error.
func RehearseImport(cfg settings.Config, file string, o ImportOptions) (got Imported, err error) {
	in, err := newInstallation(o.command(), cfg, file, o)
	if err != nil {
		return got, err
	}
	backlog, database := datadir.ReadBacklog(file, in.set.WALFlag), file
	readable, checksum := interchange.Readable(file, o.Unchecked)
	if o.Point != nil || !readable {
		scratch, err := os.MkdirTemp(o.TempDir, "holdfast-import-")
		if err != nil {
			return got, err
		}
		defer os.RemoveAll(scratch)
		database = filepath.Join(scratch, "db")
		if checksum, err = in.unpack(database); err != nil {
			return got, err
		}
	}
	if _, got, err = in.read(database, true); err != nil {
		return got, err
	}
	got.Member, got.Voters = in.set.Member, len(in.set.Initial.Members)
	warning, backlogErr := in.checkBacklog(backlog, checksum)
	got.Warning = warning
	warning, v2Err := in.checkV2Keys()
	got.addWarning(warning)
	newerErr := in.checkNewerEtcd(&got)
	got.FormerVoters, err = in.checkClusterSize(database)
	return got, cmp.Or(backlogErr, v2Err, in.checkDirectories(), err, newerErr)
}

// checkDirectories makes the checks of an import that concern existing data, without the lock.
func (in *installation) checkDirectories() error {
	if err := in.checkFolder(); err != nil {
		return err
	}
	if repeated, _ := hasInstallMarker(in.fs, in.place.Files); repeated { // the directory may be missing
		return nil
	}
	return in.checkEmpty()
}
