package unit

import (
	"errors"
	"fmt"

	"github.com/holdfast-db/holdfast/mvcc"
)

// compacted returns a store with one key, written at revisions 2 to 6, and the size that the compactions have reclaimed.
func compacted(revisions ...int64) (s *mvcc.Store, reclaimed int64, err error) {
	s = mvcc.NewStore(mvcc.Options{})
	for range 5 {
		if _, err := s.Put(&mvcc.PutRequest{Key: []byte("x"), Value: []byte("value")}, nil); err != nil {
			return nil, 0, err
		}
	}
	before := s.Bytes()
	for _, rev := range revisions {
		if err := s.Compact(rev); err != nil {
			return nil, 0, fmt.Errorf("a store at revision 6 refused to compact at revision %d: %w", rev, err)
		}
	}
	return s, before - s.Bytes(), nil
}

func queuedWork() error {
	s, reclaimed, err := compacted(3, 5)
	switch {
	case err != nil:
		return err
	case !s.Compacting():
		return errors.New("a compaction queued no physical work, so the discarded versions stay in memory forever")
	case s.Unfreed() != reclaimed:
		return fmt.Errorf("compactions at revisions 3 and 5 reclaim %d bytes together, but their queued work has %d bytes", reclaimed, s.Unfreed())
	}
	for !s.CompactStep(100) {
	}
	if done := s.View().CompactionHashes(); len(done) != 2 || done[1].CompactRevision != 3 || done[1].Revision != 5 {
		return errors.New("after compactions at revisions 3 and 5, the second compaction's physical work did not cover the revisions from 3 to 5")
	}
	return nil
}

func compactionHash() error {
	both, _, err := compacted(3, 5)
	if err != nil {
		return err
	}
	second, _, err := compacted(5)
	if err == nil && both.Hash() == second.Hash() {
		return errors.New("a store that missed the first of two compactions has the same hash, so the replicas can't detect that they applied different commands")
	}
	return err
}

func freshView() error {
	s, _, err := compacted()
	if err != nil {
		return err
	}
	s.View()
	if err := s.Compact(3); err != nil {
		return fmt.Errorf("a store at revision 6 refused to compact at revision 3: %w", err)
	}
	if rev := s.View().CompactRevision(); rev != 3 {
		return fmt.Errorf("after a compaction at revision 3, readers got a view with the compacted revision %d, so they can still read the discarded history", rev)
	}
	return nil
}
