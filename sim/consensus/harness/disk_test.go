package harness_test

import (
	"testing"

	"github.com/holdfast-db/holdfast/sim/consensus/harness"
	"github.com/holdfast-db/holdfast/sim/consensus/shortraft"
)

// With one client, each put is one sync on every member.
func TestDiskProfile(t *testing.T) {
	const fast = "latency 4KiB p50 1ms\ndisk "
	for _, c := range []struct {
		disk, size string
		want       float64
	}{
		{fast + "latency 64KiB p50 50ms", "65000", 1 / 0.051}, // with 1 ms in the network
		{fast + "bandwidth 1MiB/s", "65000", 1024 / 64},
		{fast + "iops 50", "10", 50},
		{fast + "iops 50 burst 100 for 60s", "10", 50}, // the idle time before the load earns no credits
		{fast + "iops 50 burst 100 for 60s\ndisk credits 100%", "10", 100},
	} {
		r := play(t, shortraft.Protocol, "disk "+c.disk+ledRarely+"wait 5s\nload put clients 1 on 1 size "+c.size+steadily)
		if r.Failure != nil {
			t.Fatal(r.Failure)
		}
		near(t, c.disk, rateOf(r.Metrics.Window("w")), c.want)
	}
}

func TestScriptKeepsDiskProfile(t *testing.T) {
	p := shortraft.Protocol
	for _, text := range []string{"", "clients 2\nfsync 1ms", "set Disk.SyncMean 5", "disk aws-gp3"} {
		o := harness.Options{Seed: 1}
		if text != "" {
			var err error
			if o.Scenario, err = harness.ParseScenario(text+"\nat 1 crash 1\nat 2 heal", nil, p); err != nil {
				t.Fatal(err)
			}
		}
		without := harness.Run(p, o)
		o.DiskProfile = "azure-s10; iops 200"
		with := harness.Run(p, o)
		if again := play(t, p, harness.Script(o, with)); with.Failure != nil || with.Hash == without.Hash || again.Hash != with.Hash {
			t.Errorf("%q: %v; hash %x, without the profile %x, from the script %x", text, with.Failure, with.Hash, without.Hash, again.Hash)
		}
	}
	for _, o := range []harness.Options{{DiskProfile: "iops"}, {DiskProfile: "aws-gp3", Set: map[string]string{"Disk.SyncMean": "5"}}} {
		if o.Validate(p) == nil {
			t.Errorf("%+v is accepted", o)
		}
	}
}
