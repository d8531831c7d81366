package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"path/filepath"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/wal"
)

// recover opens the WAL, loads the snapshot that the WAL continues, and creates the Raft
// node. Raft then delivers the committed entries after the snapshot through Output.Apply.
func (m *member) recover(dir string) (err error) {
	options := wal.Options{Dir: filepath.Join(dir, "wal"), SegmentBytes: 1 << 20}
	var recovered *wal.Recovered
	m.wal, recovered, err = wal.Open(options)
	if errors.Is(err, wal.ErrNew) {
		if err = m.bootstrap(options); err == nil {
			m.wal, recovered, err = wal.Open(options)
		}
	}
	if err != nil {
		return err
	}
	if recovered.Cluster != clusterID || recovered.Member != uint64(m.id) {
		return fmt.Errorf("%s belongs to member %d of cluster %x; check -id and -dir", dir, recovered.Member, recovered.Cluster)
	}
	m.incarnation, m.boot = recovered.Incarnation, recovered.Boot

	m.snapshots, err = snapshot.OpenDir(snapshot.Options{Path: filepath.Join(dir, "snap"), Cluster: clusterID})
	if err != nil {
		return err
	}
	m.applied = recovered.Snapshot
	if last := recovered.Snapshot.Last; last.Index > 0 { // index 0 is the initial state, which has no file
		if err := m.loadSnapshot(last); err != nil {
			return err
		}
	}
	log.Printf("recovered: snapshot at index %d, WAL up to index %d", m.lastSnapshot.Index, recovered.Last)
	config := raft.DefaultConfig(m.id, m.incarnation, m.boot)
	config.EntryBytesMax, config.ConfigurationBytesMax = transport.EntryBytesMax, wal.ConfigurationBytesMax
	m.node, err = raft.New(config, recovered.DiskState(m.applied))
	return err
}

// bootstrap creates the WAL of a new member. All founding members start with the same
// configuration. A joining member starts with none, and receives it from the leader.
func (m *member) bootstrap(options wal.Options) error {
	var config raft.Configuration
	if !m.join {
		for i, address := range m.addresses {
			config.Members = append(config.Members, raft.Member{ID: raft.NodeID(i + 1), Voter: true, Address: address})
		}
	}
	// A member that loses its directory returns with a new incarnation. Peers that know
	// the old incarnation then ignore its votes, which could contradict earlier ones.
	identity := wal.Identity{Cluster: clusterID, Member: uint64(m.id), Incarnation: raft.Incarnation(rand.Uint64() | 1)}
	return wal.Create(options, identity, raft.SnapshotMeta{Config: raft.ConfigAt{Config: config}})
}

// takeSnapshot saves the counter and truncates the log. A crash between any two steps is
// safe, because the snapshot that the WAL names is always on disk.
func (m *member) takeSnapshot() (err error) {
	// 1. Write the new snapshot. The last step makes it durable.
	meta := m.applied
	writer := m.snapshots.Create(snapshot.Content{Meta: meta, Source: &counterSource{value: m.counter}})
	for done := false; !done; {
		if done, err = writer.Step(); err != nil {
			return err
		}
	}
	// 2. Drop the entries that the snapshot covers. RunJobs makes that durable.
	if err := m.wal.Compact(meta, meta.Last.Index+1); err != nil {
		return err
	}
	if err := m.wal.RunJobs(); err != nil {
		return err
	}
	m.node.Compact(meta, meta.Last.Index+1)
	m.lastSnapshot = meta.Last
	// 3. Delete the older snapshots.
	return m.snapshots.Retain(meta.Last, meta.Last)
}

// counterSource is a snapshot.Source with one record.
type counterSource struct {
	value uint64
	done  bool
}

func (s *counterSource) Next(buf []byte) (section string, record []byte, ok bool) {
	if s.done {
		return "", nil, false
	}
	s.done = true
	return "counter", binary.BigEndian.AppendUint64(buf[:0], s.value), true
}

// loadSnapshot replaces the state machine with a snapshot.
func (m *member) loadSnapshot(last raft.EntryID) error {
	reader, err := m.snapshots.Open(last)
	if err != nil {
		return err
	}
	defer reader.Close()
	m.applied, m.lastSnapshot = reader.Meta(), last
	return reader.Load(nil, func(_ string, record []byte) error {
		_, err := binary.Decode(record, binary.BigEndian, &m.counter)
		return err
	})
}
