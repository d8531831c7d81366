package wal

import (
	"fmt"
	"math"

	"github.com/holdfast-db/holdfast/raft"
)

// verifyPersist returns [ErrInvalid] if p contains data that recovery would later report as corrupt.
func verifyPersist(p *raft.Persist) error {
	if p.Reset != nil {
		if err := verifySnapshot(*p.Reset); err != nil {
			return err
		}
	}
	for _, e := range p.Entries {
		if e.CRC != 0 && e.CRC != raft.EntryCRC(e) {
			return fmt.Errorf("%w: entry %d has CRC %08x, but its content has CRC %08x; set Entry.CRC with raft.EntryCRC, or leave it at 0",
				ErrInvalid, e.Index, e.CRC, raft.EntryCRC(e))
		}
		if e.Type != raft.EntryConfig {
			continue
		}
		if _, err := raft.DecodeConfiguration(e.Data); err != nil {
			return fmt.Errorf("%w: entry %d has type EntryConfig, but its data is not a configuration (%w); encode the data with raft.AppendConfiguration",
				ErrInvalid, e.Index, err)
		}
	}
	return nil
}

// verifyBatch returns [ErrInvalid] if b contradicts a commit index, snapshot or vote that the log has recorded.
// Recovery can't tell such a contradiction from lost data.
func (l *Log) verifyBatch(b *batch) error {
	last, snapshot, held := b.last(), l.state.snapshot.Last, mergeHard(l.written, l.promised)
	switch {
	case last.Index == math.MaxUint64 || last.Index < b.prev.Index:
		return errIndexOverflow
	case last.Index < held.Commit:
		return fmt.Errorf("%w: the log would end at entry %d, but entries up to %d are committed; truncate or reset only after the commit index",
			ErrInvalid, last.Index, held.Commit)
	case b.prev.Index < snapshot.Index:
		return fmt.Errorf("%w: the write would discard entry %v, where the log's snapshot ends; truncate or reset only after that entry", ErrInvalid, snapshot)
	case b.hard.Term == held.Term && held.Vote != 0 && b.hard.Vote != 0 && b.hard.Vote != held.Vote:
		return fmt.Errorf("%w: the vote in term %d would change from member %v to member %v; vote again only in a later term",
			ErrInvalid, held.Term, held.Vote, b.hard.Vote)
	}
	return nil
}

var errIndexOverflow = fmt.Errorf("%w: the log's next index would overflow; use lower indexes", ErrInvalid)

// useConfigurationAt is the advice for a snapshot with the wrong configuration.
const useConfigurationAt = "set SnapshotMeta.Config to raft.Node.ConfigurationAt of the snapshot's last index"

// verifySnapshot returns [ErrInvalid] unless a log can start after meta. It is more lenient than
// [raft.SnapshotMeta.Check], because a program without Raft needs no terms.
func verifySnapshot(meta raft.SnapshotMeta) error {
	if at := meta.Config.At; at.Index > meta.Last.Index {
		return fmt.Errorf("%w: the snapshot ends at entry %v, but its configuration is from the later entry %v; %s", ErrInvalid, meta.Last, at, useConfigurationAt)
	}
	return verifyStorable(meta)
}

// verifyStorable returns [ErrInvalid] unless a superblock with meta can be written and read again.
func verifyStorable(meta raft.SnapshotMeta) error {
	if meta.Last.Index == math.MaxUint64 {
		return errIndexOverflow
	}
	if err := meta.Config.Config.Check(); err != nil {
		return fmt.Errorf("%w: %w; pass a configuration that raft.Configuration.Check accepts", ErrInvalid, err)
	}
	if n := len(raft.AppendConfiguration(nil, meta.Config.Config)); n > ConfigurationBytesMax {
		return fmt.Errorf("%w: the configuration is too large for the superblock (%d bytes, at most %d fit); use fewer members, shorter peer URLs or a shorter context",
			ErrInvalid, n, ConfigurationBytesMax)
	}
	return nil
}

// verifyMembersKept returns [ErrInvalid] if meta's configuration is empty or outdated, and lacks a member that the log
// records at meta.Last. After a compaction, the snapshot is the only record of the members.
func (l *Log) verifyMembersKept(meta raft.SnapshotMeta) error {
	given, recorded := meta.Config, l.state.snapshot.Config
	for _, c := range l.state.configs {
		if c.At.Index <= meta.Last.Index {
			recorded = c
		}
	}
	if len(given.Config.Members) > 0 && given.At.Index >= max(recorded.At.Index, 1) {
		return nil
	}
	for _, m := range recorded.Config.Members {
		if _, ok := given.Config.Find(m.ID); !ok {
			return fmt.Errorf("%w: the log records member %v at entry %d, but the snapshot's configuration lacks that member; %s",
				ErrInvalid, m.ID, meta.Last.Index, useConfigurationAt)
		}
	}
	return nil
}
