package replica

import (
	"errors"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/vfs"
	"github.com/holdfast-db/holdfast/wal"
)

// scrubber periodically verifies the files that are otherwise not read: the WAL segments that are no
// longer written, and the snapshots on which the WAL depends. The member thus finds corruption while
// its state is intact in memory and its peers still have copies. A pass is a series of jobs that each
// read one piece, with pauses in between, so it never delays WAL writes for long.
type scrubber struct {
	dir    *snapshot.Dir
	newest raft.EntryID // the newest snapshot that the log depends on

	due, began int64 // tick at which the next piece is to be read, and tick at which the pass began
	pass       scrubPass
	done       Scrubbed
}

// scrubPass is the progress of one pass, which verifies every WAL segment and then every snapshot.
type scrubPass struct {
	reading    fileScrub // the file being read
	jobRunning bool      // a job is reading a piece of the file
	// above is the number of the last WAL segment that the pass has started to read.
	above  uint64
	files  []raft.EntryID // snapshots to read after the last segment
	listed bool           // the snapshots have been listed in scrubPass.files
	known  []knownDamage  // WAL corruption already reported in this pass
}

// knownDamage is corruption in a WAL segment that has already been reported. A snapshot that reaches the index `to`
// makes the corrupt data unnecessary. The newest segment stays in use even after such a snapshot, so it must be
// reported again if it turns out to be corrupt at a higher index.
type knownDamage struct {
	segment string
	to      raft.Index
}

// fileScrub is a *wal.Scrub or a *snapshot.Scrub.
type fileScrub interface {
	Step() (done bool)
	BytesRead() int64
	Close()
}

// Scrubbed counts the bytes scrubbed and the passes completed since the member started.
type Scrubbed struct{ Bytes, Passes int64 }

// scrubFirstPart sets the delay of the first scrub pass after a start, which is Config.ScrubTicks / scrubFirstPart.
// An immediate pass is unnecessary, because recovery has just read nearly all files.
const scrubFirstPart = 24

func newScrubber(cfg *Config, dir *snapshot.Dir, rec *wal.Recovered, newest raft.EntryID) scrubber {
	s := scrubber{dir: dir, newest: newest, due: int64(cfg.ScrubTicks / scrubFirstPart)}
	if len(rec.Damage) > 0 {
		// Recovery found corruption that it could tolerate. Scrub at once, because further corruption could make the
		// next start fail.
		s.due = 0
	}
	return s
}

// scrubNext starts a job that reads and verifies the next piece of a WAL segment or snapshot, if a piece is due. When
// no file remains, it schedules the next pass.
func (l *Log) scrubNext(out *Output) {
	s := &l.scrub
	if l.cfg.ScrubTicks == 0 || s.pass.jobRunning || l.ticks < s.due {
		return
	}
	if s.pass.reading == nil && !s.nextFile(l.wal) {
		s.due = max(s.began+int64(l.cfg.ScrubTicks), l.ticks+1)
		s.pass, s.began = scrubPass{}, s.due
		s.done.Passes++
		return
	}
	reading, over, before := s.pass.reading, false, s.pass.reading.BytesRead()
	s.pass.jobRunning = true
	out.Jobs = append(out.Jobs, Job{
		Name: "scrub", Owner: ToLog,
		Step: func() (bool, error) { over = reading.Step(); return true, nil },
		Finish: func(_ error, out *Output) {
			s.pass.jobRunning, s.due = false, l.ticks+int64(l.cfg.ScrubPauseTicks)
			s.done.Bytes += reading.BytesRead() - before
			if over {
				s.pass.reading = nil
				l.scrubbed(reading, out)
			}
		},
	})
}

// nextFile opens the next file of the pass. It returns false if no file remains.
func (s *scrubber) nextFile(log *wal.Log) bool {
	p := &s.pass
	if segment := log.Scrub(p.above); segment != nil {
		p.reading, p.above = segment, segment.Segment()
		return true
	}
	if !p.listed {
		p.listed, p.files = true, s.snapshots()
	}
	if len(p.files) == 0 {
		return false
	}
	p.reading, p.files = s.dir.Scrub(p.files[0]), p.files[1:]
	return true
}

// snapshots lists the snapshots from which a restart could load the state: the existing older
// snapshots, and the newest snapshot even if its file is missing.
func (s *scrubber) snapshots() (list []raft.EntryID) {
	if s.newest.Index == 0 {
		return nil // there is no snapshot yet
	}
	infos, _ := s.dir.List() // on an error, only the newest snapshot is read
	for _, info := range infos {
		if info.Last.Index < s.newest.Index {
			list = append(list, info.Last)
		}
	}
	return append(list, s.newest)
}

// scrubbed reports the corruption, if any, that the finished scrub of a file has found. It returns true if there is none.
func (l *Log) scrubbed(file fileScrub, out *Output) (intact bool) {
	switch file := file.(type) {
	case *wal.Scrub:
		if damage := (*wal.CorruptError)(nil); errors.As(l.wal.Scrubbed(file), &damage) {
			l.damaged(damage, out)
			return false
		}
	case *snapshot.Scrub:
		last := file.Last()
		if file.Err() == nil || errors.Is(file.Err(), vfs.ErrNotExist) && last != l.scrub.newest {
			return file.Err() == nil // intact, or obsolete and deleted in the meantime
		}
		found := Damage{File: snapshot.FileName(last), What: file.Err().Error()}
		if damage := (*snapshot.CorruptError)(nil); errors.As(file.Err(), &damage) {
			found.Offset, found.What = damage.Offset, damage.What
		}
		out.Damage = append(out.Damage, found)
		out.Events = append(out.Events, damagedEvent{Snapshot: last})
		return false
	}
	return true
}

// damaged reports WAL corruption to the driver and the core, unless the same corruption was already reported during
// the current scrub pass.
func (l *Log) damaged(damage *wal.CorruptError, out *Output) {
	fault := damage.Faults[0]
	to := l.wal.CoverTo(fault)
	if slices.ContainsFunc(l.scrub.pass.known, func(k knownDamage) bool { return k.segment == fault.File && k.to >= to }) {
		return
	}
	l.scrub.pass.known = append(l.scrub.pass.known, knownDamage{segment: fault.File, to: to})
	out.Damage = append(out.Damage, Damage{
		File: fault.File, Offset: fault.Offset, First: fault.First, Last: fault.Last, What: damage.Reason,
	})
	out.Events = append(out.Events, damagedEvent{To: to})
}

// Scrubbed returns the scrubber's counters. Only the log actor's goroutine may call it.
func (l *Log) Scrubbed() Scrubbed { return l.scrub.done }
