package window

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
)

// TestScripts prints the window after each second of a pipeline. The arguments of "run" stay in effect:
//
//	seconds           the duration
//	rate, others      writes per second, of this member and of the other two members
//	bytes             of a write
//	cost, apply       a write's nominal and actual time, in µs
//	link, disk        MB/s
//	distance, sync    ms
//	stall             ms, added to every third sync
//	remote=1          the disk is a peer's
//	eased=1           a peer lags
func TestScripts(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		p := &pipeline{settings: map[string]int{"bytes": 100_000, "cost": 800, "apply": 100, "link": 1000, "disk": 1000, "sync": 1}}
		p.w = New(func() int64 { return p.now.Microseconds() })
		p.w.SetMembers(3)
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			for _, arg := range d.CmdArgs {
				var value int
				arg.Scan(t, 0, &value)
				p.settings[arg.Key] = value
			}
			var out strings.Builder
			for range p.settings["seconds"] {
				p.completed, p.latency = 0, 0
				p.run(time.Second)
				size, mean := p.w.Size(), p.latency/time.Duration(max(p.completed, 1))
				fmt.Fprintf(&out, "window %4d ms %5.1f MB; %4d writes of %3d ms\n",
					size.Cost.Milliseconds(), float64(size.Bytes)/1e6, p.completed, mean.Milliseconds())
			}
			return out.String()
		})
	})
}

func TestLostSampleIsNoStall(t *testing.T) {
	var now time.Duration
	w := New(func() int64 { return now.Microseconds() })
	before := w.Size()
	w.Admitted(100, 0)
	w.Completed(w.Admitted(100, 100), Amount{Cost: time.Microsecond, Bytes: 100})
	now = time.Second
	w.Tick()
	if w.Size() != before {
		t.Errorf("the window has changed from %v to %v", before, w.Size())
	}
}
