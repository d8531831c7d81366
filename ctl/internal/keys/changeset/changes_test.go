package changeset

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/server/api/historypb"
)

// startWithTimes is start for a test that needs the history service.
func startWithTimes(t *testing.T) fixture {
	if os.Getenv(proc.BinaryVariable) != "" {
		t.Skip("another server may record no times")
	}
	return start(t)
}

// intercepted returns a client whose unary calls pass through intercept.
func (f fixture) intercepted(intercept grpc.UnaryClientInterceptor) fixture {
	return connect(f.t, clientv3.Config{Endpoints: f.Client.Endpoints(), DialOptions: []grpc.DialOption{grpc.WithChainUnaryInterceptor(intercept)}})
}

// pause returns a time after every earlier change and before every later change.
func (f fixture) pause() Point {
	at := time.Now().Add(time.Millisecond)
	poll.Until(f.t, "the clock to advance", func() bool { return time.Since(at) > time.Millisecond })
	return Point{Time: at}
}

func eventTexts(events []Event) (texts []string) {
	for _, e := range events {
		texts = append(texts, fmt.Sprintf("%d %s %t %d bytes", e.Mod, e.Key, e.Deleted, len(e.Value)))
	}
	return texts
}

// A watch is the oracle. The values are so large that pages end inside transactions.
func TestChangesAgreeWithAWatch(t *testing.T) {
	f, rng := startWithTimes(t), rand.New(rand.NewPCG(1, 2))
	for range 30 {
		var ops []clientv3.Op
		for _, i := range rng.Perm(9)[:4] {
			key := fmt.Sprintf("%c/%d", 'a'+i%3, i/3)
			ops = append(ops, []clientv3.Op{clientv3.OpDelete(key), clientv3.OpPut(key, strings.Repeat("v", rng.IntN(300_000)))}[min(1, rng.IntN(4))])
		}
		must(f.Client.Txn(t.Context()).Then(ops...).Commit())
	}
	last := f.put("a/last", "")
	var watched []Event
	for r := range f.Client.Watch(t.Context(), "", clientv3.WithPrefix(), clientv3.WithRev(1)) {
		if deliver(r, last, func(e Event) { watched = append(watched, e) }) {
			break
		}
	}
	slices.Reverse(watched)
	for _, keys := range []Selection{{{Prefix: true}}, {{Key: "a/", Prefix: true}}, {must(ParsePattern("*/1"))}, {{Key: "a/", Prefix: true}, {Key: "c/2"}}} {
		for _, q := range []Query{{}, {Limit: 5}, {After: 10, UpTo: 20}} {
			q.Ranges, q.Match = keys.Bounds(), keys.Index().Has
			want := slices.DeleteFunc(slices.Clone(watched), func(e Event) bool { return !q.Match(e.Key) || e.Mod <= q.After || q.UpTo != 0 && e.Mod > q.UpTo })
			if len(q.Ranges) > 1 { // within a revision, the ranges are listed in turn
				slices.SortStableFunc(want, func(a, b Event) int { return int(b.Mod-a.Mod)*256 + int(a.Key[0]) - int(b.Key[0]) })
			}
			h := must(f.Changes(t.Context(), q))
			if q.Limit > 0 {
				if split := want[q.Limit].Mod == want[q.Limit-1].Mod; !h.More || h.Split != split {
					t.Errorf("%v: More is %t and Split is %t, want true and %t", keys, h.More, h.Split, split)
				}
				want = want[:q.Limit]
			}
			if diff := cmp.Diff(eventTexts(want), eventTexts(h.Events)); diff != "" {
				t.Errorf("%v, %+v: %s", keys, q, diff)
			}
		}
	}
}

func TestCompactionBetweenPages(t *testing.T) {
	f := startWithTimes(t)
	for range 4 {
		f.put("k", strings.Repeat("v", 400_000))
	}
	_, err := f.Changes(t.Context(), Query{Ranges: []Range{{Key: "k"}}, Progress: func(int) { must(f.Client.Compact(t.Context(), 5)) }})
	if err == nil || !strings.Contains(err.Error(), "a compaction removed changes") {
		t.Errorf("got %v", err)
	}
}

func TestAttributions(t *testing.T) {
	f, ctx := startWithTimes(t), t.Context()
	entries := numbered("", attributedKeysMax+1)
	must(f.Apply(ctx, must(f.PlanImport(ctx, entries, nil, false)), ApplyOptions{Steps: true}))
	between := f.pause().Time
	revision := f.put(entries[attributedKeysMax].Key, "later")
	must(f.Client.Compact(ctx, revision))
	keys := []string{"missing"}
	for _, e := range entries {
		keys = append(keys, e.Key)
	}
	got := must(f.Attributions(ctx, keys, revision))
	if len(got) != len(keys) || got[0] != (Attribution{}) {
		t.Fatalf("got %d attributions for %d keys, and %+v for a missing key", len(got), len(keys), got[0])
	}
	for i, a := range got[1:] {
		if a.Time.IsZero() || a.Time.After(between) != (i == attributedKeysMax) {
			t.Fatalf("key %d has the time %v; only the last key was changed after %v", i, a.Time, between)
		}
	}
	if _, err := f.Attributions(ctx, keys, revision-1); !errors.As(err, new(*RevisionError)) {
		t.Errorf("at a compacted revision: %v", err)
	}
}

func TestMomentOfSeveralRanges(t *testing.T) {
	f, ctx := startWithTimes(t), t.Context()
	ranges := []Range{{Key: "a"}, {Key: "b"}}
	f.put("a", "good")
	f.put("other", "")
	good := f.put("b", "good")
	f.put("other", "")
	at := f.pause()
	bad := f.put("a", "bad")
	f.put("other", "")
	f.put("b", "bad")
	if m := must(f.MomentOf(ctx, ranges, at)); m.Doubt() != "" || m.Latest < good || m.Latest >= bad {
		t.Errorf("got %+v, want a revision from %d and below %d", m, good, bad)
	}
	if _, err := f.MomentOf(ctx, ranges, Point{Time: time.Now().Add(time.Hour)}); err == nil || !strings.Contains(err.Error(), "in the future") {
		t.Errorf("in an hour: %v", err)
	}

	// The clock went back between the two bad puts, so that each range alone is unambiguous.
	wrongClock := f.intercepted(func(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		if r, ok := request.(*historypb.RevisionAtRequest); ok && string(r.Key) == "b" {
			r.Time = time.Now().Add(time.Second).UnixMilli()
		}
		return call(ctx, method, request, reply, conn, opts...)
	})
	if m := must(wrongClock.MomentOf(ctx, ranges, at)); m.Doubt() == "" || m.Earliest >= bad || m.Latest <= bad {
		t.Errorf("got %+v, want revisions on both sides of %d", m, bad)
	}
}

func TestWithoutTheHistoryService(t *testing.T) {
	f := start(t).withoutHistory()
	for _, key := range []string{"a", "b", "a", "b", "a"} {
		f.put(key, key)
	}
	for q, want := range map[*Query]string{{After: 3}: "6=a 5=b 4=a", {Limit: 2}: "6=a 5=b more", {After: 4, Limit: 2}: "6=a 5=b"} {
		q.Ranges = []Range{{Key: "a"}, {Key: "b"}}
		if h := must(f.Changes(t.Context(), *q)); historyText(h) != want || h.Attributed {
			t.Errorf("%+v: got %+v, want %s", q, h, want)
		}
	}
	if _, err := f.Changes(t.Context(), Query{Ranges: []Range{{"a", "b"}}}); !errors.Is(err, ErrNoTimes) {
		t.Errorf("the changes of a range: %v", err)
	}
}
