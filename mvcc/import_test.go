package mvcc_test

import (
	"errors"
	"testing"

	"github.com/holdfast-db/holdfast/mvcc"
)

func TestImporterRefusesBadMetadata(t *testing.T) {
	if _, err := mvcc.NewImporter(mvcc.SnapshotMeta{Revision: 2, CompactRevision: 3}, mvcc.Options{}); !errors.Is(err, mvcc.ErrBadSnapshot) {
		t.Errorf("got %v, want ErrBadSnapshot", err)
	}
}

// Records without a TimeMark have another cluster's times. The store's own times begin at its next timed command, so an
// earlier time identifies no revision.
func TestImportedTimesIdentifyNoRevision(t *testing.T) {
	const imported, asked, now = 10, 50, 100
	key := []byte("a")
	l, err := mvcc.NewImporter(mvcc.SnapshotMeta{Revision: 2, CompactRevision: -1, Keys: 1, Records: 1}, mvcc.Options{})
	if err != nil {
		t.Fatal(err)
	}
	r := mvcc.Record{Key: key, Revision: mvcc.Revision{Main: 2}, CreateRevision: 2, Version: 1, Attribution: mvcc.Attribution{Time: imported}}
	if err := l.Add(r); err != nil {
		t.Fatal(err)
	}
	s, err := l.Finish()
	if err != nil {
		t.Fatal(err)
	}
	s.SetAttribution(mvcc.Attribution{Time: now})
	s.DeleteKeys([][]byte{key}, nil)
	want := mvcc.Moment{Earliest: 1, Latest: 2, TooOld: true, Recorded: true}
	if got := s.View().RevisionAt(key, nil, asked, now); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
