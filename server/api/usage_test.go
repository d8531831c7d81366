package api

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
)

func (t *tester) usageOf(ctx context.Context, q diagnosis.UsageRequest, keys ...string) (usage *diagnosis.Usage, err error) {
	for _, key := range keys {
		if _, err := t.svc.Put(bg, &pb.PutRequest{Key: []byte(key)}); err != nil {
			t.Fatal(err)
		}
	}
	return t.svc.scanUsage(ctx, &q, new(scanProgress))
}

func TestUsageGroupsChildren(t *testing.T) {
	keys := strings.Fields("/a /a/ /a/x/1 /a/x/1 /a/x/1 /a/y /ab /b/1 /b/2 c::d")
	for _, c := range []struct {
		prefix, separator string
		depth             int
		want              string // the three largest children, with their versions
	}{
		{"", "/", 1, "/a/=5 /b/=2 c::d=1 +2"},
		{"", "/", 2, "/a/x/=3 /a/y=1 /b/1=1 +5"},
		{"/a", "/", 1, "/a/x/=3 /a/y=1 /a/=1 +2"},
		{"c", "::", 1, "c::d=1 +0"},
		{"\xff", "/", 1, "+0"},
	} {
		s := newTester(t)
		u, err := s.usageOf(bg, diagnosis.UsageRequest{Prefix: []byte(c.prefix), Separator: []byte(c.separator), Depth: c.depth, Limit: 3}, keys...)
		got := ""
		for _, child := range ok(s, u, err).Children {
			got += fmt.Sprintf("%s=%d ", child.Text, child.Versions)
		}
		if got += fmt.Sprint("+", u.OtherChildren); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

// A child prefix has exactly the keys that begin with it.
func FuzzUsage(f *testing.F) {
	f.Add("a a/ a// a//b a/b a/b/c b", "a", "/", 1)
	f.Add(":::a ::a :a: \xff\xff", "", "::", 2)
	f.Fuzz(func(t *testing.T, list, prefix, separator string, depth int) {
		q, keys := diagnosis.UsageRequest{Prefix: []byte(prefix), Separator: []byte(separator), Depth: depth, Limit: 4}, strings.Fields(list)
		if q.Validate() != nil || len(list) > diagnosis.KeyBytesMax {
			return
		}
		s := newTester(t)
		u, err := s.usageOf(bg, q, keys...)
		for _, row := range append(ok(s, u, err).Children, diagnosis.UsageRow{Key: diagnosis.Key{Text: prefix}, IsPrefix: true, Size: u.Total}) {
			var want int64
			for _, key := range keys {
				if key == row.Raw() || row.IsPrefix && strings.HasPrefix(key, row.Raw()) {
					want += int64(len(key)) + 64
				}
			}
			if row.Bytes() != want {
				t.Errorf("%+v, want %d bytes", row, want)
			}
		}
	})
}

// leftDuringScan never closes Done, so it ends no wait before the scan.
type leftDuringScan struct{ context.Context }

func (leftDuringScan) Err() error { return context.Canceled }

func TestUsageStopsWhenItsCallerLeaves(t *testing.T) {
	var keys []string
	for i := range 4 * yieldKeys {
		keys = append(keys, fmt.Sprint(i))
	}
	u, err := newTester(t).usageOf(leftDuringScan{bg}, diagnosis.UsageRequest{Separator: []byte("/"), Depth: 1, Limit: 1}, keys...)
	if !errors.Is(err, context.Canceled) || u.Total.Keys > yieldKeys {
		t.Errorf("%v after %d keys", err, u.Total.Keys)
	}
}
