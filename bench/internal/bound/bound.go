// Package bound checks a member's peak memory and disk space against the formulas of package capacity. It takes a
// cluster through the phases that need the most of each: fill, backup, delete, compact, refill, catch-up by snapshot
// and restart.
package bound

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/bench/internal/local"
	"github.com/holdfast-db/holdfast/internal/health/capacity"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/internal/web/page"
)

// phase is one step of a run. The table has a column for each.
type phase struct {
	name string
	run  func(*boundRun, context.Context) error
}

// phases: a backup is read very slowly while all data is deleted, compacted and written again.
var phases = []phase{
	{"fill", (*boundRun).fill},
	{"backup, delete", (*boundRun).backupAndDelete},
	{"compact, refill", (*boundRun).compactAndRefill},
	{"catch-up", (*boundRun).catchUp},
	{"restart", (*boundRun).restart},
}

// peaks is a row of the table, in bytes.
type peaks struct {
	shape string
	// memory is, for each phase, the highest peak that any member has had since its start; 0: the phase was left out.
	memory []int64
	disk   int64
}

// Run measures each named shape of data with a quota in bytes, and prints a table. It returns an error if a bound is
// exceeded.
func Run(ctx context.Context, names []string, quota int64, members int) error {
	if quota < 16<<20 || members != 1 && members != 3 {
		return errors.New("-quota must be at least 16, and -members 1 or 3")
	}
	for _, name := range names {
		if _, ok := shapes[name]; !ok {
			return fmt.Errorf("unknown shape %q; use large, medium, tiny, leased or leases", name)
		}
	}
	dir, err := os.MkdirTemp("", "holdfast-memory-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	binary, err := proc.ServerUnderTest(ctx, dir)
	if err != nil {
		return err
	}
	var rows []peaks
	for _, name := range names {
		options := proc.Options{Binary: binary, Members: members, Dir: dir,
			Args: []string{fmt.Sprint("--quota-backend-bytes=", quota), "--election-timeout=5000"}}
		row, err := measureBound(ctx, options, name, quota)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		rows = append(rows, row)
	}
	fmt.Printf("members: %d, quota: %s; bounds: %s of memory, %s of disk\n\n", members, harness.MiB(quota), harness.MiB(capacity.Memory(quota)), harness.MiB(capacity.Disk(quota)))
	return judge(os.Stdout, rows, quota)
}

// judge prints the table, and returns an error that names each row above a bound.
func judge(w io.Writer, rows []peaks, quota int64) error {
	t := page.Table{Left: 1, Head: []string{"data"}}
	for _, p := range phases {
		t.Head = append(t.Head, p.name)
	}
	t.Head = append(t.Head, "disk")
	var errs []error
	for _, row := range rows {
		cells, peak := []string{row.shape}, int64(0)
		for _, bytes := range row.memory {
			peak = max(peak, bytes)
			if bytes == 0 {
				cells = append(cells, "–")
			} else {
				cells = append(cells, harness.MiB(bytes))
			}
		}
		t.Rows = append(t.Rows, append(cells, harness.MiB(row.disk)))
		if bound := capacity.Memory(quota); peak > bound {
			errs = append(errs, fmt.Errorf("%s: %s of memory exceed %s", row.shape, harness.MiB(peak), harness.MiB(bound)))
		}
		if bound := capacity.Disk(quota); row.disk > bound {
			errs = append(errs, fmt.Errorf("%s: %s of disk exceed %s", row.shape, harness.MiB(row.disk), harness.MiB(bound)))
		}
	}
	fmt.Fprint(w, t.Markdown())
	return errors.Join(errs...)
}

// boundRun is one shape on one cluster.
type boundRun struct {
	*writer
	cluster      *proc.Cluster
	leader       *proc.Member
	finishBackup func() error
}

var errLeftOut = errors.New("the phase needs three members")

func measureBound(ctx context.Context, o proc.Options, name string, quota int64) (row peaks, err error) {
	if o.Dir, err = os.MkdirTemp(o.Dir, name); err != nil {
		return row, err
	}
	defer os.RemoveAll(o.Dir)
	start, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	r := &boundRun{}
	if r.cluster, err = proc.Start(start, o); err != nil {
		return row, err
	}
	defer r.cluster.KillAll()
	if r.leader, r.writer, err = connectToLeader(ctx, r.cluster, shapes[name], quota); err != nil {
		return row, err
	}
	defer r.conn.Close()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	disk := r.watchDisk(ctx)
	row.shape = shapes[name].title
	for _, p := range phases {
		began := time.Now()
		peak, err := r.measure(ctx, p)
		if err != nil {
			return row, fmt.Errorf("%s: %w\n%s", p.name, err, r.cluster.LogTails(5))
		}
		row.memory, row.disk = append(row.memory, peak), disk.Load()
		fmt.Fprintf(os.Stderr, "%s, %s: %s of memory, %s of disk, %s\n", name, p.name, harness.MiB(peak), harness.MiB(row.disk), harness.Short(time.Since(began)))
	}
	return row, nil
}

func (r *boundRun) measure(ctx context.Context, p phase) (peak int64, err error) {
	if err := p.run(r, ctx); err == errLeftOut {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	for _, m := range r.cluster.Members {
		if err := caughtUp(ctx, m); err != nil {
			return 0, err
		}
		usage, err := m.Usage()
		if err != nil {
			return 0, err
		}
		peak = max(peak, usage.RSSPeak)
	}
	return peak, nil
}

// watchDisk samples the largest data directory until ctx ends.
func (r *boundRun) watchDisk(ctx context.Context) *atomic.Int64 {
	peak := new(atomic.Int64)
	go func() {
		for ctx.Err() == nil {
			for _, m := range r.cluster.Members {
				size, _ := local.DirSize(m.DataDir) // a partial sum is still a lower bound
				peak.Store(max(peak.Load(), size))
			}
			time.Sleep(200 * time.Millisecond)
		}
	}()
	return peak
}

func (r *boundRun) backupAndDelete(ctx context.Context) (err error) {
	if r.finishBackup, err = r.beginBackup(ctx); err != nil {
		return err
	}
	return r.deleteAll(ctx)
}

func (r *boundRun) compactAndRefill(ctx context.Context) error {
	if err := r.compact(ctx); err != nil {
		return err
	}
	if err := r.fill(ctx); err != nil {
		return err
	}
	return r.finishBackup()
}

// catchUp pauses a follower that is full until the leader has other data and no longer has the follower's next entry.
func (r *boundRun) catchUp(ctx context.Context) error {
	if len(r.cluster.Members) == 1 {
		return errLeftOut
	}
	// The formula doesn't cover a second delete of all keys while the tombstones of the first delete are still at
	// the compacted revision. docs/capacity.md names this remedy.
	if err := r.compactFully(ctx); err != nil {
		return err
	}
	follower := r.cluster.Members[0]
	if follower == r.leader {
		follower = r.cluster.Members[1]
	}
	before, err := installs(follower)
	if err = errors.Join(err, follower.Pause()); err != nil {
		return err
	}
	for _, step := range []func(context.Context) error{r.deleteAll, r.compact, r.churn, r.fill} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	if err := follower.Resume(); err != nil {
		return err
	}
	if err := caughtUp(ctx, follower); err != nil {
		return err
	}
	if after, err := installs(follower); err != nil || after == before {
		return errors.Join(err, errors.New("the follower caught up without a snapshot"))
	}
	return nil
}

// compactFully compacts, and waits until every member has freed the memory. A physical compaction would wait only for the
// leader.
func (r *boundRun) compactFully(ctx context.Context) error {
	now, err := r.kv.Range(ctx, &pb.RangeRequest{Key: []byte("any")})
	if err != nil {
		return err
	}
	if err := r.compact(ctx); err != nil {
		return err
	}
	finished := fmt.Appendf(nil, `"finished scheduled compaction","compact-revision":%d}`, now.Header.Revision)
	for _, m := range r.cluster.Members {
		err := retry(ctx, func() error {
			if log, err := m.Log(); err != nil || bytes.Contains(log, finished) {
				return err
			}
			return fmt.Errorf("%s has not finished the compaction at revision %d", m.Name, now.Header.Revision)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// installs counts the snapshots that a member has installed.
func installs(m *proc.Member) (int, error) {
	log, err := m.Log()
	return bytes.Count(log, []byte("raft: snapshot installed")), err
}

func (r *boundRun) restart(context.Context) error {
	if err := r.cluster.KillAll(); err != nil {
		return err
	}
	return r.cluster.StartAll()
}

// caughtUp waits until a member answers a linearizable read.
func caughtUp(ctx context.Context, m *proc.Member) error {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Minute)
	defer cancel()
	for !readOnce(ctx, m.ClientURL) {
		select {
		case <-m.Exited():
			return fmt.Errorf("%s has exited", m.Name)
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(200 * time.Millisecond):
		}
	}
	return nil
}

// readOnce tries one linearizable read with a new client, because an existing client would be in its dial backoff.
func readOnce(ctx context.Context, url string) bool {
	conn, err := net.DialTimeout("tcp", strings.TrimPrefix(url, "http://"), time.Second)
	if err != nil {
		return false
	}
	conn.Close()
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{url}})
	if err != nil {
		return false
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	_, err = client.Get(ctx, "any")
	return err == nil
}
