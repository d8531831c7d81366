package wal

import (
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// announceFormat changes the superblock to superVersionFormat before b writes the log's first configuration with a
// [raft.Format]. An older release then refuses the directory, even after a crash directly behind b.
//
// A superblock job in progress owns the file. In that case the change follows b, as soon as the job has finished.
func (l *Log) announceFormat(b *batch) error {
	if l.super.formatted || l.running.super || !b.hasFormat() {
		return nil
	}
	s := l.nextSuper()
	s.formatted = true
	if err := writeSuper(l.superFile, s); err != nil {
		return l.fail(fmt.Errorf("write superblock: %w", err))
	}
	l.superWritten(s)
	l.stats.SuperblockBytes += 2 * blockBytes
	return nil
}

// hasFormat reports whether b holds a configuration with a [raft.Format].
func (b *batch) hasFormat() bool {
	return b.config != nil && b.config.Config.Format != 0 || slices.ContainsFunc(b.entries, func(e raft.Entry) bool {
		if e.Type != raft.EntryConfig {
			return false
		}
		config, _ := raft.DecodeConfiguration(e.Data)
		return config.Format != 0
	})
}
