package state

import (
	"errors"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-db/holdfast/mvcc"
)

// guardedPut is a transaction like Kubernetes's updates, which writes a key that has fewer than the given versions.
func guardedPut(key string, versions int64) *mvcc.TxnRequest {
	return &mvcc.TxnRequest{
		Compare: []mvcc.Compare{{Key: []byte(key), Target: mvcc.CompareVersion, Op: mvcc.CompareLess, Number: versions}},
		Success: []mvcc.Op{{Put: put(key, "guarded", 0)}},
		Failure: []mvcc.Op{{Range: &mvcc.RangeRequest{Key: []byte(key)}}},
	}
}

func (f *fixture) commands(count int, body func(i int) Body) (batch []Encoded) {
	for i := range count {
		batch = append(batch, Encoded{ID: f.id(), Term: f.now, Body: AppendBody(nil, body(i))})
	}
	return batch
}

func TestApplyAllocations(t *testing.T) {
	const commands, warmUp, runs = 100, 40, 20
	puts := func(i int) Body { return put(fmt.Sprint(i), "value", 0) }
	txns := func(i int) Body { return guardedPut(fmt.Sprint(i), 1000) }
	for _, c := range []struct {
		body    func(int) Body
		awaited bool
		limit   float64
	}{{puts, false, 0.2}, {puts, true, 1.2}, {txns, false, 2.2}, {txns, true, 3.2}} {
		f := newFixture(t)
		f.options.Awaited = func(RequestID) bool { return c.awaited }
		var entries [][]byte
		for range warmUp + runs + 1 {
			entries = append(entries, AppendBatch(nil, f.commands(commands, c.body)))
		}
		apply := func() {
			if err := f.Apply(f.applied+1, f.now, entries[f.applied], func(RequestID, *Result) {}); err != nil {
				t.Fatal(err)
			}
		}
		for range warmUp {
			apply()
		}
		if got := testing.AllocsPerRun(runs, apply) / commands; got > c.limit {
			t.Errorf("%T, awaited %v: %.2f allocations per command, want at most %v", c.body(0), c.awaited, got, c.limit)
		}
		if want := int64(1 + commands*len(entries)); f.Revision() != want {
			t.Errorf("revision %d, want %d", f.Revision(), want)
		}
	}
}

// mixedBody returns requests of every type that the decoder reuses, including lists that exceed an arena.
func mixedBody(i int) Body {
	key := fmt.Sprint(i % 7)
	switch i % 5 {
	case 0:
		return &mvcc.PutRequest{Key: []byte(key), Value: fmt.Append(nil, i), PrevKV: i%2 == 0}
	case 1:
		return &mvcc.DeleteRangeRequest{Key: []byte(key), PrevKV: true}
	case 2:
		nested := &mvcc.TxnRequest{}
		for j := range 3 * i {
			nested.Success = append(nested.Success, mvcc.Op{Txn: guardedPut(fmt.Sprint(j), 3)})
		}
		return nested
	}
	return guardedPut(key, 2)
}

// The oracle is a store that gets the requests without encoding. Results are compared last, because a caller may keep them.
func TestLongEntry(t *testing.T) {
	f, oracle := newFixture(t), mvcc.NewStore(mvcc.Options{})
	f.options.Awaited = func(id RequestID) bool { return id.Seq%4 != 0 }
	batch, want := f.commands(3*lookaheadMax, mixedBody), map[RequestID]*Result{}
	if err := f.Apply(1, f.now, AppendBatch(nil, batch), f.reply); err != nil {
		t.Fatal(err)
	}
	for i, c := range batch {
		r := &Result{}
		switch b := mixedBody(i).(type) {
		case *mvcc.PutRequest:
			r.Put, r.Err = oracle.Put(b, nil)
		case *mvcc.DeleteRangeRequest:
			r.Delete, r.Err = oracle.DeleteRange(b, nil)
		case *mvcc.TxnRequest:
			r.Txn, r.Err = oracle.Txn(b, nil)
		}
		r.Revision = oracle.Revision()
		if f.options.Awaited(c.ID) {
			want[c.ID] = r
		}
	}
	if diff := cmp.Diff(want, f.replies); diff != "" || f.store.Hash() != oracle.Hash() {
		t.Errorf("hash %x, want %x; results (-want +got):\n%s", f.store.Hash(), oracle.Hash(), diff)
	}
}

func TestApplyStopsAtMalformedCommand(t *testing.T) {
	const count = 2 * lookaheadMax
	for bad := range count + 1 {
		f := newFixture(t)
		batch := f.commands(count, func(int) Body { return put("k", "v", 0) })
		data := append(AppendBatch(nil, batch), 0) // a trailing byte
		if bad < count {
			batch[bad].Body = batch[bad].Body[:3]
			data = AppendBatch(nil, batch)
		}
		err := f.Apply(1, f.now, data, f.reply)
		if !errors.Is(err, ErrMalformed) || len(f.replies) != bad || f.Revision() != int64(1+bad) {
			t.Errorf("malformed after %d commands: %d replies, revision %d, error %v", bad, len(f.replies), f.Revision(), err)
		}
	}
}
