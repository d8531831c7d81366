package wal

import (
	"fmt"

	"github.com/holdfast-db/holdfast/raft"
)

// verifyPersist returns [ErrInvalid] if p contains data that recovery would later report as corrupt.
func verifyPersist(p *raft.Persist) error {
	if p.Reset != nil {
		if _, err := raft.DecodeConfiguration(raft.AppendConfiguration(nil, p.Reset.Config.Config)); err != nil {
			return fmt.Errorf("%w: the configuration in Persist.Reset: %w", ErrInvalid, err)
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
