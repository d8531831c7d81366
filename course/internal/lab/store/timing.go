package store

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk/diskmodel"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// Profile is the disk of the stage group-commit.
const Profile = "aws-gp3"

// The limits admit a design with four syncs for each group.
const (
	syncsPerWriteMax = 0.3 // at the highest rate
	latencyMillisMax = 10
)

// rates are in writes per second.
var rates = []int{100, 300, 1000, 2000, 5000}

// Plot compares one quantity of an engine with Holdfast's WAL.
type Plot struct {
	Quantity string    `json:"quantity"`
	Rates    []int     `json:"writes_per_second"`
	Engine   []float64 `json:"engine"`
	WAL      []float64 `json:"holdfast_wal"`
	// Limits has 0 for a rate without a limit.
	Limits []float64 `json:"limits"`
	// Slowest is set in a plot of latency.
	Slowest *SlowCommit `json:"slowest_commit,omitempty"`
}

// SlowCommit is the Commit that took the longest time, at any rate.
type SlowCommit struct {
	Rate     int     `json:"writes_per_second"`
	Millis   float64 `json:"ms"`
	Sequence []Row   `json:"sequence"`
}

func (p *Plot) describe(i int) string {
	return fmt.Sprintf("%s at %d writes/s: %.2f (limit %v, Holdfast's WAL %.2f)", p.Quantity, p.Rates[i], p.Engine[i], p.Limits[i], p.WAL[i])
}

// clock is virtual time, in which only syncs take time.
type clock struct {
	disk  *diskmodel.Disk
	now   time.Duration
	syncs int
}

// sync does nothing if c is nil.
func (c *clock) sync(blocks int) {
	if c != nil {
		c.now += c.disk.Sync(c.now, int64(blocks)*blockBytes)
		c.syncs++
	}
}

type measurement struct {
	syncsPerWrite, latencyMillis float64
	slowest                      timedCommit
}

// timedCommit is a Commit whose events follow before, and end with last.
type timedCommit struct {
	rate         int
	took         time.Duration
	before, last *event
}

func (t timedCommit) describe() *SlowCommit {
	rows := (&failure{trace: t.last}).sequence()[t.before.N:]
	return &SlowCommit{Rate: t.rate, Millis: 1000 * t.took.Seconds(), Sequence: fold(rows, false)}
}

func syncsPerWrite(c *checker) {
	c.compare("syncs per write", []float64{0, 0, 0, 0, syncsPerWriteMax}, "let the writes of one Commit share their syncs",
		func(m measurement) float64 { return m.syncsPerWrite })
}

func latency(c *checker) {
	const most = latencyMillisMax
	slowest := c.compare("mean latency in ms", []float64{most, most, most, most, most}, "sync less often, or fewer bytes",
		func(m measurement) float64 { return m.latencyMillis })
	if c.plot != nil && slowest.took > 0 {
		c.plot.Slowest = slowest.describe()
	}
}

// compare plots a quantity, applies its limits, and returns the engine's slowest Commit.
func (c *checker) compare(quantity string, limits []float64, advice string, of func(measurement) float64) (slowest timedCommit) {
	c.dice = rand.New(rand.NewPCG(1, 1)) // a seed must not move a result across a limit
	p := &Plot{Quantity: quantity, Rates: rates, Limits: limits}
	for _, rate := range rates {
		m := c.measureEngine(rate)
		p.Engine = append(p.Engine, of(m))
		p.WAL = append(p.WAL, of(c.measureWAL(rate)))
		if c.failure != nil {
			return slowest
		}
		if m.slowest.took > slowest.took {
			slowest = m.slowest
		}
	}
	c.plot = p
	for i, limit := range limits {
		if limit > 0 && p.Engine[i] > limit {
			c.failure = &failure{verdict: wrong, rule: ruleCost, reason: p.describe(i) + "; " + advice}
		}
	}
	return slowest
}

// measure lets writes arrive at random times. Whenever commit returns, it gets all the writes that have arrived.
func (c *checker) measure(w *world, rate int, commit func([]write)) measurement {
	profile, err := diskmodel.Parse(Profile)
	must(err)
	w.clock = &clock{disk: diskmodel.New(profile, rand.New(rand.NewPCG(2, 2)), 0)}
	arrivals, total := rand.New(rand.NewPCG(3, 3)), max(200, rate/2)
	var next, waited time.Duration
	var slowest timedCommit
	for done := 0; done < total; {
		var group []write
		for w.clock.now = max(w.clock.now, next); next <= w.clock.now && done < total && len(group) < itemsMax; done++ {
			group, waited = append(group, write{c.put(fmt.Sprint("k", arrivals.IntN(100)), 100)}), waited-next
			next += time.Duration(arrivals.ExpFloat64() * float64(time.Second) / float64(rate))
		}
		began, before := w.clock.now, w.trace
		commit(group)
		if took := w.clock.now - began; took > slowest.took {
			slowest = timedCommit{rate, took, before, w.trace}
		}
		waited += time.Duration(len(group)) * w.clock.now
	}
	return measurement{float64(w.clock.syncs) / float64(total), 1000 * waited.Seconds() / float64(total), slowest}
}

// measureEngine first stores 1 MiB, which an engine can't afford to rewrite in each Commit.
func (c *checker) measureEngine(rate int) measurement {
	w := c.newWorld()
	w.play(c.restart(kill))
	for i := range 64 {
		w.play(c.commit(write{c.put(fmt.Sprint("old", i), 16<<10)}))
	}
	m := c.measure(w, rate, func(group []write) { w.play(c.commit(group...)) })
	w.play(c.restart(loseAll))
	return m
}

// measureWAL appends each group to the production WAL. The run fits in one segment, so the WAL needs no background job.
func (c *checker) measureWAL(rate int) measurement {
	w := c.newWorld()
	w.past, w.host = &past{}, newHost(w)
	options := wal.Options{FS: w.host, Dir: "wal", SegmentBytes: 4 << 20, Salt: c.dice.Uint64}
	must(wal.Create(options, wal.Identity{}, raft.SnapshotMeta{}))
	log, _, err := wal.Open(options)
	must(err)
	must(log.Append(&raft.Persist{HardState: raft.HardState{Term: 1}}))
	var index raft.Index
	return c.measure(w, rate, func(group []write) {
		p := &raft.Persist{HardState: raft.HardState{Term: 1}}
		for _, write := range group {
			index++
			p.Entries = append(p.Entries, raft.Entry{Index: index, Term: 1, Type: raft.EntryCommand, Data: append([]byte(write[0].key), write[0].value...)})
		}
		must(log.Append(p))
	})
}

// must is for calls that involve no student's code and no fault.
func must(err error) {
	if err != nil {
		panic(err)
	}
}
