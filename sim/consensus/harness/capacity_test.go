package harness_test

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/consensus/harness"
	"github.com/holdfast-db/holdfast/sim/consensus/shortraft"
)

// ledRarely makes member 1 the leader, with so few heartbeats that they hardly add to the load.
const ledRarely = "\nprobe off\nelection 2s\nwait 5ms\ncampaign 1\nexpect leader 1\nput a 1\nwait 500ms\n"

// steadily measures a load after its start.
const steadily = "\nwait 1s\nmeasure w\nwait 10s\nend w"

// inBothDrivers runs a scenario with Holdfast's member and with the short Raft. check, if not nil, gets the window w.
func inBothDrivers(t *testing.T, name, text string, check func(*testing.T, *sim.Window)) {
	t.Helper()
	s, err := sim.ParseScenario(text)
	if err != nil {
		t.Fatal(err)
	}
	for driver, r := range map[string]sim.Result{"member": sim.Run(sim.Options{Scenario: s}), "protocol": play(t, shortraft.Protocol, text)} {
		t.Run(name+"/"+driver, func(t *testing.T) {
			if r.Failure != nil {
				t.Fatal(r.Failure)
			}
			if check != nil {
				check(t, r.Metrics.Window("w"))
			}
		})
	}
}

func rateOf(w *sim.Window) float64 { return float64(w.Acknowledged) / w.Duration().Seconds() }

func near(t *testing.T, what string, got, want float64) {
	t.Helper()
	t.Logf("%s: %.4g, computed %.4g", what, got, want)
	if math.Abs(got-want) > 0.05*want {
		t.Errorf("%s differs by more than 5 %%", what)
	}
}

func TestBottleneckBoundsThroughput(t *testing.T) {
	const size, puts = 10_000, "load put clients 12 on 1 size 10000"
	for _, c := range []struct {
		name, settings, steps string
		want                  float64
	}{
		{"the leader sends two copies", "bandwidth 1MB/s", puts, 1e6 / (2 * size)},
		{"the leader sends four copies", "nodes 5\nbandwidth 16Mbit/s", puts, 2e6 / (4 * size)},
		{"requests", "nodes 1\nbandwidth 0.5MiB/s", puts, 524288.0 / size},
		{"responses", "set Load.Keys 1\nbandwidth 1MB/s", puts + "\nload off drain\nload get clients 8 on 1", 1e6 / size},
		{"the CPU handles three copies", "cpu byte 500ns", puts, 1 / (3 * size * 500e-9)},
		{"a request and a response", "nodes 1\ncpu message 5ms", "load put clients 4", 1 / (2 * 5e-3)},
		{"overload", "nodes 1\ncpu message 5ms", "load put rate 1000/s", 1 / (2 * 5e-3)},
		{"a restart keeps the limit", "nodes 1\ncpu message 5ms", "crash 1 for 1ms\nwait 5s\nload put clients 4", 1 / (2 * 5e-3)},
		{"each throttle carries one copy", "bandwidth off", "throttle 1>2 1>3 bytes 500000\n" + puts, 5e5 / size},
	} {
		start := ledRarely
		if strings.HasPrefix(c.settings, "nodes 1") { // a lone member may lead already
			start = strings.Replace(start, "campaign 1\n", "", 1)
		}
		inBothDrivers(t, c.name, "closing off\n"+c.settings+start+c.steps+steadily, func(t *testing.T, w *sim.Window) {
			near(t, "throughput", rateOf(w), c.want)
		})
	}
}

// A lone put crosses two wires. The leader receives and sends its bytes, and the follower receives them.
func TestSizeAddsLatency(t *testing.T) {
	for settings, want := range map[string]float64{
		"bandwidth 1MB/s":               2 * 0.05,
		"cpu byte 1us":                  3 * 0.05,
		"bandwidth 1MB/s\ncpu byte 1us": 5 * 0.05,
	} {
		inBothDrivers(t, settings, "nodes 2\nclosing off\n"+settings+ledRarely+"load put clients 1 on 1 size 50000"+steadily, func(t *testing.T, w *sim.Window) {
			near(t, "p50", w.P50.Seconds(), want)
		})
	}
}

func TestQueuedWorkUnderFaults(t *testing.T) {
	for name, steps := range map[string]string{
		// The request takes 20 ms, and the first copy another 20 ms.
		"no fault": "send put b 2 on 1\nwait 30ms\nexpect log 2 has b within 500ms",
		"kill":     "send put b 2 on 1\nexpect log 1 has b\nwait 5ms\nkill 1\nstart 1\nexpect log 2 lacks b for 1s",
		"pause":    "send put b 2 on 1\nexpect log 1 has b\nwait 5ms\npause 1 1s\nexpect log 2 lacks b for 1s\nexpect log 2 has b within 500ms",
		"overload": "load put rate 500/s on 1\nexpect count overload-drops >= 100",
	} {
		inBothDrivers(t, name, "seed 3\ncpu message 20ms"+ledRarely+steps, nil) // with this seed, the killed member is not elected again
	}
}

// Holdfast's member streams a snapshot. A snapshot of about 100 puts has over 50 chunks of 8 bytes, which take 500 ms.
func TestSnapshotChunksAreMessages(t *testing.T) {
	const text = "cpu message 10ms\nset Net.ChunkBytes %d\nclosing off\nset Replica.SnapshotLogBytesMin 4096\nset Replica.CatchUpEntries 1" + ledRarely + `stop 3
load put rate 10/s on 1 size 1000
wait 10s
load off drain
wait 2s
start 3
measure w
expect count snapshots-received >= 1
expect duration w %s 500ms`
	for chunk, relation := range map[int]string{8: ">", 65536: "<"} {
		s, err := sim.ParseScenario(fmt.Sprintf(text, chunk, relation))
		if err != nil {
			t.Fatal(err)
		}
		if r := sim.Run(sim.Options{Scenario: s}); r.Failure != nil {
			t.Errorf("chunks of %d bytes: %v", chunk, r.Failure)
		}
	}
}

// padded is a message with a stated size. paddingNode and paddingHost wrap all messages of a Node.
type (
	padded struct {
		body any
		size int
	}
	paddingNode struct {
		consensus.Node
		size int
	}
	paddingHost struct {
		consensus.Host
		size int
	}
)

func (m padded) SimulatedSize() int                    { return m.size }
func (h paddingHost) Send(to consensus.ID, m any)      { h.Host.Send(to, padded{m, h.size}) }
func (n paddingNode) Receive(from consensus.ID, m any) { n.Node.Receive(from, m.(padded).body) }

func (n paddingNode) Start(host consensus.Host, config consensus.Config, records []any) {
	n.Node.Start(paddingHost{host, n.size}, config, records)
}

func TestStatedSize(t *testing.T) {
	run := func(size int) sim.Result {
		p := consensus.Protocol{New: func() consensus.Node { return paddingNode{shortraft.Protocol.New(), size} }}
		return play(t, p, "probe off\nelection 2s\nbandwidth 1MB/s\nput a 1\nload put clients 16 on leader"+steadily)
	}
	w := run(2000).Metrics.Window("w")
	near(t, "throughput", rateOf(w), 1e6/(2*2000))
	if w.MessageBytes != 2000*w.Messages {
		t.Errorf("%d messages have %d bytes", w.Messages, w.MessageBytes)
	}
	if f := run(-1).Failure; f == nil || f.Check != harness.CheckInterface {
		t.Errorf("a negative size: %v", f)
	}
}
