package replbench

import (
	"context"
	"errors"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/fsync"
	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/internal/base/platform"
)

const (
	commandBytes = 256
	warmUp       = 100 * time.Millisecond
)

// Disk is a folder for the logs of members. Close removes it.
type Disk struct {
	dir    string
	method fsync.Choice
}

// Open makes the folder in dir.
func Open(dir string, method fsync.Choice) (*Disk, error) {
	own, err := os.MkdirTemp(dir, "holdfast-bench-")
	return &Disk{own, method}, err
}

// Close removes everything that the measurement has written.
func (d *Disk) Close() error { return os.RemoveAll(d.dir) }

// Space returns the most disk space that a measurement needs: five logs that grow for a second or so.
func Space() int64 { return 1 << 30 }

// Cases returns the settings as the cases of a plan.
func (d *Disk) Cases(settings []setting) (cases []harness.Case) {
	for _, s := range settings {
		cases = append(cases, harness.Case{
			Params: s.params(ours), Note: s.note(), Workers: s.proposers, Records: 1, SyncsWAL: s.sync.Safe(),
			Measure: func(ctx context.Context, slice time.Duration, to *harness.Result) error {
				return d.measure(ctx, s, slice, to)
			},
		})
	}
	return cases
}

// addProcessors raises GOMAXPROCS by one for each member, and returns a function that restores the value.
//
// A goroutine that is blocked in a sync keeps its processor until the runtime notices, which can take longer than the
// sync. With two processors, two syncing members would stop the third, and the leader could not read a response.
// Members in separate processes don't compete in this way.
func addProcessors(members int) (restore func()) {
	before := runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + members)
	return func() { runtime.GOMAXPROCS(before) }
}

// measure starts members, warms them up, and proposes for a slice.
func (d *Disk) measure(ctx context.Context, s setting, slice time.Duration, to *harness.Result) (err error) {
	defer addProcessors(s.members)()
	c, err := start(ctx, filepath.Join(d.dir, "members"), d.method.FS(s.sync), s)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	if err := c.fill(ctx); err != nil {
		return err
	}
	newLoad(s.proposers, c.propose).measure(ctx, slice, c.members[0].log.syncs.Load, to)
	return ctx.Err()
}

// load is a set of proposers, each of which waits for its command.
type load struct {
	propose func(*proposal) bool // false: it will never succeed
	over    atomic.Bool
	done    sync.WaitGroup
	took    [][]time.Duration
}

func newLoad(proposers int, propose func(*proposal) bool) *load {
	return &load{propose: propose, took: make([][]time.Duration, proposers)}
}

// run lets all propose for a while, and waits for the last answers.
func (l *load) run(ctx context.Context, slice time.Duration) {
	for i := range l.took {
		l.done.Go(func() { l.took[i] = l.steps() })
	}
	ctxtime.Sleep(ctx, slice)
	l.over.Store(true)
	l.done.Wait()
}

func (l *load) steps() (took []time.Duration) {
	p := newProposal(commandBytes)
	for {
		began := time.Now()
		if !l.propose(p) {
			return took
		}
		took = append(took, time.Since(began))
		if l.over.Load() {
			return took
		}
	}
}

// measure warms up, runs the load and adds a round. syncs counts the leader's syncs, and may be nil.
func (l *load) measure(ctx context.Context, slice time.Duration, syncs func() uint64, to *harness.Result) {
	if syncs == nil {
		syncs = func() uint64 { return 0 }
	}
	newLoad(len(l.took), l.propose).run(ctx, min(slice, warmUp))
	synced, cpu, began := syncs(), platform.CPUTime(), time.Now()
	l.run(ctx, slice)
	elapsed := time.Since(began)
	cpu, synced = platform.CPUTime()-cpu, syncs()-synced
	latency := harness.NewHistogram()
	for _, took := range l.took {
		for _, t := range took {
			harness.Record(latency, t)
		}
	}
	n, perSync := float64(latency.TotalCount()), math.NaN()
	if synced > 0 {
		perSync = n / float64(synced)
	}
	to.AddRound(latency, n/elapsed.Seconds(), harness.Metric{Unit: "commands/sync", Value: perSync},
		harness.Metric{Unit: "cpu-µs/op", Value: float64(cpu.Microseconds()) / max(n, 1)})
}
