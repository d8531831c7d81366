package member

import (
	"bytes"
	"context"
	"io"

	"github.com/holdfast-db/holdfast/internal/feed"
	"github.com/holdfast-db/holdfast/server/state"
)

// baseSnapshot encodes an export of the state while a follower reads it. It implements database.
type baseSnapshot struct {
	export  *state.Exporter
	size    int64
	pending bytes.Buffer
	record  []byte
}

// openBase returns a reader for the base snapshot of a continuous backup, with the memory bound of any other backup.
func (m *Member) openBase(ctx context.Context, export *state.Exporter) (io.ReadCloser, error) {
	select {
	case m.backups <- struct{}{}:
		defer func() { <-m.backups }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	b := &baseSnapshot{export: export, size: export.View().Bytes()}
	// The export holds a view of the whole state, which Retained doesn't count, until it reaches the keys.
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

// Size returns an estimate: the size of the state as the quota counts it.
func (b *baseSnapshot) Size() int64 { return b.size }

func (b *baseSnapshot) Retained() int64 { return b.export.Retained() }

func (b *baseSnapshot) Close() error {
	b.export.Close()
	return nil
}
