// Package user uses Holdfast's storage packages as another module does.
package user

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/vfs"
	"github.com/holdfast-db/holdfast/wal"
)

// list is a durable list of strings: a WAL, and a snapshot after every fourth item.
type list struct {
	log       *wal.Log
	snapshots *snapshot.Dir
	items     []string
}

func open(fs vfs.FS, dir string) (*list, error) {
	options := wal.Options{FS: fs, Dir: dir + "/wal", SegmentBytes: wal.SegmentBytesMin}
	if err := wal.Create(options, wal.Identity{}, raft.SnapshotMeta{}); err != nil && !errors.Is(err, wal.ErrExists) {
		return nil, err
	}
	log, recovered, err := wal.Open(options)
	if err != nil {
		return nil, err
	}
	l := &list{log: log}
	if l.snapshots, err = snapshot.OpenDir(snapshot.Options{FS: fs, Path: dir + "/snap"}); err != nil {
		return nil, err
	}
	if last := recovered.Snapshot.Last; last.Index > 0 {
		reader, err := l.snapshots.Open(last)
		if err != nil {
			return nil, err
		}
		defer reader.Close()
		if err := reader.Load(nil, func(_ string, record []byte) error {
			l.items = append(l.items, string(record))
			return nil
		}); err != nil {
			return nil, err
		}
	}
	entries, err := log.Read(recovered.Snapshot.Last.Index+1, recovered.Last, 1<<20)
	for _, e := range entries {
		l.items = append(l.items, string(e.Data))
	}
	return l, err
}

func (l *list) add(item string) error {
	entry := raft.Entry{Index: raft.Index(len(l.items) + 1), Term: 1, Type: raft.EntryCommand, Data: []byte(item)}
	if err := l.log.Append(&raft.Persist{HardState: raft.HardState{Term: 1}, Entries: []raft.Entry{entry}}); err != nil {
		return err
	}
	if l.items = append(l.items, item); len(l.items)%4 != 0 {
		return l.log.RunJobs()
	}
	meta, records := raft.SnapshotMeta{Last: entry.ID()}, source(l.items)
	writer := l.snapshots.Create(snapshot.Content{Meta: meta, Source: &records})
	for done, err := false, error(nil); !done; {
		if done, err = writer.Step(); err != nil {
			return err
		}
	}
	if err := l.log.Compact(meta, entry.Index+1); err != nil {
		return err
	}
	if err := l.log.RunJobs(); err != nil {
		return err
	}
	return l.snapshots.Retain(meta.Last, meta.Last)
}

type source []string

func (s *source) Next(buf []byte) (section string, record []byte, ok bool) {
	if len(*s) == 0 {
		return "", nil, false
	}
	record, *s = append(buf[:0], (*s)[0]...), (*s)[1:]
	return "items", record, true
}

var items = strings.Fields("a b c d e f g h i j")

// fill adds all items, and returns how many of them the WAL has acknowledged.
func fill(fs vfs.FS, dir string) (acknowledged int, err error) {
	l, err := open(fs, dir)
	if err != nil {
		return 0, err
	}
	for _, item := range items {
		if err := l.add(item); err != nil {
			return len(l.items), err
		}
	}
	return len(l.items), l.log.Close()
}

// verify requires the acknowledged items, and allows the one that was in flight.
func verify(fs vfs.FS, dir string, acknowledged int) error {
	l, err := open(fs, dir)
	if err != nil {
		return err
	}
	if n := len(l.items); n < acknowledged || n > acknowledged+1 || !slices.Equal(l.items, items[:n]) {
		return fmt.Errorf("recovered %q after %d acknowledged items", l.items, acknowledged)
	}
	return l.log.Close()
}

func TestOnDiskWithDefaults(t *testing.T) {
	dir := t.TempDir()
	n, err := fill(nil, dir)
	if err := errors.Join(err, verify(nil, dir, n)); err != nil || n != len(items) {
		t.Fatalf("%d items: %v", n, err)
	}
}

func TestPowerLossAtEveryOperation(t *testing.T) {
	for n := 0; ; n++ {
		fs := vfs.NewMem()
		fs.FailAfter(n)
		acknowledged, stopped := fill(fs, "data")
		fs.PowerLoss(uint64(n))
		if err := verify(fs, "data", acknowledged); err != nil {
			t.Fatalf("power loss after %d operations: %v", n, err)
		}
		if stopped == nil {
			t.Logf("%d crash points", n)
			break
		}
		if !errors.Is(stopped, vfs.ErrStopped) {
			t.Fatal(stopped)
		}
	}
}

// lyingFS is a file system of this module, whose files acknowledge syncs without doing them.
type lyingFS struct{ vfs.FS }

type lyingFile struct{ vfs.File }

func (fs lyingFS) Create(name string) (vfs.File, error) { return lie(fs.FS.Create(name)) }
func (fs lyingFS) Open(name string) (vfs.File, error)   { return lie(fs.FS.Open(name)) }
func (lyingFile) SyncData() error                       { return nil }

func lie(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return lyingFile{f}, nil
}

// TestOwnFS also shows that verify can fail: without syncs, the data survives a kill but not a power loss.
func TestOwnFS(t *testing.T) {
	fs := vfs.NewMem()
	n, err := fill(lyingFS{fs}, "data")
	fs.Kill()
	if err := errors.Join(err, verify(lyingFS{fs}, "data", n)); err != nil {
		t.Fatal(err)
	}
	fs.DropUnsynced()
	if verify(fs, "data", n) == nil {
		t.Error("data that was never synced survived a power loss")
	}
}
