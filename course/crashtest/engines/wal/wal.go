// Package wal adapts Holdfast's write-ahead log to package crashtest. Each commit is one entry, and the keys are in memory.
// When the log has grown enough, an entry has all keys, and the log is compacted up to that entry.
package wal

import (
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"github.com/holdfast-db/holdfast/course/crashtest"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

const segmentBytes = 128 << 10

// The first byte of an entry.
const (
	someKeys = iota
	allKeys
)

type engine struct {
	log  *wal.Log
	last raft.Index
	keys map[string][]byte
	// The size of the newest entry with all keys, and the space of the entries after that entry.
	baseBytes, laterBytes int
	failed                error
}

// Open creates or recovers the log, and applies its entries.
func Open(disk crashtest.Disk) (crashtest.Engine, error) {
	salt := disk.Random()
	options := wal.Options{FS: disk, Dir: "wal", SegmentBytes: segmentBytes, Salt: func() uint64 { salt++; return salt }}
	if err := wal.Create(options, wal.Identity{}, raft.SnapshotMeta{}); err != nil && !errors.Is(err, wal.ErrExists) {
		return nil, err
	}
	log, recovered, err := wal.Open(options)
	if err != nil {
		return nil, err
	}
	e := &engine{log: log, last: recovered.First - 1, keys: map[string][]byte{}}
	for e.last < recovered.Last {
		entries, err := log.Read(e.last+1, recovered.Last, 4<<20)
		if err != nil {
			return nil, errors.Join(err, log.Close())
		}
		for _, entry := range entries {
			e.apply(entry.Data)
		}
	}
	return e, nil
}

func encode(data []byte, c crashtest.Change) []byte {
	size := uint64(len(c.Value)) + 1
	if c.Delete {
		size, c.Value = 0, nil
	}
	data = binary.AppendUvarint(data, uint64(len(c.Key)))
	data = binary.AppendUvarint(data, size)
	return append(append(data, c.Key...), c.Value...)
}

func (e *engine) apply(data []byte) {
	e.last++
	e.laterBytes += max(len(data), 4096)
	if data[0] == allKeys {
		clear(e.keys)
		e.baseBytes, e.laterBytes = len(data), 0
	}
	data = data[1:]
	number := func() uint64 {
		n, size := binary.Uvarint(data)
		data = data[size:]
		return n
	}
	for len(data) > 0 {
		keySize, size := number(), number()
		key, end := string(data[:keySize]), keySize+max(size, 1)-1
		e.keys[key] = data[keySize:end]
		if size == 0 {
			delete(e.keys, key)
		}
		data = data[end:]
	}
}

func (e *engine) Commit(changes []crashtest.Change) error {
	if e.failed == nil {
		e.failed = e.commit(changes)
	}
	return e.failed
}

func (e *engine) commit(changes []crashtest.Change) error {
	data, compacts := []byte{someKeys}, e.laterBytes > 2*segmentBytes+e.baseBytes
	if compacts {
		data[0] = allKeys
		for _, key := range slices.Sorted(maps.Keys(e.keys)) {
			data = encode(data, crashtest.Change{Key: key, Value: e.keys[key]})
		}
	}
	for _, c := range changes {
		data = encode(data, c)
	}
	entry := raft.Entry{Index: e.last + 1, Term: 1, Type: raft.EntryCommand, Data: data}
	if err := e.log.Append(&raft.Persist{HardState: raft.HardState{Term: 1, Commit: e.last}, Entries: []raft.Entry{entry}}); err != nil {
		return err
	}
	e.apply(data)
	if compacts {
		// The entry is now the only copy of the keys, so a mark must prove that the entry was synced.
		if err := e.log.Idle(); err != nil {
			return err
		}
		if err := e.log.Compact(raft.SnapshotMeta{Last: raft.EntryID{Index: e.last - 1, Term: 1}}, e.last); err != nil {
			return err
		}
	}
	return e.log.RunJobs()
}

// Revision is the index of the last entry.
func (e *engine) Revision() (uint64, error) { return uint64(e.last), nil }

func (e *engine) Get(key string) ([]byte, bool, error) {
	value, found := e.keys[key]
	return value, found, nil
}

func (e *engine) Close() error { return e.log.Close() }
