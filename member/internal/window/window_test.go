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

// The first sample shows the upload's speed. The other samples wait far beyond the target, beside 64 MiB of the peers.
func TestPeersQueueLeavesAShare(t *testing.T) {
	for name, tt := range map[string]struct {
		peers        int
		first, later time.Duration
		wantKiB      int64
	}{
		"two peers":             {2, time.Millisecond, time.Second, 8192},
		"eight peers":           {8, time.Millisecond, time.Second, 2048},
		"a slow upload":         {2, 100 * time.Millisecond, time.Second, 1280},
		"an upload that slowed": {2, time.Millisecond, 2 * time.Second, 128},
	} {
		w := NewBytes(32 << 20)
		w.SetPeers(tt.peers)
		w.Admitted(0, 256<<10)
		w.Committed(tt.first, 256<<10, 256<<10)
		for now := time.Second; now < time.Minute; now += tt.later {
			w.Admitted(now, 100)
			w.Wait(now, w.Size())
			w.Held()
			w.Committed(now+tt.later, 100, 100+64<<20)
		}
		if got := w.Size() >> 10; got != tt.wantKiB {
			t.Errorf("%s: the window has %d KiB, want %d", name, got, tt.wantKiB)
		}
	}
}

func TestSuspensionIsNoBaseLatency(t *testing.T) {
	w := NewBytes(32 << 20)
	before := w.Size()
	w.Admitted(0, 100)
	w.Suspended(100 * time.Millisecond)
	w.Suspended(100 * time.Millisecond)
	w.Committed(400*time.Millisecond, 100, 100)
	if w.Size() != before {
		t.Errorf("two pauses during the first write have changed the window from %d to %d bytes", before, w.Size())
	}
	w.Suspended(time.Second)
	w.Admitted(2*time.Second, 100)
	w.Committed(2400*time.Millisecond, 100, 100)
	if got := w.Base(); got != 400*time.Millisecond {
		t.Errorf("after a pause between two writes, the base latency is %v, want the second write's 400ms", got)
	}
}

func TestThrottledMemberLearnsItsRoundTrip(t *testing.T) {
	const trip = 150 * time.Millisecond
	w := NewBytes(32 << 20)
	for i := range time.Duration(quietRun) {
		w.Admitted(i*trip, 100)
		w.Suspended(trip / 2)
		w.Committed((i+1)*trip, 100, 100)
	}
	if got := w.Base(); got != trip {
		t.Errorf("the base latency is %v, want %v", got, trip)
	}
}

func TestLongQueueShrinksAWindowThatIsNotFull(t *testing.T) {
	w := NewBytes(32 << 20)
	before := w.Size()
	w.Admitted(0, 100)
	w.Held()
	w.Committed(2*time.Second, 100, 64<<20)
	if w.Size() >= before/2 {
		t.Errorf("the window has %d bytes, and had %d", w.Size(), before)
	}
}

func TestPacingShrinksTheWindowOnlyWithoutASuspension(t *testing.T) {
	for _, suspended := range []time.Duration{0, 50 * time.Millisecond} {
		w := NewBytes(32 << 20)
		w.Admitted(0, 100)
		w.Committed(time.Millisecond, 100, 100)
		before := w.Size()
		w.BeginBurst(time.Second)
		w.Admitted(time.Second, 2*bytesMin)
		w.Suspended(suspended)
		if _, pause := w.Wait(time.Second, 2*bytesMin); pause == 0 {
			t.Fatal("the burst isn't paced")
		}
		w.Held()
		w.Committed(time.Second+100*time.Millisecond, 2*bytesMin, 4*bytesMin)
		if shrunk := w.Size() < before/2; shrunk != (suspended == 0) {
			t.Errorf("after a suspension of %v, the window has %d bytes, and had %d", suspended, w.Size(), before)
		}
	}
}

// An open load above the speed of a slow link builds such a queue before the window is full.
func TestOwnQueueIsNoBaseLatency(t *testing.T) {
	const queued = 3 << 20
	w := NewBytes(32 << 20)
	w.Admitted(0, 100)
	w.Committed(time.Millisecond, 100, 100)
	for second := range time.Duration(2 * quietRun) {
		w.Admitted((second+1)*time.Second, 100)
		w.Admitted((second+1)*time.Second, queued)
		w.Committed((second+2)*time.Second, 100+queued, 100+queued)
	}
	if got := w.Base(); got != time.Millisecond {
		t.Errorf("the member's own queue has raised the base latency to %v", got)
	}
}

func TestSuspensionsUnderLoadKeepTheBase(t *testing.T) {
	var l latency
	l.measure(0, time.Millisecond, 100, 100)
	l.suspended = 200 * time.Millisecond
	for range 2 * quietRun {
		l.measure(0, 400*time.Millisecond, 4<<20, 100)
	}
	if l.base != time.Millisecond {
		t.Errorf("pauses have raised the base latency to %v", l.base)
	}
}

func TestRareStallsLoseTheirWeight(t *testing.T) {
	const stall = 200 * time.Millisecond
	l := latency{previous: stall, weight: 1}
	for now := stall; now < time.Minute; now += 15 * stall {
		l.stalled(now, stall)
	}
	if l.weight > weightMin {
		t.Errorf("the weight is %.2f after stalls that took a fifteenth of the time", l.weight)
	}
}

// On a saturated machine, every other sample waits for the CPU while few bytes are committed.
func TestScatteredQuietSamplesKeepTheBase(t *testing.T) {
	const idle, queued, delayed = time.Millisecond, 20 * time.Millisecond, 60 * time.Millisecond
	var l latency
	l.measure(0, idle, 100, 100)
	for range 100 {
		l.measure(0, queued, 2<<20, 100)
		l.measure(0, delayed, 512<<10, 100)
	}
	if l.base != idle {
		t.Errorf("scattered samples have raised the base latency to %v", l.base)
	}
	for range quietRun {
		l.measure(0, delayed, 512<<10, 100)
	}
	if l.base != delayed {
		t.Errorf("the base latency is %v after a run of samples of %v", l.base, delayed)
	}
}

// A queue of twice the target may belong to a peer that has mistaken this member's queue for the base.
func TestPeersDoNotRaiseTheBaseInTurn(t *testing.T) {
	const base = 200 * time.Millisecond
	var l latency
	l.measure(0, base, 100, 100)
	for range 100 {
		l.measure(0, 2*l.usual()+queue, 4<<20, 100)
	}
	if l.base != base {
		t.Errorf("a peer's queue has raised the base latency to %v", l.base)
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
