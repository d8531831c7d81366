package wal

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// JobKind identifies a type of background work.
type JobKind uint8

const (
	// JobSuper writes the superblock.
	JobSuper JobKind = iota + 1
	// JobPrepare preallocates the next segment.
	JobPrepare
	// JobRecycle renames obsolete segment files so that they can be reused, or removes them.
	JobRecycle
)

// String returns the kind's name.
func (k JobKind) String() string {
	switch k {
	case JobSuper:
		return "super"
	case JobPrepare:
		return "prepare"
	case JobRecycle:
		return "recycle"
	}
	return fmt.Sprintf("job(%d)", uint8(k))
}

// Job is a unit of background work, divided into steps of bounded size. A job shares no mutable state with
// the Log, so its steps may run on another goroutine or as simulator events. When [Job.Step] returns true,
// the Log's owner must pass the job to [Log.Finish].
type Job struct {
	Kind JobKind

	step func() (done bool, err error)
	err  error

	super    superblock
	prepared *preparation
	recycler *recycler
}

// Step performs the job's next step. It returns true once the job has completed or failed.
func (j *Job) Step() (done bool) {
	done, err := j.step()
	j.err = err
	return done || err != nil
}

// Job returns the next pending background job, or nil if there is none. At most one job of each kind is in
// progress at a time. Call Job repeatedly to get jobs of different kinds.
func (l *Log) Job() *Job {
	switch {
	case l.usable() != nil:
		return nil
	case l.due.super && !l.running.super:
		return l.superJob()
	case l.wantsPrepare() && !l.running.prepare && !l.running.recycle:
		return l.prepareJob()
	case l.wantsRecycle() && !l.running.recycle:
		return l.recycleJob()
	}
	return nil
}

// RunJobs runs all pending background work on the calling goroutine: it prepares and recycles segments,
// and writes the superblock. Callers that have a worker goroutine use Job and Finish instead.
func (l *Log) RunJobs() error {
	for j := l.Job(); j != nil; j = l.Job() {
		for !j.Step() {
		}
		if err := l.Finish(j); err != nil {
			return err
		}
	}
	return l.usable()
}

// Checkpoint schedules a superblock write if the log's synced position has advanced since the last such write.
// If preallocation failed on a full disk, Checkpoint also allows another attempt. Call it every second.
func (l *Log) Checkpoint() {
	l.retryPrepare = true
	if l.durable.At != l.super.durable.At {
		l.due.super = true
	}
}

// SetSparesMax changes Options.SparesMax to n, which must be positive. A background job then removes any
// surplus spares (unused segment files kept for reuse).
func (l *Log) SetSparesMax(n int) { l.o.SparesMax = n }

// SetPeers records the highest term and log index known to be durable on each other member (see
// [HighWaterMark]), and schedules a superblock write that stores them. They are used to detect a peer that
// restarts with less data.
func (l *Log) SetPeers(peers []HighWaterMark) {
	l.peers = append(l.peers[:0:0], peers...)
	l.due.super = true
}

// Promise schedules a write of the term and vote in h to the superblock, the log's fixed-size metadata
// file. Use Promise when Append returns [ErrNoSpace]: the superblock is overwritten in place, so it
// needs no free space. Once [Log.Promised] returns true, the term and vote are durable without an
// Append.
func (l *Log) Promise(h raft.HardState) {
	l.promised = mergeHard(l.promised, raft.HardState{Term: h.Term, Vote: h.Vote})
	l.due.super = true
}

// Promised reports whether the superblock on disk contains the term and vote in h, or newer ones.
func (l *Log) Promised(h raft.HardState) bool {
	h.Commit = 0
	held := l.super.durable.Hard
	held.Commit = 0
	return mergeHard(held, h) == held
}

// Remembers reports whether the last durable superblock has a [HighWaterMark] for the given member. A mark that was
// left out of the encoding for lack of space also counts (see [ConfigurationFits]).
func (l *Log) Remembers(id raft.NodeID) bool {
	return slices.ContainsFunc(l.super.peers, func(p HighWaterMark) bool { return p.ID == id })
}

// UndoBoot schedules a superblock write that undoes Open's increment of the boot number, which counts the
// member's starts. Call it only if no other member has seen the new boot number.
func (l *Log) UndoBoot() { l.undoBoot, l.due.super = true, true }

// StartTakenBack reports whether the write that [Log.UndoBoot] scheduled has completed.
func (l *Log) StartTakenBack() bool { return l.super.boot < l.boot }

func (l *Log) superJob() *Job {
	l.due.super, l.running.super = false, true
	if l.superBuf == nil {
		l.superBuf = make([]byte, blockBytes)
	}
	w := &superWriter{file: l.superFile, super: l.nextSuper(), block: l.superBuf}
	return &Job{Kind: JobSuper, step: w.step, super: w.super}
}

// nextSuper returns the next version of the superblock, which reflects the log's current state.
func (l *Log) nextSuper() superblock {
	s := l.super
	s.version++
	s.durable = l.durable
	s.durable.Hard = mergeHard(l.durable.Hard, l.promised)
	s.snapshot = l.state.snapshot
	s.active = l.activeConfig()
	s.formatted = s.format() == superVersionFormat
	if l.undoBoot {
		s.boot = l.boot - 1
	}
	if l.peers != nil {
		s.peers = l.peers
	}
	return s
}

// superWritten is called once the superblock s is durable. The segments before s.start are then no longer
// needed, and are queued for recycling. If compaction has advanced the log's start during the write, or
// the newest configuration has changed, superWritten schedules another write.
func (l *Log) superWritten(s superblock) {
	start := l.super.start
	l.super = s
	l.state.hard = mergeHard(l.state.hard, s.durable.Hard)
	l.super.start = max(start, s.start)
	l.due.super = l.due.super || l.super.start != s.start || s.active.At != l.activeConfig().At
	for len(l.segments) > 1 && l.segments[0].seq < s.start {
		l.retire(0, 1)
	}
}

// retire closes l.segments[i:j], removes them from the log, and queues them for recycling.
func (l *Log) retire(i, j int) {
	for _, s := range l.segments[i:j] {
		s.file.Close()
		l.retired = append(l.retired, s.seq)
	}
	l.segments = append(l.segments[:i], l.segments[j:]...)
}

func (l *Log) wantsPrepare() bool { return l.due.prepare && (!l.full || l.retryPrepare) }

func (l *Log) wantsRecycle() bool { return len(l.retired) > 0 || len(l.spares) > l.sparesMax() }

// largeBatchBytes is the mean batch size above which a new segment is not filled with zeros. Zero-filling saves
// a fixed time per sync, but writes every byte twice. With large batches, a segment has too few syncs to repay
// that cost.
const largeBatchBytes = 256 << 10

func (l *Log) prepareJob() *Job {
	l.due.prepare, l.running.prepare, l.retryPrepare = false, true, false
	p := l.preparation(l.o.SegmentBytes)
	bytes, batches := l.stats.Bytes-l.atPrepare.bytes, l.stats.Batches-l.atPrepare.batches
	p.zero = bytes <= batches*largeBatchBytes
	l.atPrepare.bytes, l.atPrepare.batches = l.stats.Bytes, l.stats.Batches
	return &Job{Kind: JobPrepare, step: p.step, prepared: p}
}

func (l *Log) preparation(size int64) *preparation {
	l.seqMax++
	return &preparation{dir: &l.dir, seq: l.seqMax, salt: l.o.Salt(), size: size, spare: l.takeSpare(), onlySpare: l.stopped}
}

func (l *Log) takeSpare() string {
	if len(l.spares) == 0 {
		return ""
	}
	name := l.spares[0]
	l.spares = l.spares[1:]
	return name
}

// startReserveBytes is the most free space in the segment that Open or a reset creates on a full disk. That space suffices for
// deletions and a compaction, and the rest of the disk is left for the snapshot that must follow.
const startReserveBytes = 1 << 20

// takeSegment returns a new segment of at least the given number of blocks. It uses the preallocated segment
// if that is large enough, and otherwise creates a segment synchronously. If mayShrink is set, it retries with smaller
// sizes on a full disk. Open needs that so that the member can still start and vote, and a reset so that it can release
// the older segments.
func (l *Log) takeSegment(blocks uint32, mayShrink bool) (segment, error) {
	if r := l.ready; r != nil && r.blocks >= blocks {
		l.ready = nil
		return *r, nil
	}
	least := int64(blocks) * blockBytes
	size := max(l.o.SegmentBytes, least)
	for {
		l.stats.MadeInline++
		p := l.preparation(size)
		s, err := p.run()
		l.stats.PreallocationBytes += p.written
		// A copy-on-write file system reserves space only for a block's first write, which a full disk can't spend on zeros.
		if p.spare == "" && size >= l.o.SegmentBytes {
			s.unwritten = 1
		}
		if !mayShrink || !errors.Is(err, ErrNoSpace) || size/2 < max(least, SegmentBytesMin) {
			return s, err
		}
		size = min(size/2, least+startReserveBytes) / blockBytes * blockBytes
	}
}

// retireStaleReady queues the preallocated next segment for recycling if its number is lower than the
// current segment's. That happens after a segment was created synchronously. The preallocated segment is
// then unusable, because segment numbers must increase along the log.
func (l *Log) retireStaleReady() {
	if r := l.ready; r != nil && r.seq < l.current().seq {
		r.file.Close()
		l.retired, l.ready = append(l.retired, r.seq), nil
	}
}

// recycler disposes of segment files that the log no longer needs. It renames up to `keep` retired segments to
// spares (files kept for reuse), and removes the rest. It also removes the existing spares in `surplus`.
type recycler struct {
	dir     *segmentDir
	retired []uint64
	surplus []string
	keep    int
	spares  []string
}

func (l *Log) recycleJob() *Job {
	l.running.recycle = true
	r := &recycler{dir: &l.dir, retired: l.retired, keep: max(0, l.sparesMax()-len(l.spares))}
	if n := len(l.spares) - l.sparesMax(); n > 0 {
		r.surplus, l.spares = l.spares[:n:n], l.spares[n:]
	}
	l.retired = nil
	return &Job{Kind: JobRecycle, step: r.step, recycler: r}
}

func (r *recycler) step() (done bool, err error) {
	if n := len(r.surplus); n > 0 {
		name := r.surplus[n-1]
		r.surplus = r.surplus[:n-1]
		return false, r.dir.fs.Remove(path.Join(r.dir.path, name))
	}
	if len(r.retired) == 0 {
		return true, r.dir.fs.SyncDir(r.dir.path)
	}
	seq := r.retired[0]
	r.retired = r.retired[1:]
	old := path.Join(r.dir.path, segmentName(seq))
	if len(r.spares) >= r.keep {
		return false, r.dir.fs.Remove(old)
	}
	if err := r.dir.fs.Rename(old, path.Join(r.dir.path, spareName(seq))); err != nil {
		return false, err
	}
	r.spares = append(r.spares, spareName(seq))
	return false, nil
}

// Finish applies the result of a completed job. It returns [ErrFailed] if the job's failure makes the log
// unusable. A full disk during preallocation is not an error: [Log.Stats] reports it, and preallocation is
// retried after the next [Log.Checkpoint].
func (l *Log) Finish(j *Job) error {
	switch j.Kind {
	case JobSuper:
		l.running.super = false
		if j.err != nil {
			return l.fail(fmt.Errorf("write superblock: %w", j.err))
		}
		l.superWritten(j.super)
		l.stats.SuperblockBytes += 2 * blockBytes
	case JobPrepare:
		l.running.prepare = false
		l.stats.PreallocationBytes += j.prepared.written
		return l.finishPrepare(j)
	case JobRecycle:
		l.running.recycle = false
		l.spares = append(l.spares, j.recycler.spares...)
		l.retryPrepare = l.retryPrepare || l.full
		if j.err != nil {
			// The failure is not fatal: the log doesn't need these files, and the next Open will find them
			// again.
			l.stats.RecycleErrors++
		}
	}
	return l.usable()
}

func (l *Log) finishPrepare(j *Job) error {
	if j.err == nil {
		done := j.prepared.result
		l.ready, l.full = &done, false
		l.retireStaleReady()
		l.due.prepare = l.ready == nil
		return l.usable()
	}
	j.prepared.abandon(j.err)
	switch {
	case errors.Is(j.err, ErrNoSpace):
		l.full, l.due.prepare = true, true
		l.stats.NoSpace++
	default:
		return l.fail(fmt.Errorf("preallocate segment: %w", j.err))
	}
	return l.usable()
}
