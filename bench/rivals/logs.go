package main

import (
	"errors"
	"os"
	"path/filepath"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	pebblewal "github.com/cockroachdb/pebble/v2/wal"
	"github.com/hashicorp/raft"
	raftwal "github.com/hashicorp/raft-wal"
	tidwall "github.com/tidwall/wal"
	etcdwal "go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/bench/internal/walbench"
)

var logs = []walbench.Other{
	{Name: "etcd", Open: openEtcd}, {Name: "raft-wal", Open: openRaftWAL}, {Name: "tidwall", Open: openTidwall}, {Name: "pebble", Open: openPebble},
}

// etcdLog is the log of etcd's server.
type etcdLog struct {
	*etcdwal.WAL
	index uint64
}

func openEtcd(dir string) (walbench.Appender, error) {
	w, err := etcdwal.Create(zap.NewNop(), dir, nil)
	return &etcdLog{WAL: w}, err
}

func (l *etcdLog) Append(records [][]byte) error {
	entries := make([]*raftpb.Entry, len(records))
	for i, r := range records {
		l.index++
		entries[i] = &raftpb.Entry{Term: ptr(uint64(1)), Index: ptr(l.index), Data: r}
	}
	return l.Save(&raftpb.HardState{Term: ptr(uint64(1)), Commit: ptr(uint64(0))}, entries)
}

func ptr[T any](v T) *T { return &v }

// raftWALLog adapts hashicorp/raft-wal, the log of Consul and Vault.
type raftWALLog struct {
	*raftwal.WAL
	index uint64
}

func openRaftWAL(dir string) (walbench.Appender, error) {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	w, err := raftwal.Open(dir)
	return &raftWALLog{WAL: w}, err
}

func (l *raftWALLog) Append(records [][]byte) error {
	entries := make([]*raft.Log, len(records))
	for i, r := range records {
		l.index++
		entries[i] = &raft.Log{Index: l.index, Term: 1, Data: r}
	}
	return l.StoreLogs(entries)
}

type tidwallLog struct {
	*tidwall.Log
	index uint64
	batch tidwall.Batch
}

func openTidwall(dir string) (walbench.Appender, error) {
	l, err := tidwall.Open(dir, nil)
	return &tidwallLog{Log: l}, err
}

func (l *tidwallLog) Append(records [][]byte) error {
	for _, r := range records {
		l.index++
		l.batch.Write(l.index, r)
	}
	return l.WriteBatch(&l.batch) // which clears it
}

// pebbleLog is the log of CockroachDB's storage engine. It goes on in a new file when one is full, as a memtable would
// make it, and recycles the old one.
type pebbleLog struct {
	manager pebblewal.Manager
	writer  pebblewal.Writer
	number  pebblewal.NumWAL
}

const pebbleFileBytes = 64 << 20 // CockroachDB's memtables

func openPebble(dir string) (walbench.Appender, error) {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	m, err := pebblewal.Init(pebblewal.Options{
		Primary: pebblewal.Dir{FS: vfs.Default, Dirname: filepath.Clean(dir)}, MaxNumRecyclableLogs: 2, Logger: pebble.DefaultLogger,
		PreallocateSize: func() int { return pebbleFileBytes }, EventListener: quiet{}, WriteWALSyncOffsets: func() bool { return true },
	}, nil)
	if err != nil {
		return nil, err
	}
	l := &pebbleLog{manager: m}
	return l, l.next()
}

type quiet struct{}

func (quiet) LogCreated(pebblewal.CreateInfo) {}

func (l *pebbleLog) next() (err error) {
	if l.writer != nil {
		if _, err := l.writer.Close(); err != nil {
			return err
		}
	}
	l.number++
	if l.writer, err = l.manager.Create(l.number, 0); err != nil {
		return err
	}
	old, err := l.manager.Obsolete(l.number, false)
	for _, file := range old {
		err = errors.Join(err, file.FS.Remove(file.Path))
	}
	return err
}

func (l *pebbleLog) Append(records [][]byte) error {
	var done sync.WaitGroup
	var failed error
	done.Add(1)
	var size int64
	for i, r := range records {
		var o pebblewal.SyncOptions
		if i == len(records)-1 {
			o = pebblewal.SyncOptions{Done: &done, Err: &failed}
		}
		var err error
		if size, err = l.writer.WriteRecord(r, o, nil); err != nil {
			return err
		}
	}
	done.Wait()
	if failed != nil || size < pebbleFileBytes {
		return failed
	}
	return l.next()
}

func (l *pebbleLog) Close() error {
	_, err := l.writer.Close()
	return errors.Join(err, l.manager.Close())
}
