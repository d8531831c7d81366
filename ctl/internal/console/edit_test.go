package console

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

func TestSave(t *testing.T) {
	endpoint, client := startMember(t)
	s := startConsole(t, false, endpoint)
	lease, err := client.Grant(t.Context(), 3600)
	must(t, err)
	for _, raw := range awkward {
		k := key("k" + raw)
		ok(t)(client.Put(t.Context(), string(k), raw, clientv3.WithLease(lease.ID)))
		shown := ask[record](t, s, "get", fields{"key": k})
		shown.Value.Text += "!"
		after := ask[saved](t, s, "save", fields{"key": k, "seen": shown.Modified, "value": shown.Value})
		r, err := client.Get(t.Context(), string(k))
		must(t, err)
		if kv := r.Kvs[0]; after.Conflict || string(kv.Value) != raw+"!" || kv.Lease != int64(lease.ID) || kv.ModRevision != after.Current.Modified {
			t.Errorf("%q became %v; the response is %+v", raw, kv, after)
		}
	}

	seen := put(t, client, "c", "old")
	theirs := put(t, client, "c", "theirs")
	mine := value{"mine", formText}
	for _, seen := range []int64{0, seen} {
		if r := ask[saved](t, s, "plan-save", fields{"key": "c", "seen": seen, "value": mine}); !r.Conflict {
			t.Errorf("preview, seen %d: %+v", seen, r)
		}
		r := ask[saved](t, s, "save", fields{"key": "c", "seen": seen, "value": mine})
		if !r.Conflict || stored(t, client, "c") != "theirs" || textOf(r.Lines) != "-«theirs»|+«mine»" {
			t.Errorf("seen %d: %+v", seen, r)
		}
	}
	if r := ask[saved](t, s, "plan-save", fields{"key": "c", "seen": theirs, "value": mine}); r.Conflict || stored(t, client, "c") != "theirs" || textOf(r.Lines) != "-«theirs»|+«mine»" {
		t.Errorf("preview: %+v", r)
	}
	for range 2 { // the second attempt repeats one whose response was lost
		if r := ask[saved](t, s, "save", fields{"key": "c", "seen": theirs, "value": mine}); r.Conflict || r.Current.Modified != theirs+1 {
			t.Errorf("overwrite: %+v", r)
		}
	}
	if r := ask[saved](t, s, "save", fields{"key": "gone", "seen": seen, "value": mine}); !r.Conflict || stored(t, client, "gone") != "(absent)" {
		t.Errorf("a deleted key: %+v", r)
	}
	wantFailure(t, s, "save", fields{"key": "new", "value": mine, "syntax": "json"}, kindInvalid, "The syntax check failed")
	wantFailure(t, s, "save", fields{"key": "new", "value": value{`\q`, formEscaped}}, kindInvalid, "backslash")
	wantFailure(t, s, "save", fields{"key": "new", "value": value{strings.Repeat("x", 3<<20), formText}}, kindRefused, "--max-request-bytes")
	if got := stored(t, client, "new"); got != "(absent)" {
		t.Errorf("a refused value was written: %.20s", got)
	}
}

func TestDelete(t *testing.T) {
	endpoint, client := startMember(t)
	s := startConsole(t, false, endpoint)
	seen := put(t, client, "a", "", "a/1", "", "a/2/3", "", "a0", "")
	if plan := ask[outcome](t, s, "plan-delete", fields{"key": "a/"}); plan.Count != 2 || plan.Revision != seen {
		t.Errorf("plan: %+v", plan)
	}
	later := put(t, client, "a/unseen", "", "a", "changed")
	wantFailure(t, s, "delete-prefix", fields{"key": "a/", "seen": seen}, kindConflict, "Nothing was deleted")
	wantFailure(t, s, "delete", fields{"key": "a", "seen": seen}, kindConflict, "Nothing was deleted")
	wantFailure(t, s, "delete-prefix", fields{"key": "", "seen": later}, kindInvalid, "all keys")
	if r := ask[outcome](t, s, "delete", fields{"key": "a", "seen": later}); r.Count != 1 {
		t.Errorf("delete: %+v", r)
	}
	if r := ask[outcome](t, s, "delete-prefix", fields{"key": "a/", "seen": later}); r.Count != 3 || stored(t, client, "a0") != "" {
		t.Errorf("delete-prefix: %+v", r)
	}
}

func TestHistoryPages(t *testing.T) {
	endpoint, client := startMember(t)
	s := startConsole(t, false, endpoint)
	var want []string
	first := put(t, client, "k", "0")
	for i := 1; i < 2*eventsMax+1; i++ {
		put(t, client, "k", fmt.Sprint(i))
		want = append(want, fmt.Sprintf("change -«%d»|+«%d»", i-1, i))
	}
	ok(t)(client.Delete(t.Context(), "k"))
	want[0], want = "oldest +1", append(want, "delete -40")
	ok(t)(client.Compact(t.Context(), first+1))
	var got []string
	var page keyHistory
	for more := true; more; more = page.Older != 0 {
		page = ask[keyHistory](t, s, "history", fields{"key": "k", "revision": page.Older})
		for _, e := range page.Events {
			got = append(got, fmt.Sprint(e.Kind, " ", textOf(e.Lines)))
		}
	}
	slices.Reverse(got)
	if !slices.Equal(got, want) || page.Compacted != first+1 {
		t.Errorf("compacted at %d:\n%q\nwant\n%q", page.Compacted, got, want)
	}
}

func TestRollback(t *testing.T) {
	endpoint, client := startMember(t)
	s := startConsole(t, false, endpoint)
	q := fields{"key": "a/", "prefix": true, "revision": put(t, client, "a/kept", "old")}
	for batch := range 2 { // more changes than one transaction takes
		var pairs []string
		for i := range 100 {
			pairs = append(pairs, fmt.Sprintf("a/%d%02d", batch, i), "")
		}
		put(t, client, append(pairs, "a/kept", "new")...)
	}
	plan := ask[preview](t, s, "plan-rollback", q)
	q["seen"] = plan.Revision
	if deleted := plan.Groups[0]; plan.Count != 201 || deleted.Kind != "delete" || deleted.Count != 200 || len(deleted.Changes)+len(deleted.Names) != 200 {
		t.Errorf("the plan has %d changes, and starts with %+v", plan.Count, deleted)
	}
	wantFailure(t, s, "rollback", q, kindSteps, "Nothing was rolled back")
	put(t, client, "a/000", "unseen")
	q["steps"] = true
	wantFailure(t, s, "rollback", q, kindConflict, "an earlier attempt or another client changed a/000")
	q["seen"] = ask[preview](t, s, "plan-rollback", q).Revision
	if r := ask[outcome](t, s, "rollback", q); r.Count != 201 || stored(t, client, "a/kept") != "old" || stored(t, client, "a/199") != "(absent)" {
		t.Errorf("rollback: %+v", r)
	}
}
