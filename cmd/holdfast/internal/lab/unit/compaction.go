package unit

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-db/holdfast/mvcc"
)

func (s store) compact(rev int64) {
	err := s.Compact(rev)
	require(err == nil, "a store at revision %d refused to compact at revision %d, so its history grows without bound", s.Revision(), rev)
}

// compacted returns a store with one key, written at revisions 2 to 6, and the size that the compactions have reclaimed.
func compacted(revisions ...int64) (s store, reclaimed int64) {
	s = newStore()
	for range 5 {
		s.put(putRequest("x", "value"))
	}
	before := s.Bytes()
	for _, rev := range revisions {
		s.compact(rev)
	}
	return s, before - s.Bytes()
}

// withVersions returns a store at revision 10 in which the key x has these versions, in the handout's notation.
func withVersions(versions []string) store {
	s := newStore()
	for rev := 2; rev <= 10; rev++ {
		switch {
		case slices.Contains(versions, fmt.Sprint(rev)):
			s.put(putRequest("x", "value"))
		case slices.Contains(versions, fmt.Sprint("†", rev)):
			s.delete("x")
		default:
			s.put(putRequest("other", "value"))
		}
	}
	return s
}

func (s store) versionsOfX() (versions []string) {
	must(s.View().Export(func(r mvcc.Record) error {
		switch {
		case string(r.Key) != "x":
		case r.Version == 0:
			versions = append(versions, fmt.Sprint("†", r.Revision.Main))
		default:
			versions = append(versions, fmt.Sprint(r.Revision.Main))
		}
		return nil
	}))
	return versions
}

// allHistories returns every continuation of a key's versions with puts and deletes at some of the revisions.
func allHistories(versions []string, exists bool, revisions ...int) [][]string {
	if len(revisions) == 0 {
		return [][]string{versions}
	}
	versions, rest := slices.Clip(versions), revisions[1:]
	list := append(allHistories(versions, exists, rest...), allHistories(append(versions, fmt.Sprint(revisions[0])), true, rest...)...)
	if exists {
		list = append(list, allHistories(append(versions, fmt.Sprint("†", revisions[0])), false, rest...)...)
	}
	return list
}

// needed returns the versions that a read or a watch at rev or later can see.
func needed(versions []string, rev int64) (list []string) {
	for _, version := range versions {
		number, tombstone := strings.CutPrefix(version, "†")
		at, err := strconv.ParseInt(number, 10, 64)
		if must(err); at <= rev {
			list = nil
		}
		if at >= rev || !tombstone {
			list = append(list, version)
		}
	}
	return list
}

func kept() {
	var surplus string
	for _, versions := range allHistories(nil, false, 3, 5, 6, 9, 10) {
		for rev := int64(1); rev <= 10; rev++ {
			s := withVersions(versions)
			s.compact(rev)
			got, want := s.versionsOfX(), needed(versions, rev)
			situation := fmt.Sprintf("a compaction at revision %d of a key with the versions %s", rev, strings.Join(versions, ", "))
			for _, version := range want {
				forbid(!slices.Contains(got, version), "%s discarded version %s, which a read or a watch can still need", situation, version)
			}
			if len(got) > len(want) && surplus == "" {
				surplus = situation + " kept version " + got[0]
			}
		}
	}
	require(surplus == "", "%s, which no read or watch can need, so that memory is never freed", surplus)
}

func outOfRange() {
	for _, c := range []struct {
		rev  int64
		want error
	}{{7, mvcc.ErrFutureRevision}, {2, mvcc.ErrCompacted}, {4, mvcc.ErrCompacted}} {
		s, _ := compacted(4)
		hash, bytes, unfreed := s.Hash(), s.Bytes(), s.Unfreed()
		err := s.Compact(c.rev)
		const situation = "a store at revision 6 that is compacted at revision 4 was asked to compact at revision %d, and "
		forbid(s.CompactRevision() > 6, situation+"did so, so even its current revision is unreadable", c.rev)
		forbid(err == nil, situation+"reported success, so the client believes in a compaction that did not happen", c.rev)
		forbid(s.CompactRevision() != 4 || s.Hash() != hash || s.Bytes() != bytes || s.Unfreed() != unfreed, situation+"changed although it returned an error", c.rev)
		require(errors.Is(err, c.want), situation+"returned the error %q instead of %q, so the client reacts wrongly", c.rev, err, c.want)
	}
	compacted(0, 6)
}

func queuedWork() {
	s, reclaimed := compacted(3, 5)
	require(s.Compacting(), "a compaction queued no physical work, so the discarded versions stay in memory forever")
	whole := newStore()
	whole.put(putRequest("x", "value"))
	require(reclaimed == 3*whole.Bytes(), "compactions that discard three versions of %d bytes reclaimed %d bytes, so the store enforces its quota with a wrong size", whole.Bytes(), reclaimed)
	require(s.Unfreed() == reclaimed, "compactions at revisions 3 and 5 reclaim %d bytes together, but their queued work has %d bytes, so the store misreports its memory", reclaimed, s.Unfreed())
	for !s.CompactStep(100) {
	}
	done := s.View().CompactionHashes()
	require(len(done) == 2 && done[1].CompactRevision == 3 && done[1].Revision == 5,
		"after compactions at revisions 3 and 5, the second compaction's physical work did not cover the revisions from 3 to 5, so its hash differs from that of other replicas")
}

func compactionHash() {
	second, _ := compacted(5)
	for first := range int64(5) {
		both, _ := compacted(first, 5)
		require(both.Hash() != second.Hash(), "a store that missed the first of two compactions has the same hash, so the replicas can't detect that they applied different commands")
	}
}

func freshView() {
	s, _ := compacted()
	s.View()
	s.compact(3)
	rev := s.View().CompactRevision()
	forbid(rev != 3, "after a compaction at revision 3, readers got a view with the compacted revision %d, so they can still read the discarded history", rev)
}

// nothingReclaimed compacts at the revisions before the key's second version.
func nothingReclaimed() {
	for rev := range int64(3) {
		s, _ := compacted()
		s.View()
		s.compact(rev)
		const situation = "a compaction at revision %d, which discards no version, "
		forbid(s.View().CompactRevision() != rev, situation+"did not reach the readers, so they see the wrong compacted revision", rev)
		forbid(s.Compact(rev) == nil, situation+"succeeded twice, so the client believes in a compaction that did not happen", rev)
		require(s.Compacting(), situation+"queued no physical work, so the replicas can't compare their hashes of that compaction", rev)
	}
}
