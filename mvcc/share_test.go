package mvcc_test

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/holdfast-db/holdfast/mvcc"
)

func TestModelWithSharedValues(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := mvcc.NewStore(mvcc.Options{ChunkBytes: 48}) // just below the longest value of drawPut
		s.ShareValues(100)
		newMachineWith(s).runRandom(t)
	})
}

func TestOnlyDeclaredLargeValuesAreShared(t *testing.T) {
	for name, c := range map[string]struct {
		value, declared int
		shared          bool
	}{
		"no declaration":         {512 << 10, 0, false},
		"fills the allocation":   {512 << 10, 513 << 10, true},
		"half of the allocation": {512 << 10, 1 << 20, false},
		"smaller than a chunk":   {100 << 10, 100 << 10, false},
	} {
		s, key, value := mvcc.NewStore(mvcc.Options{}), []byte("k"), make([]byte, c.value)
		s.ShareValues(c.declared)
		if _, err := s.Put(&mvcc.PutRequest{Key: key, Value: value}, nil); err != nil {
			t.Fatal(err)
		}
		got, err := s.Range(&mvcc.RangeRequest{Key: key})
		if err != nil {
			t.Fatal(err)
		}
		if shared := &got.KVs[0].Value[0] == &value[0]; shared != c.shared {
			t.Errorf("%s: shared is %t", name, shared)
		}
	}
}

func TestCompactionFreesSharedValues(t *testing.T) {
	const values, size = 64, 512 << 10
	g := newGauge(t)
	g.s.ShareValues(size)
	for i := range uint64(values) {
		if _, err := g.s.Put(&mvcc.PutRequest{Key: scattered(i % (values / 4)), Value: make([]byte, size)}, nil); err != nil {
			t.Fatal(err)
		}
	}
	g.atMost("full", 1.05, values*size)
	g.compact()
	g.work()
	g.atMost("compacted", 0.3, values*size)
}
