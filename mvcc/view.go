package mvcc

// View is an immutable snapshot of the store. It is cheap to create, and any number of goroutines may
// read it while the store changes. It keeps all data that it can see in memory, so drop it when done.
type View struct {
	tree      tree
	log       extent
	rev       int64
	compacted int64
	raised    int64
	unindexed int64 // the revision whose tombstones may be missing from tree, or 0
	state     stateHash
	bytes     int64
	hashes    []CompactionHash

	users      userNames
	timedSince TimeMark

	// merging is the new chunk of a merge in progress, or nil. Its first merged bytes had been written.
	merging *chunk
	merged  int
}

// View returns a snapshot of the store. It must not be called within a transaction. After a view is
// taken, the first write to each index node copies that node, so take a view only when it will be read.
// If the store hasn't changed, View returns the previous view.
func (s *Store) View() *View {
	if s.changes != 0 {
		panic("mvcc: View called inside a transaction")
	}
	if s.view == nil {
		s.viewed = s.rev
		s.view = &View{tree: s.tree.clone(), log: s.log.extent(), rev: s.rev, compacted: s.compacted, raised: s.raised,
			unindexed: s.unindexedAt(), state: s.state, bytes: s.Bytes(), hashes: s.hashes,
			users: s.users.userNames, timedSince: s.timedSince}
		if out := s.compactor.merge.out; out != nil {
			s.view.merging, s.view.merged = out, out.used
		}
	}
	return s.view
}

// Revision returns the store's revision at the time of the view.
func (v *View) Revision() int64 { return v.rev }

// CompactRevision returns the lowest readable revision, or -1 if the store had never been compacted.
func (v *View) CompactRevision() int64 { return v.compacted }

// Bytes returns [Store.Bytes] at the time of the view.
func (v *View) Bytes() int64 { return v.bytes }

// Keys returns the number of existing keys.
func (v *View) Keys() int64 { return v.tree.root.live }

// Hash returns [Store.Hash] at the time of the view.
func (v *View) Hash() uint64 { return v.state.sum(v.rev, v.compacted) }

// Range executes a range request. It fails with [ErrCompacted] or [ErrFutureRevision].
func (v *View) Range(req *RangeRequest) (*RangeResult, error) {
	return v.reader().rangeKeys(req)
}

// Count returns the number of keys in [key, end) that exist at the view's revision.
func (v *View) Count(key, end []byte) int64 {
	return v.tree.count(spanOf(key, end), v.rev)
}

func (v *View) reader() reader {
	return reader{tree: &v.tree, rev: v.rev, compacted: v.compacted}
}

// CompactionHashes returns the cached HashKV results for up to ten recent compactions, oldest first.
// They don't survive a restart. The caller must not modify the result.
func (v *View) CompactionHashes() []CompactionHash { return v.hashes }
