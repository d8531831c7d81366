package local

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/bench/internal/load"
	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/wal"
)

// Churn is a load that overwrites some keys at a constant rate and compacts their history, so that the data keeps its
// size.
type Churn struct {
	Rate    float64 // puts per second
	Batch   int     // puts per request
	HotKeys int
	Cycles  int // minimum number of snapshot intervals to measure
	// CycleBytes of keys and values count as one interval for a server that has no snapshot files like Holdfast's.
	CycleBytes int64
	// Progress is called with the bytes put so far, and the number of intervals that have ended and that are needed.
	Progress func(put int64, done, needed int)
}

// StorageCost is the cost of a Churn to one member.
type StorageCost struct {
	// Amplification is the bytes written per byte of keys and values put. It is NaN if the system doesn't count them.
	Amplification float64
	// Snapshot is the mean size of a snapshot, and Interval the mean bytes of keys and values put between two snapshots.
	// Both are NaN for a server without Holdfast's snapshot files.
	Snapshot, Interval float64
	PeakDisk           int64 // the largest size of the data directory
	// Restart is the time to the first linearizable read after a SIGKILL shortly before an interval ends.
	Restart time.Duration
	Load    *load.Outcome
}

const (
	// The warm-up takes at least warmUpCycles intervals, and until steadyBytes were put without a growth of the WAL.
	warmUpCycles = 2
	steadyBytes  = 48 << 20
	// The measurement covers at least measuredBytes of puts, because the end of a short interval is not sampled precisely.
	measuredBytes = 32 << 20
	// historyMax limits the bytes put between compactions, and the bytes that await a response.
	historyMax  = 4 << 20
	samplePause = 10 * time.Millisecond
)

// churning is a Churn in progress.
type churning struct {
	Churn
	*Cluster
	put  atomic.Int64 // bytes
	cost StorageCost
}

// Storage measures a Churn on a single member that already has its keys. Bytes are counted over whole intervals
// between snapshots, because any other period would overstate or understate the snapshots' share.
func (c *Cluster) Storage(ctx context.Context, churn Churn) (StorageCost, error) {
	r := &churning{Churn: churn, Cluster: c}
	loading, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	ended := make(chan struct{}, 2)
	for _, task := range []func(context.Context) error{r.send, r.compact} {
		go func() {
			stop(task(loading))
			ended <- struct{}{}
		}()
	}
	err := r.observe(loading)
	stop(nil)
	<-ended
	<-ended
	if err == nil {
		r.cost.Restart, err = c.Restart(ctx, true)
	}
	return r.cost, err
}

// send puts until ctx ends. If the server can't keep up, send lets the backlog drain and continues, which lowers the
// rate.
func (r *churning) send(ctx context.Context) error {
	op := r.Keys.Incompressible(r.HotKeys, r.Batch)
	bytes := int64(r.Batch) * r.Keys.PutBytes()
	counted := func(buf []byte) (string, []byte) {
		r.put.Add(bytes)
		return op(buf)
	}
	rate := r.Rate / float64(r.Batch)
	run := load.Run{Sender: r.Calls(counted), Rate: rate, For: 365 * 24 * time.Hour, Patience: time.Minute, Backlog: max(16, min(int(rate), int(historyMax/bytes)))}
	for ctx.Err() == nil {
		o, err := run.Do(ctx)
		if err != nil {
			return err
		}
		if o.Failed > 0 && ctx.Err() == nil {
			return fmt.Errorf("%d of %d requests failed: %v", o.Failed, o.Sent, o.Errors)
		}
		if all := r.cost.Load; all == nil {
			r.cost.Load = o
		} else {
			all.Latency.Merge(o.Latency)
			all.Sent, all.Took = all.Sent+o.Sent, all.Took+o.Took
		}
	}
	return nil
}

// compact discards all history at short intervals, until ctx ends. A snapshot includes the history, which must
// therefore stay small beside the data.
func (r *churning) compact(ctx context.Context) error {
	every := min(historyMax, int64(r.Keys.Count)*r.Keys.PutBytes()/16)
	for revision, next := int64(0), int64(0); ctxtime.Sleep(ctx, samplePause); {
		if r.put.Load() < next {
			continue
		}
		next = r.put.Load() + every
		now, err := r.Client.Get(ctx, "any", clientv3.WithSerializable())
		if err == nil && now.Header.Revision > revision {
			revision = now.Header.Revision
			_, err = r.Client.Compact(ctx, revision)
		}
		if err != nil {
			return fmt.Errorf("compact: %w", err)
		}
	}
	return nil
}

// written returns the bytes that the member has written, or NaN if the system doesn't count them.
func (r *churning) written() (float64, error) {
	bytes, err := r.Members[0].BytesWritten()
	if errors.Is(err, errors.ErrUnsupported) {
		return math.NaN(), nil
	}
	return float64(bytes), err
}

// observe measures the bytes written and the disk space. It returns shortly before a further interval would end, when
// a restart has the most WAL to replay.
func (r *churning) observe(ctx context.Context) error {
	if err := r.warmUp(ctx); err != nil {
		return err
	}
	before, err := r.written()
	if err != nil {
		return err
	}
	began, cycles, snapshotBytes := r.put.Load(), 0, int64(0)
	for ; cycles < r.Cycles || r.put.Load()-began < measuredBytes; cycles++ {
		if _, err := r.awaitCycle(ctx, math.MaxInt64, warmUpCycles+min(cycles, r.Cycles-1)); err != nil {
			return err
		}
		_, size, _ := r.newestSnapshot()
		snapshotBytes += size
	}
	after, err := r.written()
	if err != nil {
		return err
	}
	put := r.put.Load() - began
	r.cost.Amplification = (after - before) / float64(put)
	r.cost.Snapshot, r.cost.Interval = math.NaN(), math.NaN()
	if snapshotBytes > 0 {
		r.cost.Snapshot, r.cost.Interval = float64(snapshotBytes)/float64(cycles), float64(put)/float64(cycles)
	}
	// Intervals vary. If one ends before the chosen moment, aim earlier in the next.
	for most := put / int64(cycles) * 95 / 100; ; most = most * 9 / 10 {
		if ended, err := r.awaitCycle(ctx, most, warmUpCycles+r.Cycles); err != nil || !ended {
			return err
		}
	}
}

// warmUp returns at the end of an interval, once the WAL has stopped growing and recycles its segments. With short
// intervals that takes more than warmUpCycles, because a member keeps WAL for followers.
func (r *churning) warmUp(ctx context.Context) error {
	var most int     // segment files
	var grewAt int64 // bytes put
	for done := 0; done < warmUpCycles || r.put.Load()-grewAt < steadyBytes; done++ {
		if _, err := r.awaitCycle(ctx, math.MaxInt64, min(done, warmUpCycles-1)); err != nil {
			return err
		}
		if files := r.segmentFiles(); files > most+most/16 { // intervals vary a little, and so does the WAL's size
			most, grewAt = files, r.put.Load()
		}
	}
	return nil
}

// segmentFiles returns the number of Holdfast's WAL files, spare segments included.
func (c *Cluster) segmentFiles() (files int) {
	entries, _ := os.ReadDir(c.Members[0].WALDir()) // awaitCycle reports an unreadable directory
	for _, entry := range entries {
		if wal.IsName(entry.Name()) {
			files++
		}
	}
	return files
}

// awaitCycle waits until the current interval ends, or until most bytes have been put. It reports whether the interval
// has ended.
func (r *churning) awaitCycle(ctx context.Context, most int64, done int) (ended bool, err error) {
	began := r.put.Load()
	first, _, _ := r.newestSnapshot()
	for {
		if !ctxtime.Sleep(ctx, samplePause) {
			return false, context.Cause(ctx)
		}
		size, err := r.Disk()
		if err != nil {
			return false, err
		}
		r.cost.PeakDisk = max(r.cost.PeakDisk, size)
		put := r.put.Load()
		if r.Progress != nil {
			r.Progress(put, done, warmUpCycles+r.Cycles+1)
		}
		newest, _, snapshots := r.newestSnapshot()
		if ended := newest != first || !snapshots && put-began >= r.CycleBytes; ended || put-began >= most {
			return ended, nil
		}
	}
}

// newestSnapshot returns the name and size of the member's newest complete snapshot, if it has one. snapshots is false
// for a server without Holdfast's snapshot directory.
func (c *Cluster) newestSnapshot() (name string, size int64, snapshots bool) {
	dir := filepath.Join(c.Members[0].FilesDir(), "snap")
	if _, err := os.Stat(filepath.Join(dir, "db")); err == nil {
		return "", 0, false // etcd's snapshots don't hold its keys
	}
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil && strings.HasSuffix(entry.Name(), ".snap") {
			name, size = entry.Name(), info.Size()
		}
	}
	return name, size, err == nil
}
