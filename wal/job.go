package wal

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// JobKind names a piece of background work.
type JobKind uint8

const (
	// JobSuper writes super.
	JobSuper JobKind = iota + 1
	// JobPrepare makes the next segment.
	JobPrepare
	// JobRecycle turns segments that the log no longer needs into spares.
	JobRecycle
)

// String prints the kind as one word.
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

// Job is background work in steps that take bounded time. It touches files of
// its own only and shares no memory with the Log, so Step may run on another
// goroutine, or on the simulator's heap. When Step returns true the job is
// handed back to the Log's owner, which calls Finish.
type Job struct {
	Kind JobKind

	step func() (done bool, err error)
	err  error

	super    superblock
	prepared *preparation
	recycler *recycler
}

// Step does the next piece; true when the job is over, well or badly.
func (j *Job) Step() (done bool) {
	done, err := j.step()
	j.err = err
	return done || err != nil
}

// Job returns the next piece of background work that is due, or nil. At most
// one of each kind is out at a time; calling again may give one of another.
func (l *Log) Job() *Job {
	switch {
	case l.usable() != nil:
		return nil
	case l.due.super && !l.running.super:
		return l.superJob()
	case l.wantsPrepare() && !l.running.prepare && !l.running.recycle:
		return l.prepareJob()
	case (len(l.retired) > 0 || len(l.spares) > l.o.SparesMax) && !l.running.recycle:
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

// Checkpoint schedules a job to write the superblock if data was synced since its last write, and
// another attempt to prepare a segment if the disk was full. Call Checkpoint every second.
func (l *Log) Checkpoint() {
	l.retryPrepare = true
	if l.floor.At != l.super.floor.At {
		l.due.super = true
	}
}

// SetPeers takes the highest positions that were heard of the other members.
// The next super keeps them.
func (l *Log) SetPeers(peers []PeerMark) {
	l.peers = append(l.peers[:0:0], peers...)
	l.due.super = true
}

// Promise has super hold a term and a vote that no batch has room for: super is
// written in place. Promised tells when it does; then Append need not write them.
func (l *Log) Promise(h raft.HardState) {
	l.promised = mergeHard(l.promised, raft.HardState{Term: h.Term, Vote: h.Vote})
	l.due.super = true
}

// Promised reports whether super, as last written, holds this term and vote, or newer ones.
func (l *Log) Promised(h raft.HardState) bool {
	h.Commit = 0
	held := l.super.floor.Hard
	held.Commit = 0
	return mergeHard(held, h) == held
}

// Remembers reports whether super, as last written, has a row about the member.
func (l *Log) Remembers(id raft.NodeID) bool {
	return slices.ContainsFunc(l.super.peers, func(p PeerMark) bool { return p.ID == id })
}

// TakeBackStart lets super count the starts as if this one hadn't been: no other member
// has heard of it.
func (l *Log) TakeBackStart() { l.undoBoot, l.due.super = true, true }

// StartTakenBack reports whether super, as last written, says so.
func (l *Log) StartTakenBack() bool { return l.super.boot < l.boot }

func (l *Log) superJob() *Job {
	l.due.super, l.running.super = false, true
	if l.superBuf == nil {
		l.superBuf = make([]byte, blockBytes)
	}
	w := &superWriter{file: l.superFile, super: l.nextSuper(), block: l.superBuf}
	return &Job{Kind: JobSuper, step: w.step, super: w.super}
}

// nextSuper is what super should say now, as the next version.
func (l *Log) nextSuper() superblock {
	s := l.super
	s.version++
	s.floor = l.floor
	s.floor.Hard = mergeHard(l.floor.Hard, l.promised)
	s.snapshot = l.state.snapshot
	s.active = l.activeConfig()
	if l.undoBoot {
		s.boot = l.boot - 1
	}
	if l.peers != nil {
		s.peers = l.peers
	}
	return s
}

// superWritten lets go of the segments that a version of super, now durable, no
// longer needs. If the start has moved on since, the next version is due.
func (l *Log) superWritten(s superblock) {
	start := l.super.start
	l.super = s
	l.state.hard = mergeHard(l.state.hard, s.floor.Hard)
	l.super.start = max(start, s.start)
	l.due.super = l.due.super || l.super.start != s.start
	for len(l.segments) > 1 && l.segments[0].seq < s.start {
		l.retire(0, 1)
	}
}

// retire takes segments [i, j) out of the log.
func (l *Log) retire(i, j int) {
	for _, s := range l.segments[i:j] {
		s.file.Close()
		l.retired = append(l.retired, s.seq)
	}
	l.segments = append(l.segments[:i], l.segments[j:]...)
}

func (l *Log) wantsPrepare() bool { return l.due.prepare && (!l.full || l.retryPrepare) }

func (l *Log) prepareJob() *Job {
	l.due.prepare, l.running.prepare, l.retryPrepare = false, true, false
	p := l.preparation(l.o.SegmentBytes)
	p.zero = true
	return &Job{Kind: JobPrepare, step: p.step, prepared: p}
}

func (l *Log) preparation(size int64) *preparation {
	l.seqMax++
	return &preparation{dir: &l.dir, seq: l.seqMax, salt: l.o.Salt(), size: size, spare: l.takeSpare()}
}

func (l *Log) takeSpare() string {
	if len(l.spares) == 0 {
		return ""
	}
	name := l.spares[0]
	l.spares = l.spares[1:]
	return name
}

// takeSegment returns the next segment, with room for so many blocks: the one
// prepared ahead, else one that is made now. A start on a disk that is nearly full
// makes do with a smaller one, so that the member can vote.
func (l *Log) takeSegment(blocks uint32) (segment, error) {
	if r := l.ready; r != nil && r.blocks >= blocks {
		l.ready = nil
		return *r, nil
	}
	least := int64(blocks) * blockBytes
	size := max(l.o.SegmentBytes, least)
	for {
		l.stats.MadeInline++
		s, err := l.preparation(size).run()
		starting := l.block == 0
		if !starting || !errors.Is(err, ErrNoSpace) || size/2 < max(least, SegmentBytesMin) {
			return s, err
		}
		size = size / 2 / blockBytes * blockBytes
	}
}

// dropStale gives up a prepared segment whose number is below that of one made
// for a large batch meanwhile: links lead to lower numbers only.
func (l *Log) retireStaleReady() {
	if r := l.ready; r != nil && r.seq < l.current().seq {
		r.file.Close()
		l.retired, l.ready = append(l.retired, r.seq), nil
	}
}

// recycler renames retired segments to spares and removes those too many.
type recycler struct {
	dir     *segmentDir
	retired []uint64
	surplus []string
	keep    int
	spares  []string
}

func (l *Log) recycleJob() *Job {
	l.running.recycle = true
	r := &recycler{dir: &l.dir, retired: l.retired, keep: max(0, l.o.SparesMax-len(l.spares))}
	if n := len(l.spares) - l.o.SparesMax; n > 0 {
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

// Finish takes a job back. The error is ErrFailed if the job's failure leaves
// the log unusable. A full disk is not an error: the preparation is tried again
// after the next Checkpoint, and Stats reports it.
func (l *Log) Finish(j *Job) error {
	switch j.Kind {
	case JobSuper:
		l.running.super = false
		if j.err != nil {
			return l.fail(fmt.Errorf("write superblock: %w", j.err))
		}
		l.superWritten(j.super)
	case JobPrepare:
		l.running.prepare = false
		return l.finishPrepare(j)
	case JobRecycle:
		l.running.recycle = false
		l.spares = append(l.spares, j.recycler.spares...)
		if j.err != nil {
			// Nothing depends on these files; the next start finds them again.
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
	j.prepared.abandon()
	switch {
	case errors.Is(j.err, ErrNoSpace):
		l.full, l.due.prepare = true, true
		l.stats.NoSpace++
	default:
		return l.fail(fmt.Errorf("preallocate segment: %w", j.err))
	}
	return l.usable()
}
