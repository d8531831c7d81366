package offline

import (
	"errors"
	"fmt"
	"strings"

	"github.com/holdfast-db/holdfast/server/offline/datadir"
)

// ErrMissingWrites is returned by an import or a restore of etcd's own database, if etcd's WAL has committed writes that
// the database lacks. See ImportOptions.AllowMissingWrites.
var ErrMissingWrites = errors.New("etcd's database lacks committed writes")

// applyBacklog is the remedy for writes that are only in etcd's WAL.
const applyBacklog = "start etcd's members again, wait until they are healthy, and stop them with SIGTERM, the leader last"

// checkBacklog compares the file with etcd's WAL, if the file is in etcd's data directory. It returns a warning or "".
func (in *installation) checkBacklog() (warning string, err error) {
	file, b := shellPath(in.file), datadir.ReadBacklog(in.file, in.set.WALDir)
	switch {
	case b.Running:
		return fmt.Sprintf("etcd is running on %s, so the database may lack the latest writes in etcd's WAL, and will lack all later writes; "+
			"to get all writes, stop etcd's members with SIGTERM, the leader last, and use the leader's database", file), nil
	case b.Committed > 0 && !in.options.AllowMissingWrites:
		return "", fmt.Errorf("%w: %s lacks at least %d of the committed writes in etcd's WAL, as after a crash or kill -9; %s, then repeat the %s with the leader's database; "+
			"if etcd can't be started any more, add --allow-missing-writes, which drops those writes",
			ErrMissingWrites, file, b.Committed, applyBacklog, in.command)
	case b.Committed > 0:
		return fmt.Sprintf("%s lacks %d of the writes in etcd's WAL, at least %d of them committed, and Holdfast won't have those writes; keep etcd's files if you may need them",
			file, b.Committed+b.Uncertain, b.Committed), nil
	case b.Uncertain > 0:
		return fmt.Sprintf("%s may lack the last %d of the writes in etcd's WAL; no acknowledged write is missing if this member was the leader and was stopped last, with SIGTERM; "+
			"otherwise %s, then use the leader's database", file, b.Uncertain, applyBacklog), nil
	case b.Unread != nil:
		return fmt.Sprintf("%s may lack acknowledged writes, because etcd's WAL can't be read completely (%s); unless etcd was stopped with SIGTERM, %s, then use the leader's database",
			file, strings.ReplaceAll(b.Unread.Error(), "\n", "; "), applyBacklog), nil
	}
	return "", nil
}

// warnOfV2Keys covers the keys that applications wrote through etcd's v2 API, which are outside etcd's database.
func (in *installation) warnOfV2Keys(got *Imported) {
	if keys := datadir.V2Keys(in.file, in.set.WALDir); len(keys) > 0 {
		got.addWarning(fmt.Sprintf("etcd's v2 store has keys (about %d, such as %q) that stay behind, because Holdfast has no v2 API; "+
			"if an application needs those keys, move the application and its keys to the v3 API on etcd, then repeat the %s", len(keys), keys[0], in.command))
	}
}

// addWarning appends a line to Warning, unless the line is empty.
func (got *Imported) addWarning(line string) {
	got.Warning = strings.Trim(got.Warning+"\n"+line, "\n")
}

// warnOfNewerEtcd covers etcd's files in the new member's own data directory. checkBacklog covers the imported file.
func (in *installation) warnOfNewerEtcd(got *Imported) {
	if f := folderOf(in.fs, in.set); shellPath(f.Database()) != shellPath(in.file) {
		got.addWarning(f.newerEtcd(got.Revision))
	}
}
