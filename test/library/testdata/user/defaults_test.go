package user

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/vfs"
	"github.com/holdfast-db/holdfast/wal"
)

func TestNilFSMeansOS(t *testing.T) {
	dir := t.TempDir()
	config := replica.DefaultConfig()
	config.Dir, config.Member, config.Cluster, config.SegmentBytes = dir, 1, 7, 64<<10
	config.Initial.Members = []raft.Member{{ID: 1, Voter: true}}
	config.Rand = rand.New(rand.NewPCG(1, 2))
	r, err := replica.Open(config)
	must(t, err)
	if _, err := wal.Lock(nil, dir); !errors.Is(err, vfs.ErrLocked) {
		t.Errorf("locking an open WAL: %v", err)
	}
	must(t, r.Close())
	if err := replica.Restore(config, nil); !errors.Is(err, replica.ErrHasData) {
		t.Errorf("restoring over a member: %v", err)
	}

	exists, err := wal.Exists(nil, dir)
	must(t, err)
	id, err := wal.Identify(nil, dir)
	must(t, err)
	files, err := wal.List(nil, dir)
	must(t, err)
	members, _ := wal.LastKnown(nil, dir)
	if !exists || id.Cluster != 7 || len(files) == 0 || len(members.Members) != 1 || wal.Boots(nil, dir) != 1 || len(wal.Remembered(nil, dir)) != 0 {
		t.Errorf("exists %t, identity %v, files %v, members %v", exists, id, files, members)
	}
	must(t, wal.Cat(nil, dir, func(wal.BatchRow) error { return nil }))
	_, err = wal.Verify(nil, dir)
	must(t, err)
	salvage, err := wal.OpenSalvage(nil, dir)
	must(t, err)
	must(t, salvage.Close())

	_, err = replica.Check(nil, dir, dir)
	must(t, err)
	_, err = replica.CheckSnapshots(nil, dir, 7)
	must(t, err)
	_, err = replica.Salvage(nil, dir, dir)
	must(t, err)
	if _, err := replica.SalvageSnapshot(nil, dir); err == nil {
		t.Error("salvaged a snapshot that doesn't exist")
	}
	must(t, replica.MarkCopied(nil, dir, 5))
	must(t, replica.Confirm(nil, dir, 4))
	if last, err := replica.Copied(nil, dir); err != nil || last != 5 {
		t.Errorf("copied up to %d: %v", last, err)
	}
}

func TestDirectoryIsRequired(t *testing.T) {
	if _, _, err := wal.Open(wal.Options{}); err == nil {
		t.Error("wal.Open accepted an empty Dir")
	}
	if _, err := snapshot.OpenDir(snapshot.Options{}); err == nil {
		t.Error("snapshot.OpenDir accepted an empty Path")
	}
}

// The headers of two new logs differ only in their salts.
func TestDefaultSaltsDiffer(t *testing.T) {
	header := func() []byte {
		options := wal.Options{Dir: t.TempDir(), SegmentBytes: wal.SegmentBytesMin}
		must(t, wal.Create(options, wal.Identity{}, raft.SnapshotMeta{}))
		log, _, err := wal.Open(options)
		must(t, err)
		must(t, log.Close())
		segment, err := os.ReadFile(filepath.Join(options.Dir, "0000000000000001.wal"))
		must(t, err)
		return segment[:64]
	}
	if bytes.Equal(header(), header()) {
		t.Error("two logs have the same salt")
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
