package identity

import (
	"path"
	"slices"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/server/settings"
	"github.com/holdfast-db/holdfast/snapshot"
)

// newestFile names the newest snapshot, beside the snapshots. A lost one leaves no other
// trace: a member keeps the older one, too, and starts from there without a loss.
const newestFile = "newest.json"

// NoteNewest remembers the newest snapshot by its file's name; "": there is none.
func NoteNewest(fs disk.FS, set *settings.Settings, name string) error {
	return recovery.SaveNote(fs, path.Join(set.MemberDir, replica.SnapshotDir, newestFile), name)
}

// NotedNewest returns the snapshot that was the newest at the last start, and whether it is
// lost. A note that can't be read is none.
func NotedNewest(fs disk.FS, set *settings.Settings) (name string, lost bool) {
	dir := path.Join(set.MemberDir, replica.SnapshotDir)
	if found, err := recovery.LoadNote(fs, path.Join(dir, newestFile), &name); err != nil || !found {
		return "", false
	}
	names, err := fs.List(dir)
	there := func(other string) bool { return snapshot.IsName(other) && other >= name } // names are in the order of entries
	return name, err == nil && name != "" && !slices.ContainsFunc(names, there)
}
