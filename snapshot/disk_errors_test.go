package snapshot

import (
	"errors"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/disk/disktest"
)

// crowdedDir returns a disk with two snapshots, an abandoned temporary file, and half of the incoming snapshot.
func crowdedDir(t *testing.T, in Incoming, content []byte) *disk.Mem {
	fs := disk.NewMem()
	d := openDir(t, fs)
	mustWrite(t, d, testMeta(2, 1), sampleRows(0))
	mustWrite(t, d, testMeta(in.Last.Index+1, in.Last.Term), sampleRows(0))
	plant(t, fs, d.path(snapName(testMeta(3, 1).Last)+tempSuffix), []byte("abandoned"))
	plant(t, fs, d.path(partName(in.Last, in.Digest)), content[:len(content)/2])
	if err := fs.SyncDir(d.options.Path); err != nil {
		t.Fatal(err)
	}
	return fs
}

// Each operation reports every error of the disk, and its changes are durable when it succeeds.
func TestOperationsOnTheDisk(t *testing.T) {
	in, content := incoming(t, sampleRows(0))
	other, otherContent := incoming(t, sampleRows(1))
	newest := testMeta(in.Last.Index+1, in.Last.Term).Last
	receive := func(in Incoming, content []byte) func(*Dir) (any, error) {
		return func(d *Dir) (any, error) { return nil, transfer(rand.New(rand.NewPCG(1, 1)), d, in, content) }
	}
	for name, c := range map[string]struct {
		durable bool
		run     func(*Dir) (any, error)
	}{
		"list":    {false, func(d *Dir) (any, error) { return d.List() }},
		"load":    {false, func(d *Dir) (any, error) { return load(d, newest, nil) }},
		"send":    {false, sendNewest},
		"write":   {true, func(d *Dir) (any, error) { return write(d, testMeta(4, 1), sampleRows(0)) }},
		"retain":  {true, func(d *Dir) (any, error) { return nil, d.Retain(newest, newest) }},
		"resume":  {true, receive(in, content)},
		"receive": {true, receive(other, otherContent)},
		"resend":  {true, func(d *Dir) (any, error) { return resendAfterDamage(d, other, otherContent) }},
		"discard": {false, func(d *Dir) (any, error) {
			r, err := d.Receive(in)
			if err != nil {
				return nil, err
			}
			return r.Offset(), r.Discard()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			operation := func(fs disk.FS) (any, error) {
				d, err := OpenDir(Options{FS: fs, Path: "data/snap", Cluster: testCluster})
				if err != nil {
					return nil, err
				}
				return c.run(d)
			}
			fs := crowdedDir(t, in, content)
			disktest.FailEach(t, fs, operation)
			if _, err := operation(fs); err != nil {
				t.Fatal(err)
			}
			if c.durable {
				disktest.CheckDurable(t, fs, "data")
			}
		})
	}
}

// resendAfterDamage receives a chunk of garbage, and then continues as Receiver.Write prescribes after corruption.
func resendAfterDamage(d *Dir, in Incoming, content []byte) (any, error) {
	r, err := d.Receive(in)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	if err := r.Write(0, make([]byte, in.Size)); !errors.Is(err, ErrCorrupt) {
		return nil, err
	}
	if err := r.Write(r.Offset(), content[r.Offset():]); err != nil {
		return nil, err
	}
	return r.Finish()
}

func sendNewest(d *Dir) (any, error) {
	s, err := d.OpenNewestToSend()
	if err != nil {
		return nil, err
	}
	defer s.Close()
	content := make([]byte, s.Size())
	if _, err := s.ReadAt(content, 0); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return content, nil
}

// A large snapshot is synced while it is written, so that no sync delays the WAL for long. An error of such a sync
// must end the snapshot, because the last sync would succeed without the data.
func TestLargeSnapshotIsSyncedInParts(t *testing.T) {
	noise := make([]byte, syncBytes+3*BlockBytes)
	if _, err := rand.NewChaCha8([32]byte{}).Read(noise); err != nil {
		t.Fatal(err)
	}
	var list []row
	for at := 0; at < len(noise); at += 4096 {
		list = append(list, row{"kv", noise[at : at+4096]})
	}
	fs := disk.NewMem()
	var unsynced, unsyncedMax int64
	fs.OnOp(func(op disk.Op, _ error) {
		switch op.Kind {
		case disk.OpWrite:
			unsynced += op.Size
			unsyncedMax = max(unsyncedMax, unsynced)
		case disk.OpSync:
			unsynced = 0
		}
	})
	mustWrite(t, openDir(t, fs), testMeta(2, 1), list)
	if unsyncedMax > syncBytes+2*BlockBytes {
		t.Errorf("%d bytes were written without a sync", unsyncedMax)
	}
	fs.SetInjector(disk.FailOn(disk.OpSync, tempSuffix, 1, 1, disk.ErrIO))
	if _, err := write(openDir(t, fs), testMeta(3, 1), list); !errors.Is(err, disk.ErrIO) {
		t.Errorf("after the first sync has failed: %v", err)
	}
}
