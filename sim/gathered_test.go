package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// slowCluster has a server's timing. Clients in the region "far" take 4 ms longer to send again.
const slowCluster = `seed %d
set Replica.Sync %s
%s
region near 1 2 3
region far
rtt near near %s
rtt near far 4ms
jitter 500us
election 1s heartbeat 100ms
set Replica.SegmentBytes 16777216
set Replica.SnapshotLogBytesMin 268435456
probe off
closing off
wait 300ms
campaign 1
put a 1
%s
`

// gatherCase is a load on slowCluster. sync is a duration or the name of a disk model. The steps open the window "w".
type gatherCase struct{ name, sync, rtt, steps string }

// run returns the window's sorted latencies, and its syncs on all members, over two seeds.
func (c gatherCase) run(t *testing.T, policy string) (latencies []time.Duration, syncs int64) {
	t.Helper()
	disk := "fsync " + c.sync
	if !strings.HasSuffix(c.sync, "ms") {
		disk = "disk " + c.sync
	}
	for seed := 1; seed <= 2; seed++ {
		r := runText(t, slowCluster, seed, policy, disk, c.rtt, c.steps)
		if r.Failure != nil {
			t.Fatalf("%s, %s: %v", c.name, policy, r.Failure)
		}
		w := r.Metrics.Window("w")
		syncs += w.Syncs
		for _, response := range r.Metrics.Responses {
			if response.At > w.From {
				latencies = append(latencies, response.Latency)
			}
		}
	}
	slices.Sort(latencies)
	return latencies, syncs
}

const eightClients = "load put clients 8 on leader\n"

// One second after each change, closed loops have 1.3 times the throughput of immediate group commit.
func TestGatheredSpeedsUpClosedLoops(t *testing.T) {
	for _, c := range []gatherCase{
		{"8 clients", "17ms", "0s", eightClients},
		{"11 clients", "20ms", "0s", "load put clients 11 on leader"},
		{"3 clients", "17ms", "0s", "load put clients 3 on leader"},
		{"50 clients", "40ms", "0s", "load put clients 50 on leader"},
		{"a fast disk", "4ms", "0s", eightClients},
		// About one seed in ten misses the gain in this case: the policy does not return to gathering.
		{"a fast disk after an open loop", "4ms", "0s", "load put rate 1000/s\nwait 1s\nload off\nwait 250ms\n" + eightClients},
		{"varying syncs", "12ms..22ms", "0s", eightClients},
		{"three zones", "17ms", "2ms", eightClients},
		{"at all members", "17ms", "1ms", "load put clients 8"},
		{"think time", "17ms", "0s", "load put clients 8 on leader from far"},
		{"beside an open loop", "17ms", "0s", eightClients + "load put rate 20/s"},
		{"after an open loop", "17ms", "0s", "load put rate 200/s\nwait 2s\nload off\n" + eightClients},
		{"clients come", "17ms", "0s", eightClients + "wait 1s\nload put clients 5"},
		{"clients go", "17ms", "0s", eightClients + "wait 1s\nload off\nload put clients 4"},
		{"after a stall", "17ms", "0s", eightClients + "wait 1s\npause 1 500ms\nwait 500ms"},
		{"after an election", "17ms", "0s", eightClients + "wait 1s\ntransfer 1 2\nexpect leader 2"},
	} {
		c.steps += "\nwait 1s\nmeasure w\nwait 1s"
		got, _ := c.run(t, "gathered")
		base, _ := c.run(t, "at-once")
		if 10*len(got) < 13*len(base) {
			t.Errorf("%s: %d puts, against %d without gathering; want 1.3 times as many", c.name, len(got), len(base))
		}
	}
}

// At an IOPS limit, gathering shortens the syncs. The policy must not conclude that the disk has become fast.
func TestGatheredAtAnIOPSLimit(t *testing.T) {
	c := gatherCase{"at all members", "azure-p4", "1ms", "load put clients 8\nwait 1s\nmeasure w\nwait 3s"}
	got, _ := c.run(t, "gathered")
	if base, _ := c.run(t, "at-once"); 2*len(got) < 3*len(base) {
		t.Errorf("%d puts, against %d without gathering; want 1.5 times as many", len(got), len(base))
	}
}

// evenPuts returns the steps for evenly spaced puts.
func evenPuts(gap string) string {
	var b strings.Builder
	for i := range 300 {
		fmt.Fprintf(&b, "send put k v as p%d\nwait %s\n", i, gap)
	}
	return b.String()
}

// A lone client and open loops lose at most 5 % in p50 and p99 against immediate group commit. The runs are long,
// because one trial changes all later timing, and the p99 latency of a few hundred puts then varies by 10 %.
func TestGatheredSparesOtherLoads(t *testing.T) {
	const lone = "measure w\nload put clients 1 on leader\nwait 3s"
	const stall = "slowdisk 1 400ms for 400ms\nslowdisk 2 400ms for 400ms\nwait 450ms\n"
	cases := []gatherCase{
		{"a lone client on a fast disk", "1ms", "0s", lone},
		{"a light open loop on a fast disk", "1ms", "0s", "load put rate 300/s on leader\nwait 1s\nmeasure w\nwait 15s"},
		{"a heavy open loop on a fast disk", "1ms", "0s", "load put rate 1000/s on leader\nwait 1s\nmeasure w\nwait 15s"},
		{"a lone client after a closed loop and a stall", "17ms", "0s", eightClients + "wait 1s\n" + stall + "load off drain\n" + lone + "\nwait 7s"},
		{"an open loop after a closed loop", "17ms", "0s", eightClients + "wait 1s\nload off\nload put rate 200/s\nwait 500ms\nmeasure w\nwait 4s"},
		{"a lone client after a closed loop", "azure-p4", "1ms", "load put clients 8\nwait 2s\nload off drain\n" + lone},
		{"an open loop after a closed loop", "azure-p4", "1ms", "load put clients 8\nwait 2s\nload off\nload put rate 200/s\nwait 500ms\nmeasure w\nwait 10s"},
		{"an open loop below the IOPS limit", "azure-p4", "1ms", "load put clients 8\nwait 2s\nload off\nload put rate 50/s\nwait 500ms\nmeasure w\nwait 25s"},
	}
	for _, disk := range [][2]string{{"17ms", "0s"}, {"17ms", "10ms"}, {"6ms", "2ms"}} {
		add := func(name, steps string) { cases = append(cases, gatherCase{name, disk[0], disk[1], steps}) }
		add("a lone client", lone)
		for _, rate := range []int{20, 100, 500} {
			add(fmt.Sprintf("%d/s at random", rate), fmt.Sprintf("measure w\nload put rate %d/s on leader\nwait %ds", rate, min(2000/rate, 25)))
		}
		for _, gap := range []string{"3ms", "8750us", "17500us", "30ms"} { // 17.5 ms is a sync with its jitter
			add("a put every "+gap, "measure w\n"+evenPuts(gap))
		}
	}
	for _, c := range cases {
		got, _ := c.run(t, "gathered")
		base, _ := c.run(t, "at-once")
		for _, p := range []int{50, 99} {
			if g, b := got[len(got)*p/100], base[len(base)*p/100]; g > b+b/20 {
				t.Errorf("%s, syncs of %s, round trips of %s: p%d is %v, against %v without gathering", c.name, c.sync, c.rtt, p, g, b)
			}
		}
	}
}

// Each round of the eight clients costs each of the three members one sync. A tenth more allows for the superblock.
func TestGatheredCausesNoMarks(t *testing.T) {
	c := gatherCase{"think time", "17ms", "0s", "load put clients 8 on leader from far\nwait 1s\nmeasure w\nwait 2s"}
	puts, syncs := c.run(t, "gathered")
	if want := int64(len(puts)) * 3 / 8; syncs > want+want/10 {
		t.Errorf("%d syncs for %d puts, want about %d", syncs, len(puts), want)
	}
}
