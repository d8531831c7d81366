package offline

import (
	"errors"
	"fmt"
	"strings"

	"github.com/holdfast-db/holdfast/server/offline/datadir"
)

// ErrMissingWrites is returned by an import or a restore of a file that may lack writes that etcd has acknowledged.
// See ImportOptions.AllowMissingWrites.
var ErrMissingWrites = errors.New("acknowledged writes may be missing")

// applyBacklog is the remedy for writes that are only in etcd's WAL.
const applyBacklog = "start etcd's members again, wait until they are healthy, stop them with SIGTERM, the leader last, and use the leader's database"

// consent refuses a risk of missing writes, unless the operator has accepted it. It returns a warning or "".
func (in *installation) consent(risk, remedy string) (warning string, err error) {
	if risk == "" || in.options.AllowMissingWrites {
		return risk, nil
	}
	return "", fmt.Errorf("%w: %s; %s; to %s the file as it is, add --allow-missing-writes", ErrMissingWrites, risk, remedy, in.command)
}

// checkBacklog judges the comparison of the file with etcd's WAL. A file with a checksum is a snapshot, which needs no WAL.
func (in *installation) checkBacklog(b datadir.Backlog, checksum bool) (warning string, err error) {
	file := shellPath(in.file)
	switch {
	case b.Running:
		return in.consent("etcd is running on "+file+", so the database may lack the latest writes in etcd's WAL, and will lack all later writes",
			"stop etcd's members with SIGTERM, the leader last, and use the leader's database")
	case b.Unread == datadir.ErrNoWAL && (checksum || in.options.AllowMissingWrites):
		return "", nil
	case b.Unread == datadir.ErrNoWAL:
		return in.consent(file+" is no snapshot, and can't be checked without etcd's WAL",
			"use member/snap/db in etcd's own data directory, with etcd's --wal-dir if it had that flag")
	case b.Missing > 0:
		return in.consent(fmt.Sprintf("%s lacks up to %d of the writes in etcd's WAL, as after a crash or kill -9", file, b.Missing+b.Uncertain), applyBacklog)
	case b.Lossy():
		return in.consent(fmt.Sprintf("etcd's WAL can't be read completely (%s)", strings.ReplaceAll(b.Unread.Error(), "\n", "; ")), applyBacklog)
	case b.Uncertain > 0:
		return fmt.Sprintf("%s may lack the last %d of the writes in etcd's WAL; no acknowledged write is missing if this member was the leader and was stopped last; "+
			"otherwise use that member's database", file, b.Uncertain), nil
	}
	return "", nil
}

// checkV2Keys covers the keys that applications wrote through etcd's v2 API, which are outside etcd's database.
func (in *installation) checkV2Keys() (warning string, err error) {
	keys := datadir.V2Keys(in.file, in.set.WALFlag)
	if len(keys) == 0 {
		return "", nil
	}
	return in.consent(fmt.Sprintf("etcd's v2 store has keys (about %d, such as %q) that stay behind, because Holdfast has no v2 API", len(keys), keys[0]),
		"if an application needs those keys, first move the application and its keys to the v3 API on etcd")
}

// addWarning appends a line to Warning, unless the line is empty.
func (got *Imported) addWarning(line string) {
	got.Warning = strings.Trim(got.Warning+"\n"+line, "\n")
}

// checkNewerEtcd covers etcd's files in the new member's own data directory. checkBacklog covers the imported file.
func (in *installation) checkNewerEtcd(got *Imported) error {
	f := folderOf(in.fs, in.set)
	if shellPath(f.Database()) == shellPath(in.file) {
		return nil
	}
	warning, err := in.consent(f.newerEtcd(got.Revision-in.raise), "to migrate all writes, import the stopped leader's member/snap/db into another --data-dir")
	got.addWarning(warning)
	return err
}
