package sim

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

// TestDiskProfileBoundsThroughput uses one client of one member, so that each put is one sync.
func TestDiskProfileBoundsThroughput(t *testing.T) {
	for _, c := range []struct {
		settings    string
		size        int
		least, most int64
	}{
		{"iops 100 burst 200 for 30m", 10, 90, 106}, // the idle time before the load earns nothing
		{"iops 100 burst 200 for 30m; credits 100%", 10, 180, 211},
		{"bandwidth 1MiB/s", 30_000, 30, 35},
		{"latency 60KiB p50 39ms", 30_000, 45, 51},
	} {
		m := measured(t, "nodes 1\nset Replica.SegmentBytes 4194304\ndisk latency 4KiB p50 1ms\ndisk %s\nexpect leader\nwait 20s\nload put clients 1 size %d\nwait 1s", c.settings, c.size)
		within(t, c.settings+": the number of puts", int64(len(m.Responses)), c.least, c.most)
	}
}

// The load fills a segment, so the member writes 16 MiB of zeros for another. That takes 670 ms at 25 MB/s.
func TestPreallocationYieldsToWrites(t *testing.T) {
	m := measured(t, "nodes 1\nset Replica.SegmentBytes 16777216\nset Replica.SnapshotLogBytesMin 268435456\ndisk azure-p4\n"+
		"expect leader\nwait 2s\nload put clients 2 size 100000\nwait 2s")
	var slowest time.Duration
	for _, r := range m.Responses {
		slowest = max(slowest, r.Latency)
	}
	within(t, "the slowest put in ms", slowest.Milliseconds(), 100, 200)
}

func TestScriptKeepsDiskProfile(t *testing.T) {
	o := Options{Seed: 5, Nodes: 3, Chaos: second}
	plain := Run(o)
	o.DiskProfile = "aws-gp2; credits 50%"
	r := Run(o)
	replay := Run(Options{Scenario: mustParse(t, Script(o, r.Script))})
	if r.Failure != nil || reflect.DeepEqual(r.History, plain.History) {
		t.Fatalf("the run failed (%v), or the profile had no effect", r.Failure)
	}
	if !reflect.DeepEqual(replay.History, r.History) || Run(o).Hash != r.Hash {
		t.Error("the run doesn't replay")
	}
}

func TestInvalidDiskProfile(t *testing.T) {
	for text, want := range map[string]string{
		"disk":                              "expected a setting",
		"disk ./mine.txt":                   "--disk-profile",
		"seed 1\ndisk iops 100":             "line 2, column 6: the profile has no latency",
		"fsync 1ms\ndisk aws-gp3":           "remove one of the two",
		"disk aws-gp3\nset Disk.SyncMean 5": "remove one of the two",
	} {
		if _, err := ParseScenario(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
	if err := Check(Options{DiskProfile: "iops"}); err == nil {
		t.Error("Check accepts an invalid profile")
	}
}
