package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
)

// Parts of a round that draw from a source of their own; writers have the numbers from 0 on.
const (
	partWatchers = 1_000_000 + iota*100_000
	partNemesis
	partLinkAndDiskFaults
	partCompactor
	partSlowClients
	partBackup
	partRestores
)

// oneRound runs the load, heals the cluster and judges. An error is a verdict, too: a verdictError names its class, and
// any other error means that the cluster did not come back.
func (t *runner) oneRound(ctx context.Context, number int) (Round, error) {
	begin := time.Now()
	out := Round{Number: number, Began: time.Duration(t.now()), Errors: Counts{}}
	t.rig.journal.round = number
	events := len(t.rig.journal.all())
	elections, _, _ := t.rig.observer.seen()
	r := &record{Operations: t.pending}
	var err error
	if r.Base, r.BaseRevision, err = readKeys(ctx, t.rig.clients.get(0, 0)); err != nil {
		return out, err
	}
	t.setPhase(number, "load")
	writers, nemesis, err := t.load(ctx, number, r)
	out.Load = time.Since(begin)
	if err != nil {
		return out, err
	}
	for _, w := range writers {
		r.Operations = append(r.Operations, w.out...)
		out.Tally.add(w.tally)
		out.Errors.add(w.errors)
	}
	t.setPhase(number, "heal")
	if err := t.heal(ctx, r); err != nil {
		return out, t.lostAcknowledged(ctx, r, err)
	}
	for _, w := range r.Watchers {
		out.Events += w.events
		out.Resumes += w.resumes
	}
	out.Proxied = countProxied(writers, r.Watchers)
	after, first, term := t.rig.observer.seen()
	out.Elections, out.Terms = after-elections, term-max(t.lastTerm, first)
	t.lastTerm = term
	out.Faults, out.Recovery, out.Revisions = count(t.rig.journal.all()[events:]), nemesis.recovery, r.Last-r.BaseRevision
	out.LongestGap = longestGap(r)
	t.setPhase(number, "check")
	checking := time.Now()
	out.Checks, out.Failures = t.judge(number, r)
	t.pending = r.pending(t.now())
	if err := t.checkArchive(ctx, r, &out); err != nil {
		return out, err
	}
	out.CheckTook, out.Took = time.Since(checking), time.Since(begin)
	return out, nil
}

// load runs writers, watchers and fault injectors for the length of a round, and until the nemesis has finished the
// action that it began. The watchers' streams end with the load; heal brings them to the end of the history.
func (t *runner) load(ctx context.Context, number int, r *record) ([]*writer, *nemesis, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	length, stop := context.WithTimeout(ctx, t.config.Length)
	defer stop()
	var wg sync.WaitGroup
	var writers []*writer
	for i := range t.config.Writers {
		w := &writer{id: i, round: number, keys: t.config.Keys, clients: t.rig.clients, random: t.random(number, i),
			now: t.now, acks: &t.acks, target: i % len(t.rig.cluster.Members), known: map[string]int64{}, errors: Counts{}}
		writers = append(writers, w)
		wg.Go(func() { w.run(ctx) })
	}
	for i := range t.config.Watchers {
		w := newWatcher(i, t.config.Keys, r.BaseRevision+1, t.rig.clients, t.random(number, partWatchers+i), t.now)
		r.Watchers = append(r.Watchers, w)
		wg.Go(func() { w.run(ctx) })
	}
	k := &compactor{rig: t.rig, random: t.random(number, partCompactor), length: t.config.Length, revision: r.BaseRevision}
	wg.Go(func() { k.run(ctx) })
	var faultsErr, slowErr, backupErr error
	if t.backup != nil {
		wg.Go(func() { backupErr = t.backup.run(ctx, t.random(number, partBackup)) })
	}
	if t.config.has(SlowClient) {
		s := &slowClients{rig: t.rig, random: t.random(number, partSlowClients), revision: r.BaseRevision}
		wg.Go(func() { slowErr = s.run(ctx) })
	}
	f := &linkAndDiskFaults{rig: t.rig, random: t.random(number, partLinkAndDiskFaults), config: t.config}
	wg.Go(func() { faultsErr = f.run(length) })
	n := &nemesis{rig: t.rig, random: t.random(number, partNemesis), acks: &t.acks, config: t.config}
	err := n.run(ctx, length)
	cancel() // a nemesis that failed ends the round
	wg.Wait()
	return writers, n, errors.Join(err, faultsErr, slowErr, backupErr)
}

// heal mends all faults, starts the members that are down, waits until all serve, and reads each member's data and the
// rest of each watcher's events.
func (t *runner) heal(ctx context.Context, r *record) error {
	ctx, cancel := context.WithTimeout(ctx, healTimeout)
	defer cancel()
	g := t.rig
	g.network.Heal()
	if err := g.disks.heal(g.cluster.Members); err != nil {
		return err
	}
	if err := g.start(g.all()...); err != nil {
		return err
	}
	if err := g.cluster.WaitReady(ctx); err != nil {
		return t.notReady(err)
	}
	if t.grpcProxy != nil {
		if err := t.grpcProxy.awaitRead(ctx, g.clients.get(g.clients.grpcProxy(), 0)); err != nil {
			return err
		}
	}
	// A write whose client has given up may still commit, so the data counts only if the
	// revision is the same before and after it was read.
	for {
		_, last, err := readKeys(ctx, g.clients.get(0, 0))
		if err != nil || last == r.Last {
			return err
		}
		r.Last = last
		if err := t.collect(ctx, r); err != nil {
			return err
		}
	}
}

// collect reads each member's data, and each watcher's events, up to r.Last.
func (t *runner) collect(ctx context.Context, r *record) error {
	g := t.rig
	r.Members = make([]memberData, len(g.cluster.Members))
	errs := make([]error, len(g.cluster.Members)+len(r.Watchers))
	var wg sync.WaitGroup
	for i, m := range g.cluster.Members {
		wg.Go(func() {
			r.Members[i], errs[i] = readMember(ctx, m, g.clients.get(i, 0), g.clients.admin(i), r.BaseRevision, r.Last)
		})
	}
	for i, w := range r.Watchers {
		wg.Go(func() { errs[len(g.cluster.Members)+i] = w.drain(ctx, r.Last) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// lostTimeout bounds the requests to each member of a cluster that did not come back.
const lostTimeout = 5 * time.Second

// lostAcknowledged looks for lost writes in a cluster that did not come back, if any member still answers. A loss is
// the worse verdict, and most often the reason; without one it returns the reason that it was given.
func (t *runner) lostAcknowledged(ctx context.Context, r *record, reason error) error {
	for i, m := range t.rig.cluster.Members {
		ctx, cancel := context.WithTimeout(ctx, lostTimeout)
		_, last, err := readKeys(ctx, t.rig.clients.get(i, 0))
		if err == nil {
			r.Members = make([]memberData, 1)
			r.Members[0], err = readMember(ctx, m, t.rig.clients.get(i, 0), t.rig.clients.admin(i), r.BaseRevision, last)
		}
		cancel()
		if err != nil {
			continue
		}
		if lost := checkAcknowledged(r); lost != nil {
			return &verdictError{Unsafe, fmt.Errorf("acknowledged: %w; the cluster also did not recover: %w", lost, reason)}
		}
		return reason
	}
	return reason
}

// notReady gives the verdict on a cluster that is not ready: a member that ended is another one than a member that runs
// and does not serve.
func (t *runner) notReady(err error) error {
	for _, m := range t.rig.cluster.Members {
		if !m.Running() {
			return &verdictError{Crashed, fmt.Errorf("%s exited unexpectedly (exit code %d): %w", m.Name, m.ExitCode(), err)}
		}
	}
	return err
}

// compacted is the kind of event that a compactor causes.
const compacted = "compaction"

// retryAfter is the pause after a compaction that failed.
const retryAfter = 200 * time.Millisecond

// compactor compacts the history before the round, once, at a random moment of the round. So runs of hours fit into
// memory, and members are killed while they compact.
type compactor struct {
	*rig
	random *rand.Rand
	length time.Duration
	// revision is the last one before the round; the checks need all later ones.
	revision int64
}

func (k *compactor) run(ctx context.Context) {
	ctxtime.Sleep(ctx, time.Duration(k.random.Int64N(int64(k.length))))
	member := int(k.random.Int64N(int64(len(k.cluster.Members))))
	for ; ctx.Err() == nil && k.revision > 1; member = (member + 1) % len(k.cluster.Members) {
		one, cancel := context.WithTimeout(ctx, requestTimeout)
		_, err := k.clients.admin(member).Compact(one, k.revision, clientv3.WithCompactPhysical())
		cancel()
		// "already compacted": an earlier request, whose answer was lost, did it.
		if err == nil || errors.Is(err, rpctypes.ErrCompacted) {
			k.journal.begin(compacted, fmt.Sprintf("up to %d", k.revision))()
			return
		}
		ctxtime.Sleep(ctx, retryAfter)
	}
}
