package wal

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/vfs"
)

// Salvage gives read-only access to the intact entries of a log, even if [Open] rejects the log as corrupt.
// It takes no lock, so the member must not be running.
type Salvage struct {
	Report
	// Corrupt describes why Open rejects the log. It is nil if the log can be opened.
	Corrupt *CorruptError
	// OnlySuper is true if the superblock is lost but all segments are intact.
	OnlySuper bool

	log *Log // for reading only
}

// OpenSalvage replays the log in dir without modifying it. The caller must close the result.
func OpenSalvage(fs vfs.FS, dir string) (*Salvage, error) {
	fs = orOS(fs)
	r, corrupt, report, err := verify(fs, dir, true)
	if err != nil {
		return nil, err
	}
	only := corrupt != nil && corrupt.Reason == superLost && len(corrupt.Faults)+len(report.Damage) == 0 && report.Torn == nil
	s := &Salvage{Report: report, Corrupt: corrupt, OnlySuper: only, log: &Log{o: Options{FS: fs, Dir: dir}, state: r.state}}
	if err := s.log.openSegments(r); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

const superLost = "the superblock is lost, so this member's durable Raft state is unknown"

// replayWithoutSuper replays a log whose superblock (metadata file) is lost. It takes the cluster and
// member IDs from the oldest readable segment header, and assumes that the log starts in that segment.
// It always returns an error, because without the superblock it can't tell whether the log is complete.
func replayWithoutSuper(fs vfs.FS, dir string) (*replay, error) {
	names, err := fs.List(dir)
	if err != nil {
		return nil, fmt.Errorf("wal: %w", err)
	}
	s := &layout{fs: fs, dir: dir}
	for _, name := range names { // oldest first
		seq, ok := parseName(name, segmentSuffix)
		if !ok {
			continue
		}
		im, err := s.readPrefix(seq, blockBytes)
		if err != nil {
			return nil, fmt.Errorf("wal: %w", err)
		}
		if im.blocks() == 0 {
			continue
		}
		if h, err := decodeSegmentHeader(im.block(0)); err == nil {
			s.super = &superblock{start: seq, id: Identity{Cluster: h.cluster, Member: h.member}}
			s.owner = h.owner()
			break
		}
	}
	if s.super == nil {
		return nil, fmt.Errorf("%w: no segment header is readable", ErrHardStateLost)
	}
	if err := s.findSegments(names); err != nil {
		return nil, err
	}
	r := &replay{layout: s, segmentBlocks: SegmentBytesDefault / blockBytes}
	err = r.run()
	if corrupt := (&CorruptError{Dir: dir}); err == nil || errors.As(err, &corrupt) {
		corrupt.Reason = strings.TrimSuffix(superLost+"; "+corrupt.Reason, "; ")
		err = corrupt
	}
	return r, err
}

// Recovered returns the state that [Open] would return, without Tail. The result is valid only if s.Corrupt
// is nil.
func (s *Salvage) Recovered() *Recovered {
	st := &s.log.state
	return &Recovered{
		Identity: s.Super.Identity, Boot: s.Super.Boot + 1, HardState: st.hard, Snapshot: st.snapshot,
		First: st.first(), Last: st.last.Index, Prev: st.prev, Terms: slices.Clone(st.terms), Configs: slices.Clone(st.configs),
		Peers: s.Super.Peers, Active: s.Super.Active, Torn: s.Torn, Damage: s.Damage,
	}
}

// CoveredBy reports whether a snapshot that ends at the given entry would cover all corrupt entries, so that
// the log could be opened after [Repair.Cover]. CoveredBy reads the log again, and returns false if that fails.
func (s *Salvage) CoveredBy(last raft.EntryID) bool {
	if s.Corrupt == nil || !s.Corrupt.Repairable() {
		return false
	}
	r, err := replayLog(s.log.o.FS, s.log.o.Dir, SegmentBytesDefault)
	if corrupt := (*CorruptError)(nil); !errors.As(err, &corrupt) || !corrupt.Repairable() {
		return false
	}
	m := Repair{r: r}
	return m.Cover(raft.SnapshotMeta{Last: last}) && len(m.Missing()) == 0
}

// Close closes the files.
func (s *Salvage) Close() error {
	var errs []error
	for _, segment := range s.log.segments {
		errs = append(errs, segment.file.Close())
	}
	return errors.Join(errs...)
}

// End returns the last entry of the unbroken run of intact entries that starts at after.Index+1. It returns its
// argument if the run is empty, or if the log does not contain that entry.
func (s *Salvage) End(after raft.EntryID) raft.EntryID {
	state := &s.log.state
	if !state.contains(after) {
		return after
	}
	end := state.last.Index
	for _, f := range state.faults {
		if f.Last > after.Index {
			end = min(end, max(f.First, after.Index+1)-1)
		}
	}
	term, _ := state.term(end)
	return raft.EntryID{Term: term, Index: end}
}

// Each calls f for each intact entry that follows the given entry, up to and including s.End(after). It
// stops at the first error.
func (s *Salvage) Each(after raft.EntryID, f func(raft.Entry) error) error {
	from, end := after.Index+1, s.End(after).Index
	for _, span := range slices.Clone(s.log.state.spans) {
		for from <= min(span.last, end) {
			entries, err := s.log.readSpan(span, from, min(span.last, end), salvageBytes, true)
			if err != nil {
				return s.log.readError(span, err)
			}
			if len(entries) == 0 {
				return s.log.readError(span, errNoEntries)
			}
			for _, e := range entries {
				if err := f(e); err != nil {
					return err
				}
			}
			from += raft.Index(len(entries))
		}
	}
	return nil
}

// salvageBytes limits the entry data that [Salvage.Each] reads at a time.
const salvageBytes = 8 << 20

var errNoEntries = errors.New("the batch no longer contains its entries")
