package interchange

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

// TestRaise: a store that is raised in place is the one that comes out of a file of it, raised as etcd does; and it can
// be loaded again.
func TestRaise(t *testing.T) {
	for _, compacted := range []int64{0, 5, 12} { // never, in the middle, at the last revision, which deletes a key
		s := state.New(state.Options{})
		kv := s.Store()
		for i := range 10 {
			if _, err := kv.Put(&mvcc.PutRequest{Key: []byte{'a' + byte(i%4)}, Value: []byte{byte(i)}}, nil); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := kv.DeleteRange(&mvcc.DeleteRangeRequest{Key: []byte("b")}, nil); err != nil {
			t.Fatal(err)
		}
		if compacted > 0 {
			if err := kv.Compact(compacted); err != nil {
				t.Fatal(err)
			}
		}
		path := filepath.Join(t.TempDir(), "db")
		if err := Write(path, s.View(), nil); err != nil {
			t.Fatal(err)
		}
		want, err := ReadRaised(path, mvcc.Options{}, 100)
		if err != nil {
			t.Fatal(err)
		}
		if err := kv.Raise(100); err != nil {
			t.Fatal(err)
		}
		loader, err := mvcc.NewLoader(kv.View().Exporter().Meta(), mvcc.Options{})
		if err == nil {
			err = kv.View().Export(loader.Add)
		}
		if err != nil {
			t.Fatal(err)
		}
		loaded, err := loader.Finish()
		if err != nil {
			t.Fatal(err)
		}
		for name, got := range map[string]*mvcc.Store{"in place": kv, "loaded": loaded} {
			if describe(t, got) != describe(t, want.Store) {
				t.Errorf("compacted at %d, %s:\n%s\nfrom the file:\n%s", compacted, name, describe(t, got), describe(t, want.Store))
			}
		}
		if kv.Raise(0) == nil || kv.Raise(1<<62) == nil {
			t.Error("raised by nothing, or too far")
		}
	}
}

func describe(t *testing.T, s *mvcc.Store) string {
	t.Helper()
	hash, compacted, at, err := s.View().HashKV(0)
	text := fmt.Sprintln(hash, compacted, at, err, s.Revision(), s.Keys(), s.Bytes())
	if err := s.View().Export(func(r mvcc.Record) error { text += fmt.Sprintln(r); return nil }); err != nil {
		t.Fatal(err)
	}
	return text
}
