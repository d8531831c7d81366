package replica

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/holdfast-db/holdfast/member/internal/snapshotpolicy"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// Log is the actor that owns the WAL, and appends to and syncs it. Only one write is in flight at a
// time: the core issues the next write after the previous one has completed, or to replace a write that waits for space.
type Log struct {
	cfg Config
	wal *wal.Log
	// writing identifies the write in flight.
	writing raft.Write
	// waiting holds the unwritten WAL batches of the write in flight; a large write has several. Between events, it is
	// non-empty only while the disk is full.
	waiting []*raft.Persist
	low     bool // the WAL's reserved space is low, as last reported to the core
	// promising is the term and vote being written to the superblock while the disk is full.
	promising raft.HardState
	markTimer markTimer
	// marked is true if the WAL is known not to need a mark: an empty batch that proves that the preceding batch was
	// synced. Log.tick sets the flag, and the next event clears it.
	marked bool
	scrub  scrubber
	pacer  superblockPacer
	// newest is the snapshot that was loaded at the start, was installed, or for which the WAL was last compacted.
	newest     raft.SnapshotMeta
	reclaiming *reclamation
	abandoned  abandonedFiles
	// retire removes snapshots that the log no longer depends on.
	retire func(oldest, newest raft.EntryID) error
	ticks  int64
	// fenced is set if this disk must not be used again (see Core.fenceAndExit). The process exits with this error
	// once the superblock records the reason.
	fenced error
	// duplicate is set if another process runs as this member. This process exits with the error once the boot number
	// on disk is back at its value from before this start (see exitDuplicate).
	duplicate error
}

// Step handles one event.
func (l *Log) Step(ev Event, out *Output) {
	var err error
	l.marked = false
	switch ev := ev.(type) {
	case writeEvent:
		err = l.write(ev.Persist, ev.EntriesMax, out)
	case loadEvent:
		err = l.load(ev.Request, out)
	case compactEvent:
		err = l.compact(ev, out)
	case sparesEvent:
		l.wal.SetSparesMax(ev.Max)
	case reclaimEvent:
		err = l.reclaim(ev, out)
	case resumeGrowingEvent:
		l.wal.ResumeGrowing()
	case promiseEvent:
		l.promise(ev.Hard)
	case highWaterMarksEvent:
		l.saveHighWaterMarks(ev)
		out.Events = append(out.Events, marksTakenEvent{})
	case copiedEvent:
		l.exitDuplicate(ev, out)
	case retireEvent:
		l.scrub.newest = ev.Last
		err = l.retireOlder(ev.Last, ev.Last)
	case abandonedEvent:
		l.abandoned.list = append(l.abandoned.list, ev.Meta)
		err = l.setAbandonedAside(out)
	case CopiesEvent:
		err = l.copies(ev)
	case TickEvent:
		err = l.tick(int64(ev.passed()), out)
	case JobDoneEvent:
		ev.Job.Finish(ev.Err, out)
	default:
		panic(fmt.Sprintf("replica: unexpected event %T for the log actor", ev))
	}
	if err != nil {
		out.Fatal = err
	}
}

// Flush starts the WAL's background jobs that are due: writing the superblock, preparing the next
// segment and recycling old segments. The jobs use separate files and run concurrently with appends.
func (l *Log) Flush(out *Output) {
	if out.Fatal != nil {
		return
	}
	for job := l.wal.Job(); job != nil; job = l.wal.Job() {
		out.Jobs = append(out.Jobs, l.job(job))
	}
}

func (l *Log) job(j *wal.Job) Job {
	return Job{
		Name: j.Kind.String(), Owner: ToLog,
		Step: func() (bool, error) { return j.Step(), nil },
		Finish: func(_ error, out *Output) {
			if err := l.wal.Finish(j); err != nil {
				out.Fatal = err
				return
			}
			l.exitIfFenced(out)
			if l.duplicate != nil && l.wal.StartTakenBack() {
				out.Fatal = l.duplicate
			}
			l.promised(out)
			if len(l.waiting) > 0 && l.wal.Settled() && l.wal.Stats().Ready {
				out.Fatal = cmp.Or(out.Fatal, l.append(out))
			}
			if l.low {
				l.reportLow(out) // end the refusals as soon as a segment is ready
			}
			l.reportSpace(out)
		},
	}
}

// write makes p durable. If an earlier write still waits for space, p resets the log, and the rest of that write is dropped.
func (l *Log) write(p *raft.Persist, entriesMax int, out *Output) error {
	l.writing, l.waiting = p.Write, SplitWrite(p, entriesMax)
	began := l.micros()
	err := l.append(out)
	l.markTimer.restart()
	if p.MustSync {
		l.markTimer.synced(began, l.micros(), l.cfg.TickMicros)
	}
	if len(l.waiting) > 0 && err == nil {
		l.low = true
		out.Events = append(out.Events, stuckEvent{})
	}
	return err
}

// append writes the batches in l.waiting to the WAL, and sends the core a PersistedEvent once all are durable. A full
// disk is not fatal (docs/reference/disk-faults.md): the remaining batches stay in l.waiting, and are retried every second
// and when a segment is ready. Meanwhile the member acknowledges no entries, but can still vote (full_disk_vote.go).
func (l *Log) append(out *Output) error {
	for len(l.waiting) > 0 {
		if err := l.wal.Append(l.waiting[0]); err != nil {
			return unlessFull(err)
		}
		if reset := l.waiting[0].Reset; reset != nil {
			l.newest = *reset
		}
		l.waiting = l.waiting[1:]
	}
	stats := l.wal.Stats()
	l.low = l.low || stats.Low
	out.Events = append(out.Events, PersistedEvent{Write: l.writing, Stats: stats, use: l.use()})
	return nil
}

// unlessFull returns err, or nil if err only means that the disk has no space for another segment.
func unlessFull(err error) error {
	if errors.Is(err, wal.ErrNoSpace) && !errors.Is(err, wal.ErrFailed) {
		return nil
	}
	return err
}

// writeBytesMax bounds the payload of one WAL batch. Raft accumulates any amount of entries during a
// sync, but the WAL format limits the size of a batch.
const writeBytesMax = 64 << 20

// SplitWrite splits a write into as few WAL batches as the size limit allows. Unless entriesMax is 0,
// each batch has at most that many entries.
func SplitWrite(p *raft.Persist, entriesMax int) []*raft.Persist {
	var parts []*raft.Persist
	for from := 0; from < len(p.Entries); {
		to, bytes := from+1, len(p.Entries[from].Data)
		for to < len(p.Entries) && to-from != entriesMax {
			if bytes += len(p.Entries[to].Data); bytes > writeBytesMax {
				break
			}
			to++
		}
		parts = append(parts, partOf(p, from, to))
		from = to
	}
	if len(parts) < 2 {
		return []*raft.Persist{p}
	}
	return parts
}

// partOf returns the part of p that contains Entries[from:to]. Only the first part carries p's
// truncation or reset.
func partOf(p *raft.Persist, from, to int) *raft.Persist {
	part := *p
	part.Entries, part.Configs = p.Entries[from:to:to], nil
	first, last := part.Entries[0].Index, part.Entries[to-from-1].Index
	for _, c := range p.Configs {
		if first <= c.At.Index && c.At.Index <= last {
			part.Configs = append(part.Configs, c)
		}
	}
	if from > 0 {
		part.Reset, part.Truncate = nil, 0
	}
	part.HardState.Commit = min(part.HardState.Commit, last)
	return &part
}

// load reads entries from the WAL for Raft, and sends them to the core. Corruption in entries for a follower is
// reported to the core, which sends the follower a snapshot instead if one can cover them (see Core.loaded). If
// entries for the local state machine are corrupt, the error is fatal, and recovery at the next start determines what
// is intact.
func (l *Log) load(r raft.LoadRequest, out *Output) error {
	entries, err := l.wal.Read(r.From, r.To, r.BytesMax)
	damage := (*wal.CorruptError)(nil)
	if r.Member != 0 && errors.As(err, &damage) {
		l.damaged(damage, out)
	} else if err != nil && !errors.Is(err, wal.ErrCompacted) {
		return err
	}
	loaded := raft.Loaded{Request: r, Entries: entries, Compacted: err != nil}
	out.Events = append(out.Events, LoadedEvent{Loaded: loaded, damage: damage})
	return nil
}

func (l *Log) compact(ev compactEvent, out *Output) error {
	first := snapshotpolicy.Compaction(ev).FirstKept(l.wal)
	// A member that has joined doesn't know the initial configuration, so its snapshot from before the first
	// configuration entry lists no members. A founding member's WAL refuses that snapshot, and keeps the few entries.
	memberless := len(ev.Oldest.Config.Config.Members) == 0
	if err := l.wal.Compact(ev.Oldest, first); err != nil && !(memberless && errors.Is(err, wal.ErrInvalid)) {
		return err
	}
	l.wal.CountFrom(ev.Meta.Last.Index)
	l.scrub.newest = ev.Meta.Last
	l.newest = ev.Meta
	if err := l.retireOlder(ev.Oldest.Last, ev.Meta.Last); err != nil {
		return err
	}
	retained := measureRetained(l.wal, ev.Oldest.Last.Index, ev.Meta.Last.Index)
	done := snapshotpolicy.Compacted{Meta: ev.Meta, First: first, Retained: retained, Use: l.use(), Single: ev.Oldest.Last == ev.Meta.Last}
	out.Events = append(out.Events, compactedEvent{Compacted: done, Stats: l.wal.Stats()})
	return nil
}

func (l *Log) use() snapshotpolicy.WALUse {
	return snapshotpolicy.WALUse{All: l.wal.SegmentsFrom(0), Recent: l.wal.SegmentsFrom(l.newest.Last.Index + 1)}
}

// measureRetained measures the entries that snapshots cover, given the last indexes of the older and the newest snapshot.
func measureRetained(log *wal.Log, older, newest raft.Index) snapshotpolicy.Retained {
	uncovered := log.BytesAfter(newest)
	return snapshotpolicy.Retained{Total: log.BytesAfter(0) - uncovered, AfterOlder: log.BytesAfter(older) - uncovered}
}

// tick runs the log actor's periodic work. When the markTimer expires, it appends a mark to the WAL: a
// batch without entries, which proves to recovery that the preceding batch was durable (docs/reference/log-format.md, "Marks").
// Once per second it may also update the superblock.
func (l *Log) tick(passed int64, out *Output) error {
	second := int64(l.cfg.ticksPerSecond())
	l.ticks += passed
	if l.ticks/second != (l.ticks-passed)/second {
		if err := l.everySecond(out); err != nil {
			return err
		}
	}
	l.scrubNext(out)
	l.verifyNext(out)
	if !l.markTimer.due(l.micros, l.cfg.TickMicros) || len(l.waiting) > 0 {
		return nil
	}
	err := l.wal.Idle()
	l.marked = err == nil
	return unlessFull(err)
}

// everySecond retries a write that failed for lack of space. It also reports to the core when the WAL's
// reserved space becomes low or recovers, which the core would otherwise learn only from a write.
func (l *Log) everySecond(out *Output) error {
	if err := l.setAbandonedAside(out); err != nil {
		return err
	}
	l.reportLow(out)
	l.reportSpace(out)
	if l.pacer.allows(l.wal.Stats()) {
		l.wal.Checkpoint()
	}
	if len(l.waiting) == 0 {
		return nil
	}
	return l.append(out)
}

// reportLow tells the core if the WAL's reserved space has become low, or has recovered.
func (l *Log) reportLow(out *Output) {
	if low := l.wal.Stats().Low || len(l.waiting) > 0; low != l.low {
		l.low = low
		out.Events = append(out.Events, diskLowEvent{Low: low})
	}
}
