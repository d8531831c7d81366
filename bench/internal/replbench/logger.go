package replbench

import (
	"cmp"
	"sync/atomic"

	"github.com/holdfast-db/holdfast/bench/internal/walbench"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// logger is the goroutine that owns a member's log.
type logger struct {
	log    *wal.Log
	writes chan write // one at a time
	load   chan raft.LoadRequest
	worker walbench.Worker
	syncs  atomic.Uint64
	// grown is set once half a segment has been written since the last compaction.
	grown atomic.Bool
	err   error // why it has ended, once it has
}

// write is a request, and the most entries that the policy allows in one sync.
type write struct {
	*raft.Persist
	entriesMax int
	compact    raft.SnapshotMeta // covers the entries to discard; zero for no compaction
}

func newLogger(log *wal.Log, members int) *logger {
	return &logger{log: log, writes: make(chan write, 1), load: make(chan raft.LoadRequest, members+1)}
}

// run writes and reads until the channel is closed or the disk fails.
func (l *logger) run(over <-chan struct{}, answer func(event)) {
	l.worker.Start()
	for l.err == nil {
		select {
		case <-over:
			l.err = l.worker.Stop(l.log)
			return
		case p := <-l.writes:
			for len(l.load) > 0 && l.err == nil { // an earlier request may need entries that p discards
				l.err = l.read(<-l.load, answer)
			}
			if l.err = cmp.Or(l.err, l.write(p)); l.err == nil {
				answer(event{persisted: p.Write})
			}
		case r := <-l.load:
			l.err = l.read(r, answer)
		}
	}
}

func (l *logger) read(r raft.LoadRequest, answer func(event)) error {
	entries, err := l.log.Read(r.From, r.To, r.BytesMax)
	if err == nil {
		answer(event{loaded: &raft.Loaded{Request: r, Entries: entries}})
	}
	return err
}

func (l *logger) write(w write) error {
	for _, part := range replica.SplitWrite(w.Persist, w.entriesMax) {
		if err := l.log.Append(part); err != nil {
			return err
		}
	}
	if w.compact.Last.Index > 0 {
		if err := l.log.Compact(w.compact, w.compact.Last.Index+1); err != nil {
			return err
		}
	}
	stats := l.log.Stats()
	l.syncs.Store(stats.Syncs)
	l.grown.Store(stats.BytesSinceSnapshot > segmentBytes/2)
	return l.worker.Exchange(l.log)
}
