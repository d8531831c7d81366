package archive

import (
	"errors"
	"fmt"

	"github.com/holdfast-db/holdfast/member/feed"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

const (
	// hashEntries is the usual number of entries between two comparisons of the state hash, which cost as much as
	// dozens of commands each.
	hashEntries = 256
	// compactKeys is the work of one step of physical compaction.
	compactKeys = 1 << 16
)

// errFoundDamage means that a replay has found a damaged file and has updated the spans. Each occurrence shrinks the
// usable part of the archive, so a caller may repeat its work until the error no longer occurs.
var errFoundDamage = errors.New("found a damaged file")

// replayer applies a span's entries to a base, and compares the state with the recorded hashes. The hooks are optional.
type replayer struct {
	*Archive
	state *state.State
	at    Mark // the end of the last applied batch

	allHashes bool   // compare every recorded hash
	compared  uint64 // index of the last comparison
	hashes    int    // number of comparisons

	// The batch, the entry and the number of the command, from 1, that are being applied.
	batch   *batch
	entry   *raft.Entry
	command int

	stopBefore   func(*batch) bool
	afterCommand func(*state.Encoded, *state.Result)
	afterConfig  func()
}

// load returns a replayer with the state of a base.
func (a *Archive) load(base *file) (*replayer, error) {
	s, err := a.readBase(base)
	if err == nil && (s.AppliedIndex() != base.From.Index || s.AppliedTerm() != base.From.Term || s.Revision() != base.From.Revision ||
		state.Comparable(base.From.HashFormat) && s.Hash() != base.From.Hash) {
		err = errors.New("the state doesn't match the header")
	}
	if err != nil {
		return nil, a.foundDamage(base, base.From, err)
	}
	return &replayer{Archive: a, state: s, at: base.From, compared: base.From.Index}, nil
}

func (a *Archive) foundDamage(f *file, usable Mark, err error) error {
	if format := max(f.From.HashFormat, f.To.HashFormat); format > state.Format && a.describe(f.ID, f.ext, true).err == nil {
		err = fmt.Errorf("%w (state format %d; this release reads format %d): %w", errVersion, format, state.Format, err)
	}
	f.To, f.err = usable, err
	a.unfold()
	return errFoundDamage
}

func (a *Archive) readBase(base *file) (*state.State, error) {
	in, _, err := a.open(base.ID, base.ext)
	if err != nil {
		return nil, err
	}
	defer in.close()
	loader := state.NewLoader(state.Options{})
	var pending []byte // a record can span blocks
	err = in.eachBlock(func(data []byte) error {
		a.progress(base, base.From.Revision)
		if len(pending) > blockBytesMax {
			return feed.ErrMalformed
		}
		for pending = append(pending, data...); ; {
			section, record, rest, ok := feed.CutRecord(pending)
			if !ok {
				return nil
			}
			if err := loader.Add(string(section), record); err != nil {
				return err
			}
			pending = rest
		}
	})
	if err == nil && len(pending) > 0 {
		err = feed.ErrMalformed
	}
	if err != nil {
		return nil, err
	}
	return loader.Finish()
}

// run applies the segments among files, until stopBefore accepts a batch. Its only error is errFoundDamage.
func (r *replayer) run(files []*file) error {
	for _, f := range files {
		if f.isBase() || f.From == f.To {
			continue
		}
		if err := r.applyFile(f); err != nil {
			return err
		}
		if r.at != f.To {
			break
		}
	}
	return nil
}

// applyFile applies a segment or a fold. Its only error is errFoundDamage.
func (r *replayer) applyFile(f *file) error {
	if f.fold != nil {
		if !r.checkFold(f) {
			return errFoundDamage
		}
		return r.run(r.segmentsOf(f))
	}
	verified, err := r.applySegment(f)
	if err != nil {
		return r.foundDamage(f, verified, err)
	}
	return nil
}

// applySegment applies batches up to f.To. After an error, usable is a mark before f.To up to which the segment is intact.
func (r *replayer) applySegment(f *file) (usable Mark, err error) {
	usable = f.From
	in, h, err := r.open(f.ID, f.ext)
	if err != nil {
		return usable, err
	}
	defer in.close()
	if h.From.Position != r.at.Position {
		return usable, errors.New("the file was replaced during the replay")
	}
	var applyErr error
	end, err := in.eachBatch(h, func(b *batch) error {
		if r.stopBefore != nil && r.stopBefore(b) {
			return errStop
		}
		if applyErr = r.applyBatch(b); applyErr != nil || r.at == f.To {
			return errStop
		}
		if r.compared == r.at.Index {
			usable = r.at
			r.progress(f, r.at.Revision)
		}
		return nil
	})
	switch {
	case applyErr != nil:
		return usable, applyErr
	case err == errStop:
		return usable, r.compareHash()
	case err == nil:
		err = errTruncated
	}
	return end, err
}

func (r *replayer) applyBatch(b *batch) error {
	after := func(c *state.Encoded, result *state.Result) {
		r.command++
		if r.afterCommand != nil {
			r.afterCommand(c, result)
		}
	}
	for i := range b.entries {
		r.batch, r.entry, r.command = b, &b.entries[i], 0
		if err := replica.Replay(r.state, r.entry, after); err != nil {
			return fmt.Errorf("entry %d: %w", r.entry.Index, err)
		}
		if r.entry.Type == raft.EntryConfig && r.afterConfig != nil {
			r.afterConfig()
		}
	}
	for !r.state.CompactStep(compactKeys) {
	}
	if r.at = b.end; r.allHashes || r.at.Index-r.compared >= hashEntries {
		return r.compareHash()
	}
	return nil
}

// compareHash compares the state with the hash that a member reported for the last applied entry, if there is one.
func (r *replayer) compareHash() error {
	if !state.Comparable(r.at.HashFormat) || r.compared == r.at.Index {
		return nil
	}
	if hash := r.state.Hash(); !r.SkipHashes && (hash != r.at.Hash || r.state.Revision() != r.at.Revision) {
		return fmt.Errorf("after entry %d, replay gives revision %d and state hash %016x, but the member had revision %d and hash %016x (if that member was faulty, restore or export with --skip-hash-check)",
			r.at.Index, r.state.Revision(), hash, r.at.Revision, r.at.Hash)
	}
	r.compared = r.at.Index
	r.hashes++
	return nil
}
