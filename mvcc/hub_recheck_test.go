package mvcc

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
)

// TestRecheckCancelsWatches: watchers without a permission end with the reason, live or behind;
// the others go on, and nothing that comes later reaches those that ended.
func TestRecheckCancelsWatches(t *testing.T) {
	store := NewStore(Options{})
	hub := NewHub(store, HubOptions{})
	var got []string
	emit := func(id StreamID, rs []WatchResponse) {
		for _, r := range rs {
			line := fmt.Sprintf("%d/%d", id, r.ID)
			if r.Canceled {
				line += " canceled " + r.CancelReason
			}
			for _, ev := range r.Events {
				line += fmt.Sprintf(" %s@%d", ev.KV.Key, ev.KV.ModRevision)
			}
			got = append(got, line)
		}
	}
	put := func(key string) {
		if _, err := store.Put(&PutRequest{Key: []byte(key), Value: []byte("v")}, nil); err != nil {
			t.Fatal(err)
		}
		hub.Publish(emit)
	}
	put("a")
	for _, id := range []StreamID{1, 2} {
		hub.Open(id)
		hub.Grant(id, Credit{Responses: 100, Bytes: 1 << 20})
		for _, w := range []WatchRequest{
			{Key: []byte("a"), ID: AutoWatchID}, {Key: []byte("a"), End: []byte("c"), ID: AutoWatchID}, {Key: []byte("b"), End: []byte{0}, ID: AutoWatchID},
			{Key: []byte("a"), End: []byte("c"), StartRevision: 1, ID: AutoWatchID}, // behind
		} {
			hub.Create(id, &w)
		}
	}
	var asked []string
	hub.Recheck(func(id StreamID, key, end []byte) string {
		asked = append(asked, fmt.Sprintf("%d %q %q", id, key, end))
		if id == 1 && string(key) == "a" {
			return "no"
		}
		return ""
	}, emit)
	slices.Sort(asked)
	if want := []string{`1 "a" ""`, `1 "a" "c"`, `1 "a" "c"`, `1 "b" "\x00"`, `2 "a" ""`, `2 "a" "c"`, `2 "a" "c"`, `2 "b" "\x00"`}; !slices.Equal(asked, want) {
		t.Errorf("asked %q", asked)
	}
	if want := []string{"1/3 canceled no", "1/1 canceled no", "1/0 canceled no"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	got = nil
	put("a")
	put("b")
	for hub.Step(100, emit) {
	}
	slices.Sort(got)
	if want := []string{"1/2 b@4", "2/0 a@3", "2/1 a@3", "2/1 b@4", "2/2 b@4", "2/3 a@2 a@3 b@4"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if hub.Watchers() != 5 || hub.Behind() != 0 {
		t.Errorf("%d watchers, %d behind", hub.Watchers(), hub.Behind())
	}
}

func TestFinalProgress(t *testing.T) {
	store := NewStore(Options{})
	hub := NewHub(store, HubOptions{})
	hub.Open(1)
	hub.Grant(1, Credit{Responses: 2, Bytes: 1 << 20})
	keys := []string{"idle", "old", "recent", "undelivered"}
	for _, key := range keys {
		hub.Create(1, &WatchRequest{Key: []byte(key), ID: AutoWatchID})
	}
	hub.Create(1, &WatchRequest{Key: []byte("future"), StartRevision: 9, ID: AutoWatchID})
	for _, key := range keys[1:] { // revisions 2 to 4
		if _, err := store.Put(&PutRequest{Key: []byte(key)}, nil); err != nil {
			t.Fatal(err)
		}
		hub.Publish(func(StreamID, []WatchResponse) {})
	}
	if got := hub.FinalProgress(1); len(got) > 0 {
		t.Errorf("without a compaction: got %+v", got)
	}
	if err := store.Compact(4); err != nil {
		t.Fatal(err)
	}
	want := []WatchResponse{{ID: 0, Revision: 4}, {ID: 1, Revision: 4}}
	if got := hub.FinalProgress(1); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	hub.Close(1)
	if got := hub.FinalProgress(1); len(got) > 0 {
		t.Errorf("for a closed stream: got %+v", got)
	}
}
