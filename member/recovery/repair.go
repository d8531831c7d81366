package recovery

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// repair fetches missing or damaged entries and snapshots from peers that share this disk's history
// (docs/reference/log-format.md, recovery step 9). The member keeps its disk ID (incarnation), its vote and every entry that
// may have committed, so the repair needs no quorum.
type repair struct {
	*starter
	disk *damagedLog
	log  *wal.Repair
	// own is the repair's private reader for the WAL as it was before the repair. The other reader, disk.intact,
	// can't be shared because it serves the peers' requests concurrently.
	own *wal.Salvage

	// base is the last entry of a snapshot that was fetched from a peer but ends before the start of the WAL, or
	// zero. rebuildSnapshot closes the gap by applying entries from peers to that snapshot.
	base raft.EntryID
	// failed, if set, aborts the repair. It is an error from this member's disk, or errReadAgain if data that was
	// unreadable has become readable.
	failed error
	// from counts the fetched entries by peer URL.
	from map[string]int
	// asked lists the peers that the last repair attempt accepted as sources of data.
	asked []source
}

func (s *starter) openRepair(fs disk.FS, l *damagedLog) (r *repair, err error) {
	r = &repair{starter: s, disk: l, from: map[string]int{}}
	if r.log, err = wal.OpenRepair(wal.Options{FS: fs, Dir: s.cfg.LogDir, SegmentBytes: s.cfg.SegmentBytes, Salt: s.cfg.Rand.Uint64}); err != nil {
		return nil, err
	}
	if r.own, err = wal.OpenSalvage(fs, s.cfg.LogDir); err != nil {
		return nil, errors.Join(err, r.log.Close())
	}
	return r, nil
}

// Close releases the WAL, and deletes the snapshots that were fetched from peers but not installed.
func (r *repair) Close() error {
	return errors.Join(removeAll(r.fs, path.Join(r.cfg.Dir, incomingDir)), r.own.Close(), r.log.Close())
}

// fetch makes one attempt to repair the disk with entries and snapshots from the peers. If the peers can't supply
// everything, the second result says what is missing, and the caller may try again. If err is not nil, the repair
// must be aborted.
func (r *repair) fetch() (repaired bool, missing, err error) {
	sources, failures := r.sources()
	r.asked = sources
	// Try entries first, because they are cheaper than a snapshot. Fetch entries again at the end, because the
	// entries after a new snapshot may still be damaged.
	for _, step := range []func(source) error{r.fetchEntries, r.overrule, r.fetchSnapshot, r.overrule, r.fetchEntries} {
		for _, peer := range sources {
			err := step(peer)
			if r.failed != nil {
				return false, nil, r.failed
			} else if err != nil {
				failures = append(failures, fmt.Errorf("%s: %w", peer.url, err))
			}
		}
	}
	if sources = slices.DeleteFunc(slices.Clone(sources), func(s source) bool { return s.unproven }); !r.hasState() && len(sources) > 0 {
		failures = append(failures, r.rebuildSnapshot(sources))
	}
	if lacks := r.missingData(); lacks != nil || r.failed != nil {
		return false, errors.Join(lacks, errors.Join(failures...)), r.failed
	}
	if err := r.log.Finish(); err != nil {
		return false, nil, err
	}
	r.host.Warn("WAL repair complete", "entries-from", r.from)
	return true, nil, nil
}

// consulted reports whether the last repair attempt accepted the peer at url as a source of data.
func (r *repair) consulted(url string) bool {
	return slices.ContainsFunc(r.asked, func(s source) bool { return s.url == url })
}

// missingData returns an error that describes the data that the member still lacks, or nil if the member can
// start.
func (r *repair) missingData() error {
	if left := r.log.Missing(); len(left) > 0 {
		return fmt.Errorf("no reachable member has entries %d to %d, or has committed other entries in their place", left[0].First, left[0].Last)
	}
	if !r.hasState() {
		return fmt.Errorf("no reachable member has a snapshot and entries up to entry %d", r.log.Start().Index)
	}
	return nil
}

// fetchEntries replaces damaged entries with a peer's copies.
func (r *repair) fetchEntries(peer source) error {
	if peer.unproven {
		return nil // fetchSnapshot reports the reason
	}
	for i := 0; i < len(r.log.Missing()); {
		entries, err := r.entries(peer, r.log.Missing()[i])
		if err != nil {
			return err
		}
		kept := r.log.Put(entries)
		r.from[peer.url] += kept
		if kept == 0 {
			i++ // this peer can't supply range i, but may still have the next damaged range
		}
	}
	return nil
}

// overrule replaces the damaged, uncommitted tail of this member's log with the peer's entries, if the peer has
// committed different entries at those indexes. This member's own entries there can then never commit, so discarding
// them is safe.
func (r *repair) overrule(peer source) error {
	var committed []raft.Entry
	for wanted, ok := r.log.Disputed(peer.commit); ok && wanted.First <= wanted.Last; {
		entries, err := r.entries(peer, wanted)
		if err != nil {
			return err
		}
		if len(entries) == 0 {
			break
		}
		committed, wanted.First = append(committed, entries...), entries[len(entries)-1].Index+1
	}
	if first := r.log.Overrule(committed); first > 0 {
		r.host.Warn("replacing uncommitted entries: a peer has committed different entries at these indexes", "first-index", uint64(first), "peer", peer.url)
	}
	return nil
}
