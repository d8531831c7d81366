package mvcc

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// loggedChange is a change as the test remembers it.
type loggedChange struct {
	rev         Revision
	key         string
	value, prev string // empty if the key doesn't exist
	by          Attribution
}

// timedHistory writes random changes to a store, and lists those changes independently.
type timedHistory struct {
	t      *testing.T
	random *rand.Rand
	store  *Store
	values map[string]string
	log    []loggedChange
}

func (h *timedHistory) key() string { return fmt.Sprintf("%03d", h.random.IntN(400)) }

func (h *timedHistory) attribution() Attribution {
	time := 1 + h.random.Int64N(TimeMax)
	return []Attribution{{}, {Time: time}, {Time: time, Lease: -time}, {Time: time, User: h.key()}}[h.random.IntN(4)]
}

func (h *timedHistory) record(sub int, key, value string, by Attribution) {
	h.log = append(h.log, loggedChange{Revision{Main: h.store.Revision(), Sub: int64(sub)}, key, value, h.values[key], by})
	h.values[key] = value
}

func (h *timedHistory) step() {
	by, key := h.attribution(), h.key()
	h.store.SetAttribution(by)
	switch choice := h.random.IntN(200); {
	case choice == 0:
		_ = h.store.Compact(1 + h.random.Int64N(h.store.Revision())) // may be below an earlier compaction
	case choice == 1:
		h.delete(key, by)
		_ = h.store.Compact(h.store.Revision())
	case choice == 2:
		h.reload()
	case choice < 20:
		h.store.CompactStep(200)
	case choice < 30:
		h.delete(key, by)
	default:
		value := fmt.Sprint(len(h.log))
		mustPut(h.t, h.store, []byte(key), []byte(value))
		h.record(0, key, value, by)
	}
}

// delete deletes up to ten keys.
func (h *timedHistory) delete(key string, by Attribution) {
	deleted, _ := h.store.DeleteRange(&DeleteRangeRequest{Key: []byte(key), End: []byte(key[:2] + ":"), PrevKV: true}, nil)
	for sub, kv := range deleted.Prev {
		h.record(sub, string(kv.Key), "", by)
	}
}

func (h *timedHistory) reload() {
	v := h.store.View()
	e := v.Exporter()
	e.Close()
	l, err := NewLoader(e.Meta(), Options{ChunkBytes: 4096})
	if err != nil {
		h.t.Fatal(err)
	}
	l.ExpectUser(h.key())
	if err := v.Export(l.Add); err != nil {
		h.t.Fatal(err)
	}
	if h.store, err = l.Finish(); err != nil || h.store.Hash() != v.Hash() || h.store.TimedSince() != v.TimedSince() {
		h.t.Fatalf("the loaded store differs: %v", err)
	}
}

func (h *timedHistory) want(keys span, after int64, before Revision) (list []loggedChange) {
	compacted, older := h.store.CompactRevision(), map[string]bool{}
	for _, c := range slices.Backward(h.log) {
		if c.rev.Main <= compacted {
			discarded := older[c.key] || c.value == "" && c.rev.Main < compacted
			older[c.key], c.prev = true, ""
			if discarded {
				continue
			}
		}
		if keys.contains([]byte(c.key)) && c.rev.Main > after && (before == Revision{} || c.rev.Less(before)) {
			list = append(list, c)
		}
	}
	return list
}

func (h *timedHistory) check() {
	key, after, before := []byte(h.key()), h.random.Int64N(2)*h.random.Int64N(h.store.Revision()), Revision{}
	end := [][]byte{nil, {0}, []byte(h.key()), append(key[:3:3], 'z')}[h.random.IntN(4)]
	if h.random.IntN(2) == 0 {
		before = h.log[h.random.IntN(len(h.log))].rev
	}
	v := h.store.View()
	var got []loggedChange
	for c := range v.Changes(key, end, after, before) {
		change := loggedChange{rev: c.Revision, key: string(c.KV.Key), value: string(c.KV.Value), by: c.Attribution}
		if c.Prev != nil {
			change.prev = string(c.Prev.Value)
		}
		if by, ok := v.AttributionAt(c.KV.Key, c.Revision.Main); !ok || by != c.Attribution {
			h.t.Fatalf("AttributionAt: %+v, %v for %+v", by, ok, change)
		}
		got = append(got, change)
	}
	if want := h.want(spanOf(key, end), after, before); !slices.Equal(got, want) {
		h.t.Fatalf("[%q, %q) after %d before %v, compacted at %d:\ngot  %v\nwant %v", key, end, after, before, v.CompactRevision(), got, want)
	}
}

func TestChangesSurviveCompactionsAndSnapshots(t *testing.T) {
	for seed := range uint64(12) {
		h := timedHistory{t: t, random: rand.New(rand.NewPCG(seed, 0)), store: NewStore(Options{ChunkBytes: 4096}), values: map[string]string{}}
		for i := range 1500 {
			h.step()
			if i%10 == 9 {
				h.check()
			}
		}
	}
}

func TestUserTableIsBounded(t *testing.T) {
	s := NewStore(Options{})
	for i := range usersMax + 10 {
		by := Attribution{Time: 1, User: fmt.Sprint(i)}
		s.SetAttribution(by)
		mustPut(t, s, []byte("k"), nil)
		if got, _ := s.View().AttributionAt([]byte("k"), s.Revision()); got != by {
			t.Fatalf("got %+v, want %+v", got, by)
		}
	}
	if len(s.users.userNames) != usersMax {
		t.Fatalf("%d names", len(s.users.userNames))
	}
}

func TestRevisionAt(t *testing.T) {
	const now, minute, future = 1000, 60_000, 1_000_000
	exact := func(rev int64) Moment { return Moment{Earliest: rev, Latest: rev, Recorded: true} }
	either := func(earliest, latest int64) Moment { return Moment{Earliest: earliest, Latest: latest, Recorded: true} }
	tooOld := func(rev int64) Moment { return Moment{Earliest: rev, Latest: rev, Recorded: true, TooOld: true} }
	for name, c := range map[string]struct {
		times         []int64 // of the puts at revision 2, 3, …; a negative time belongs to a key outside the range
		compact, time int64
		want          Moment
	}{
		"between changes":                   {[]int64{10, 20, 30}, 0, 25, exact(3)},
		"at a change":                       {[]int64{10, 20, 30}, 0, 20, exact(3)},
		"after all changes":                 {[]int64{10, 20, -30}, 0, 25, exact(4)},
		"before the first record":           {[]int64{10, 20}, 0, 9, tooOld(1)},
		"no times":                          {[]int64{0, 0}, 0, 9, Moment{Earliest: 1, Latest: 3, TooOld: true}},
		"after the upgrade":                 {[]int64{0, 0, -10, 20}, 0, 15, exact(4)},
		"before the upgrade":                {[]int64{0, 0, -10, 20}, 0, 5, Moment{Earliest: 1, Latest: 3, Recorded: true, TooOld: true}},
		"compacted at the upgrade":          {[]int64{0, 0, -10, 20}, 3, 15, exact(4)},
		"after the compacted revision":      {[]int64{10, -20, 30}, 3, 25, exact(3)},
		"before the compacted revision":     {[]int64{10, -20, 30}, 3, 15, tooOld(3)},
		"clock went back":                   {[]int64{10, 40, 20, 50}, 0, 30, either(2, 4)},
		"later than the wrong clock":        {[]int64{10, 40, 20, 50}, 0, 45, exact(4)},
		"clock went back for another key":   {[]int64{10, -40, 20, 50}, 0, 30, exact(4)},
		"beside a time in the future":       {[]int64{10, future, 20, 30}, 0, 15, either(2, 3)},
		"later than a time in the future":   {[]int64{10, future, 20, 30}, 0, 25, exact(4)},
		"a minute ahead is believed":        {[]int64{10, now + minute, 20, 30}, 0, 25, either(2, 4)},
		"more than a minute ahead is not":   {[]int64{10, now + minute + 1, 20, 30}, 0, 25, exact(4)},
		"the caller's clock is far behind":  {[]int64{10, future, 2 * future}, 0, future, exact(3)},
		"compacted at a time in the future": {[]int64{10, future, 20, 30}, 3, 25, exact(4)},
	} {
		s := NewStore(Options{})
		for _, time := range c.times {
			s.SetAttribution(Attribution{Time: max(time, -time)})
			mustPut(t, s, []byte(map[bool]string{true: "in", false: "out"}[time >= 0]), nil)
		}
		if err := s.Compact(c.compact); err != nil {
			t.Fatal(err)
		}
		if got := s.View().RevisionAt([]byte("i"), []byte("j"), c.time, now); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

// A large deletion is followed by so many unrelated changes that the walk turns to the index.
func TestChangesOfALargeRevision(t *testing.T) {
	const keys = 50_000
	s := numberedStore(t, keys)
	if _, err := s.DeleteRange(&DeleteRangeRequest{Key: []byte("k/"), End: []byte("k0")}, nil); err != nil {
		t.Fatal(err)
	}
	deletion := s.Revision()
	for range 20_000 {
		mustPut(t, s, []byte("other"), nil)
	}
	changes := func(limit int) (n int) {
		for c := range s.View().Changes(numberedKey(1000), numberedKey(keys-1000), 0, Revision{}) {
			if want := numberedKey(keys - 1001 - n%(keys-2000)); string(c.KV.Key) != string(want) || (c.KV.Version == 0) != (n < keys-2000) {
				t.Fatalf("change %d is %+v, want key %s", n, c, want)
			}
			n++
			if n == limit {
				break
			}
		}
		return n
	}
	if bytes := allocated(func() { changes(1) }); bytes > 4<<20 {
		t.Errorf("the first change allocates %d bytes", bytes)
	}
	if n := changes(-1); n != 2*(keys-2000) {
		t.Errorf("%d changes", n)
	}
	if err := s.Compact(deletion); err != nil {
		t.Fatal(err)
	}
	finishCompactions(t, s)
	if n := changes(-1); n != keys-2000 {
		t.Errorf("%d changes after the compaction", n)
	}
}

// A page may start before or inside a large revision, and then has no change from that position on.
func TestChangesResumeInALargeRevision(t *testing.T) {
	const keys, first, inRange = 6000, 1500, 3000
	s := NewStore(Options{ChunkBytes: 4096})
	for i := range keys {
		mustPut(t, s, numberedKey(i), nil)
	}
	if _, err := s.DeleteRange(&DeleteRangeRequest{Key: []byte("k/"), End: []byte("k0")}, nil); err != nil {
		t.Fatal(err)
	}
	for _, sub := range []int64{0, first / 2, keys / 2, keys - 1} {
		last, n := Revision{Main: s.Revision(), Sub: sub}, int64(0)
		for c := range s.View().Changes(numberedKey(first), numberedKey(first+inRange), 0, last) {
			if !c.Revision.Less(last) {
				t.Fatalf("from deletion %d: %v follows %v", sub, c.Revision, last)
			}
			last = c.Revision
			n++
		}
		if want := min(max(sub-first, 0), inRange) + inRange; n != want {
			t.Errorf("from deletion %d: %d changes, want %d", sub, n, want)
		}
	}
}

// If the compacted revision wrote a key twice, only the last write remains, even before physical compaction.
func TestChangesOfAKeyWrittenTwice(t *testing.T) {
	s, key := NewStore(Options{}), []byte("k")
	put := func(value string) Op { return Op{Put: &PutRequest{Key: key, Value: []byte(value)}} }
	if _, err := s.Txn(&TxnRequest{Success: []Op{put("first"), put("last")}}, nil); err != nil {
		t.Fatal(err)
	}
	if err := s.Compact(s.Revision()); err != nil {
		t.Fatal(err)
	}
	if got := slices.Collect(s.View().Changes(key, nil, 0, Revision{})); len(got) != 1 || string(got[0].KV.Value) != "last" {
		t.Errorf("got %+v, want only the last write", got)
	}
}
