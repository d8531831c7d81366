package window

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
)

// TestScripts prints both windows after each second of a pipeline, with the completed writes and their mean latency
// from admission. "new" begins with a new member. The arguments of "new" and "run" stay in effect:
//
//	seconds           the duration
//	rate              offered writes per second
//	bytes             of a write
//	cost, apply       a write's nominal and actual time, in µs
//	link, disk        MB/s
//	distance, sync    ms
//	stall             ms, added to every third sync
//	once              ms, added to the next sync
//	remote=1          the disk is a peer's
//	long              ms, of another member's sequential commands
func TestScripts(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		var p *pipeline
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			if d.Cmd == "new" {
				p = &pipeline{bytes: NewBytes(32 << 20)}
				p.settings = map[string]int{"bytes": 100_000, "cost": 800, "apply": 100, "link": 1000, "disk": 1000, "sync": 1}
			}
			for _, arg := range d.CmdArgs {
				var value int
				arg.Scan(t, 0, &value)
				p.settings[arg.Key] = value
			}
			var out strings.Builder
			for range p.settings["seconds"] {
				out.WriteString(p.second())
			}
			return out.String()
		})
	})
}

func (p *pipeline) second() string {
	p.completed, p.latency = 0, 0
	p.run(time.Second)
	mean := p.latency / time.Duration(max(p.completed, 1))
	return fmt.Sprintf("cost %4d ms, bytes %4.1f MB; %4d writes of %3d ms\n",
		p.cost.Size(p.bytes.Base()).Milliseconds(), float64(p.bytes.Size())/1e6, p.completed, mean.Milliseconds())
}

func TestLostSampleMeasuresNothing(t *testing.T) {
	w := NewBytes(32 << 20)
	w.Admitted(0, 100)
	w.Lost(100)
	w.Admitted(time.Second, 100)
	w.Committed(time.Second+time.Millisecond, 100, 100)
	if w.Base() != time.Millisecond {
		t.Errorf("the base latency is %v, want the second write's", w.Base())
	}
}

// Each sample waits for a second behind 16 MiB of the peers' writes, which is far beyond this member's target.
func TestPeersQueueLeavesAShare(t *testing.T) {
	for peers, want := range map[int]int64{2: 2 << 20, 8: 512 << 10} {
		w := NewBytes(32 << 20)
		w.SetPeers(peers)
		for now := time.Duration(0); now < 10*time.Second; now += time.Second {
			w.Admitted(now, 1000)
			w.Held()
			w.Committed(now+time.Second, 1000, 1000+16<<20)
		}
		if w.Size() != want {
			t.Errorf("beside %d peers, the window has %d bytes, want %d", peers, w.Size(), want)
		}
	}
}

func TestPauseTakesSlack(t *testing.T) {
	var w Cost
	w.Applied(Report{All: time.Millisecond, Own: time.Millisecond})
	before := w.Size(time.Second)
	w.Observe(0, false, true)
	w.Observe(100*time.Millisecond, true, false)
	w.EndGap(time.Second)
	opened := w.Size(time.Second)
	w.Paused(100 * time.Millisecond)
	if after := w.Size(time.Second); opened <= before || after != before {
		t.Errorf("the window is %v at first, %v after a gap, and %v after an equal pause", before, opened, after)
	}
}
