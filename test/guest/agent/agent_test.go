//go:build linux

package agent

import (
	"errors"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

func stored(puts ...ack) (kvs []*mvccpb.KeyValue) {
	for _, p := range puts {
		kvs = append(kvs, &mvccpb.KeyValue{Key: []byte(p.Key), Value: value(p.Key, p.Number), ModRevision: p.Revision})
	}
	return kvs
}

func TestCompare(t *testing.T) {
	first := ack{"large/0", 1, 2}
	small := ack{"small/2", 2, 3}
	second := ack{"large/0", 4, 4}
	flipped := stored(second, small)
	flipped[0].Value[largeBytes-1] ^= 1
	swapped := stored(second, small)
	swapped[1].Value = value("small/9", 2)
	for _, c := range []struct {
		name   string
		stored []*mvccpb.KeyValue
		want   string
	}{
		{"everything", stored(second, small), ""},
		{"unacknowledged puts", stored(ack{"large/0", 5, 5}, small, ack{"small/6", 6, 6}), ""},
		{"a put that timed out and was applied late", stored(ack{"large/0", 3, 5}, small), ""},
		{"an empty store", nil, "lost 3 of 3"},
		{"a missing key", stored(second), "lost 1 of 3 acknowledged writes, first small/2"},
		{"an older value", stored(first, small), "lost 1 of 3 acknowledged writes, first large/0 at revision 4"},
		{"another put at the revision", stored(ack{"large/0", 5, 4}, small), "lost 1 of 3"},
		{"a put at another revision", stored(second, ack{"small/2", 2, 7}), "lost 1 of 3"},
		{"a flipped bit", flipped, "large/0 has a value that was never sent"},
		{"another key's value", swapped, "small/2 has a value that was never sent"},
	} {
		err := compare([]ack{first, small, second}, c.stored)
		if (err == nil) != (c.want == "") || err != nil && !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.name, err, c.want)
		}
	}
}

func TestAckSurvivesItsMark(t *testing.T) {
	want := ack{"large/17", 12345, 678}
	got, err := parseAck(strings.TrimPrefix(want.mark(), ackPrefix))
	if err != nil || got != want || strings.Contains(want.mark(), " ") {
		t.Errorf("%q gives %v, %v", want.mark(), got, err)
	}
}

func TestChoiceOfCuts(t *testing.T) {
	points := []int{10, 20, 30, 40, 50, 60, 70, 80, 90, 100, 110, 120}
	if got := around(points, []int{5, 11, 115}); !slices.Equal(got, []int{10, 20, 30, 40, 50, 60, 100, 110, 120}) {
		t.Errorf("around: %v", got)
	}
	if got := between(slices.Clone(points), 20, 40); !slices.Equal(got, []int{20, 30}) {
		t.Errorf("between: %v", got)
	}
	random := rand.New(rand.NewPCG(1, 0))
	for n, want := range map[int]int{4: 4, 99: len(points)} {
		cuts := spread(random, "", n, points)
		if len(cuts) != want {
			t.Fatalf("%d cuts, want %d", len(cuts), want)
		}
		for i, c := range cuts {
			if size := len(points) / want; !slices.Contains(points[i*size:][:size], c.index) {
				t.Errorf("cut %d of %d is at %d", i, want, c.index)
			}
		}
	}
}

func TestDifferences(t *testing.T) {
	got := differences(map[string]string{"a": "1", "b": "2", "c": "3"}, map[string]string{"b": "2", "c": "4", "d": "5", "e.open": "6"})
	if want := []string{"a is missing", "c was 3, and is 4", "d is back"}; !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestSelectionReachesTheGuest(t *testing.T) {
	for pattern, want := range map[string][]Part{
		"^load/xfs": {{Name: "control/xfs"}, {Name: "load/xfs"}},
		"^cluster":  {{Name: "control/ext4"}, {Name: "control/xfs"}, {Name: "control/btrfs"}, {Name: "cluster"}},
		"upgrade":   packageParts(),
		"always":    {{Name: "restarts/always"}},
		".":         Parts(),
	} {
		got, seed := parseArguments("quiet " + Arguments(Select(regexp.MustCompile(pattern)), 7) + "\n")
		if seed != 7 || !slices.EqualFunc(got, want, func(a, b Part) bool { return a.Name == b.Name }) {
			t.Errorf("%s: got %s", pattern, Arguments(got, seed))
		}
	}
}

func TestFindingsAndErrors(t *testing.T) {
	var steps []string
	var result Report
	perform(Part{Name: "part", Needs: []string{Holdfast}, run: func(t *trial) {
		t.cleanup(func() { steps = append(steps, "outer") })
		t.judge("cut", func() {
			t.cleanup(func() { steps = append(steps, "first") })
			t.cleanup(func() { steps = append(steps, "second") })
			t.must(errors.New("lost"))
		})
		steps = append(steps, "continued")
	}}, 1, func(r Report) { result = r })
	if !slices.Equal(steps, []string{"second", "first", "continued", "outer"}) || !slices.Equal(result.Findings, []string{"cut: lost"}) || !result.Failed() {
		t.Errorf("steps %v, result %+v", steps, result)
	}
	if (Report{Part: "etcd/load/xfs", Findings: []string{"lost"}}).Failed() || !(Report{Part: "etcd/load/xfs", Error: "no cut"}).Failed() {
		t.Error("a part of etcd must fail the check only if it ends early")
	}
}
