package replica

import (
	"testing"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/vfs"
)

// A member whose newest snapshot was deleted keeps its older snapshot, and doesn't stop.
func TestRetireWithoutNewestSnapshot(t *testing.T) {
	fs := vfs.NewMem()
	dir, err := snapshot.OpenDir(snapshot.Options{FS: fs, Path: "snap"})
	if err != nil {
		t.Fatal(err)
	}
	older, err := fs.Create("snap/" + snapshot.FileName(raft.EntryID{Index: 10, Term: 1}))
	if err != nil {
		t.Fatal(err)
	}
	defer older.Close()
	newest := raft.EntryID{Index: 20, Term: 1}
	if err := (&Replica{dir: dir}).retire(newest, newest); err != nil {
		t.Error(err)
	}
	if kept, err := dir.List(); err != nil || len(kept) != 1 {
		t.Errorf("kept %v, %v; want the older snapshot", kept, err)
	}
}
