package driver

import (
	"bytes"
	"context"
	"io"

	"github.com/holdfast-db/holdfast/member/feed"
	"github.com/holdfast-db/holdfast/member/state"
)

// baseSnapshot is the full copy of the state from which a continuous backup starts. It is encoded as the client reads
// it, and implements the [database] interface.
type baseSnapshot struct {
	export  *state.Exporter
	size    int64
	pending bytes.Buffer
	record  []byte
}

// openBase returns a reader for the base snapshot of a continuous backup. As for any backup, boundBackup limits the
// memory that a slow client can keep in use.
func (m *Member) openBase(ctx context.Context, export *state.Exporter) (io.ReadCloser, error) {
	select {
	case m.backups <- struct{}{}:
		defer func() { <-m.backups }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	b := &baseSnapshot{export: export, size: export.View().Bytes()}
	// The exporter pins a view of the whole state until it reaches its last section, the keys. The backup's memory
	// limit doesn't count that view, so release it now by encoding all earlier sections.
	export.Stream()
	for export.View() != nil && b.encodeRecord() {
	}
	return m.boundBackup(b, b.size), nil
}

func (b *baseSnapshot) encodeRecord() bool {
	section, record, ok := b.export.Next(b.record[:0])
	if ok {
		b.record = record
		b.pending.Write(feed.AppendRecord(b.pending.AvailableBuffer(), section, record))
	}
	return ok
}

func (b *baseSnapshot) Read(p []byte) (int, error) {
	for b.pending.Len() < len(p) && b.encodeRecord() {
	}
	return b.pending.Read(p)
}

// Size estimates the snapshot's size. It returns the size of the state, as counted for the storage quota.
func (b *baseSnapshot) Size() int64 { return b.size }

func (b *baseSnapshot) Retained() int64 { return b.export.Retained() }

func (b *baseSnapshot) Close() error {
	b.export.Close()
	return nil
}
