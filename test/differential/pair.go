package differential

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/internal/base/pki/testca"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

const (
	// settleTimeout is how long two watch streams may take to become the same.
	settleTimeout = 5 * time.Second
	// resync is longer than the pause after which etcd serves watchers that begin in the past (100 ms).
	resync = 250 * time.Millisecond
)

// etcdName is the name of etcd's target.
const etcdName = "etcd"

// Pair is one etcd and one Holdfast that get the same steps.
type Pair struct {
	etcd, ours *target
	clusters   [2]*proc.Cluster
	revision   int64         // the newest in etcd's replies
	past       time.Time     // when a watcher that begins in the past was last made; zero once etcd has served it
	coverage   *Coverage     // nil for none
	slowest    time.Duration // the longest time that a step took on both servers: remaining TTLs may differ by as much
}

// Start starts both servers in folders below dir. With a CA, they serve only TLS.
func Start(ctx context.Context, etcdBinary, holdfastBinary, dir string, ca *testca.CA) (*Pair, error) {
	p := &Pair{revision: 1}
	for i, binary := range []string{etcdBinary, holdfastBinary} {
		c, err := startServer(ctx, binary, fmt.Sprintf("%s/%d", dir, i), ca)
		if err != nil {
			p.Stop()
			return nil, err
		}
		p.clusters[i] = c
		t, err := dial(ctx, []string{etcdName, "holdfast"}[i], c.Endpoints()[0], ca)
		if err != nil {
			p.Stop()
			return nil, err
		}
		*[]**target{&p.etcd, &p.ours}[i] = t
	}
	if err := p.etcd.awaitStorageVersion(ctx); err != nil {
		p.Stop()
		return nil, err
	}
	return p, nil
}

// startServer demands no client certificate, whose name would replace the user of a request without a token.
func startServer(ctx context.Context, binary, dir string, ca *testca.CA) (*proc.Cluster, error) {
	o := proc.Options{Binary: binary, Members: 1, Dir: dir, Args: []string{"--unsafe-no-fsync", "--max-txn-ops=16", "--bcrypt-cost=4"}}
	o.Env = []string{"ETCD_NOSPACE_AUTO_DISARM_PERCENT=0"} // alarms stay, as in etcd, which ignores the variable
	var unwritten error
	if ca != nil {
		o.Scheme = "https"
		o.Args = append(o.Args, "--cert-file="+testca.PeerCert, "--key-file="+testca.PeerKey,
			"--peer-cert-file="+testca.PeerCert, "--peer-key-file="+testca.PeerKey)
		o.Prepare = func(ms []*proc.Member) { unwritten = ca.Write(ms[0].Dir, ms[0].Host(), true) }
	}
	c, err := proc.Start(ctx, o)
	if err != nil {
		return nil, errors.Join(unwritten, err)
	}
	return c, nil
}

// awaitStorageVersion waits until a new etcd has raised its storage version to its own minor version.
// etcd does so in the background, up to four seconds after it has begun to serve.
func (t *target) awaitStorageVersion(ctx context.Context) error {
	for ; ; time.Sleep(10 * time.Millisecond) {
		status, err := pb.NewMaintenanceClient(t.conn).Status(ctx, &pb.StatusRequest{})
		if err != nil {
			return fmt.Errorf("waiting for the storage version of %s: %w", t.name, err)
		}
		if minor, ok := strings.CutSuffix(status.StorageVersion, ".0"); ok && strings.HasPrefix(status.Version, minor+".") {
			return nil
		}
	}
}

// Stop kills both servers.
func (p *Pair) Stop() {
	if p.coverage != nil {
		for _, w := range p.etcd.streams {
			w.addCancels(p.etcd.cancels)
		}
		p.coverage.NoteCancels(p.etcd.cancels)
		p.coverage = nil
	}
	for _, t := range []*target{p.etcd, p.ours} {
		if t != nil {
			_ = t.close() // the servers are killed next
		}
	}
	for _, c := range p.clusters {
		if c != nil {
			_ = c.KillAll() // fails only for a process that has ended
		}
	}
}

// Difference is a step that the servers answered differently, or after which their watch streams differ.
type Difference struct {
	Step       Step
	Etcd, Ours string
}

func (d *Difference) String() string {
	return fmt.Sprintf("%s\n    etcd:     %s\n    holdfast: %s", d.Step, d.Etcd, d.Ours)
}

// Do sends a step to both servers. It returns etcd's outcome, and the difference if there is one.
func (p *Pair) Do(ctx context.Context, s Step) (outcome, *Difference) {
	p.pause(ctx, s)
	p.etcd.rewriteQueueKey(ctx, s)
	begin := time.Now()
	a, b := p.etcd.do(ctx, s), p.ours.do(ctx, s)
	p.slowest = max(p.slowest, time.Since(begin))
	p.count(s, a)
	etcd, ours := a.String(), b.String() // before they are made comparable
	if !same(s, a, b, p.slack()) {
		return a, &Difference{s, etcd, ours}
	}
	return a, p.settle(s)
}

// slack returns by how many seconds remaining TTLs may differ at this moment.
func (p *Pair) slack() int64 { return ttlSlack + int64(p.slowest/time.Second) }

func (t *target) do(ctx context.Context, s Step) outcome { return s.do(ctx, t) }

// pause waits before a step that affects watchers that begin in the past, until etcd has served them.
func (p *Pair) pause(ctx context.Context, s Step) {
	if _, request := requestOf(s); isCompaction(request) {
		p.awaitResync(ctx)
	}
	switch s := s.(type) {
	case Watch:
		if s.Request.GetCreateRequest().GetStartRevision() > 0 {
			p.past = time.Now()
		}
		if s.Request.GetCreateRequest() == nil {
			p.awaitResync(ctx)
		}
	case CloseWatch:
		p.awaitResync(ctx)
	}
}

// awaitResync waits for resync, and on a busy machine until etcd reports that no watcher is behind. If etcd never does,
// the next step shows the difference.
func (p *Pair) awaitResync(ctx context.Context) {
	if p.past.IsZero() {
		return
	}
	time.Sleep(time.Until(p.past.Add(resync)))
	p.past = time.Time{}
	for begin := time.Now(); time.Since(begin) < settleTimeout; time.Sleep(10 * time.Millisecond) {
		if page := p.etcd.http(ctx, HTTP{Method: "GET", Path: "/metrics"}); !watchersBehind.MatchString(page.text) {
			return
		}
	}
}

var watchersBehind = regexp.MustCompile(`etcd_debugging_mvcc_slow_watcher_total [1-9]`)

func isCompaction(m proto.Message) bool { _, ok := m.(*pb.CompactionRequest); return ok }

// count keeps the newest revision and adds the step to the coverage.
func (p *Pair) count(s Step, o outcome) {
	if p.coverage != nil {
		p.coverage.Note(s, o)
	}
	if r, ok := o.message.(interface{ GetHeader() *pb.ResponseHeader }); ok {
		p.revision = max(p.revision, r.GetHeader().GetRevision())
	}
}

// settle waits until the watch streams of both servers have reached the newest revision and are the same.
func (p *Pair) settle(s Step) *Difference {
	deadline := time.Now().Add(settleTimeout)
	for _, id := range slices.Sorted(maps.Keys(p.etcd.streams)) {
		a, b := p.etcd.streams[id], p.ours.streams[id]
		for wait := 50 * time.Microsecond; ; wait = min(2*wait, 10*time.Millisecond) {
			one, two := a.transcript(), b.transcript()
			if one == two && a.caughtUp(p.revision) && b.caughtUp(p.revision) {
				break
			}
			if time.Now().After(deadline) {
				one, two = differing(one, two)
				return &Difference{s, fmt.Sprintf("stream %d\n%s", id, one), fmt.Sprintf("stream %d\n%s", id, two)}
			}
			time.Sleep(wait)
		}
	}
	return nil
}

// differing returns the lines that only one of two transcripts has.
func differing(a, b string) (string, string) {
	one, two := strings.SplitAfter(a, "\n"), strings.SplitAfter(b, "\n")
	return without(one, two), without(two, one)
}

func without(lines, others []string) string {
	have := map[string]int{}
	for _, l := range others {
		have[l]++
	}
	var b strings.Builder
	for _, l := range lines {
		if have[l]--; have[l] < 0 {
			b.WriteString("      " + l)
		}
	}
	return b.String()
}
