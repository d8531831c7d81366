package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/internal/base/pki/testca"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// Exit codes of the server.
const (
	exitDisk   = 74 // its disk failed
	exitConfig = 78 // its settings are wrong, or no peer responded to a new member
)

// The kinds of event that a nemesis causes, as reports name them.
const (
	killOne      = "kill one"
	killLeader   = "kill leader"
	killMajority = "kill majority"
	killCluster  = "kill all"
	pauseOne     = "pause one"
	pauseLeader  = "pause leader"
	diskError    = "disk error"
	diskFull     = "disk full"
	startFull    = "disk full at start"
)

// rig is the cluster under test with the tools that disturb and watch it.
type rig struct {
	cluster  *proc.Cluster
	network  network
	disks    *disks
	observer *observer
	journal  *journal
	clients  *clients
	ca       *testca.CA // nil for a cluster without certificates
}

// start starts those of the members that are down.
func (g *rig) start(members ...int) error {
	var errs []error
	for _, i := range members {
		if g.cluster.Members[i].Running() {
			continue
		}
		errs = append(errs, g.network.Up(i), g.cluster.Members[i].Start())
	}
	return errors.Join(errs...)
}

// kill ends members with SIGKILL, all at the same moment as far as the scheduler allows. Their proxies refuse
// connections from then on, as the port of a dead process does.
func (g *rig) kill(members ...int) error {
	errs := make([]error, len(members))
	done := make(chan struct{})
	for k, i := range members {
		g.network.Down(i)
		go func() {
			errs[k] = g.cluster.Members[i].Kill()
			done <- struct{}{}
		}()
	}
	for range members {
		<-done
	}
	return errors.Join(errs...)
}

func (g *rig) names(members ...int) (out []string) {
	for _, i := range members {
		out = append(out, g.cluster.Members[i].Name)
	}
	return out
}

func (g *rig) all() (out []int) {
	for i := range g.cluster.Members {
		out = append(out, i)
	}
	return out
}

// nemesis ends, stops and replaces processes, one action after the other.
type nemesis struct {
	*rig
	random *rand.Rand
	acks   *atomic.Int64 // writes acknowledged so far, to all clients
	config Config
	// recovery is the longest time from the end of a fault (all processes started, none paused) to the next
	// acknowledged write. Only the faults that awaitRecovery followed count.
	recovery time.Duration
}

// recoveryMax bounds the wait for an acknowledged write after a fault.
const recoveryMax = 20 * time.Second

// actions are those to draw from; one that is listed twice is drawn twice as often.
func (n *nemesis) actions() []func(context.Context) error {
	var out []func(context.Context) error
	for _, a := range []struct {
		of   Fault
		acts []func(context.Context) error
	}{
		{Kill, []func(context.Context) error{n.killLeader, n.killOne, n.killMajority, n.killLeader}},
		{KillAll, []func(context.Context) error{n.killAll, n.killAll}},
		{Stop, []func(context.Context) error{n.pauseLeader, n.pauseOne}},
		{Roll, []func(context.Context) error{n.restartEach}},
		{Renew, []func(context.Context) error{n.rotateCertificates, n.rotateCA, n.changePermissions}},
		{FailDisk, []func(context.Context) error{n.failDisk, n.fillDisk, n.startOnFullDisk}},
	} {
		if n.config.has(a.of) {
			out = append(out, a.acts...)
		}
	}
	if len(n.cluster.Members) > 2 {
		if n.config.has(Churn) {
			out = append(out, n.replace)
		}
		if n.config.has(Rebuild) {
			out = append(out, n.replaceEach)
		}
	}
	return out
}

// run acts until length ends or, with Config.Each, until each action was done once, if that is later. It may leave
// members down, which the caller heals.
func (n *nemesis) run(ctx, length context.Context) error {
	plan := n.actions()
	if len(plan) == 0 {
		<-length.Done()
		return nil
	}
	// Each action is done once before they are drawn at random, so that a short round has them all.
	n.random.Shuffle(len(plan), func(i, j int) { plan[i], plan[j] = plan[j], plan[i] })
	for i, all := 0, ctx; ; i++ {
		ctx = length
		if n.config.Each && i < len(plan) {
			ctx = all
		}
		ctxtime.Sleep(ctx, n.between(200*time.Millisecond, time.Second))
		if ctx.Err() != nil {
			return nil
		}
		if err := n.allAlive(); err != nil {
			return err
		}
		act := plan[min(i, len(plan)-1)]
		if i >= len(plan) {
			act = plan[n.random.IntN(len(plan))]
		}
		if err := act(ctx); err != nil {
			return err
		}
		// Half of the actions begin while the cluster still recovers from the one before.
		if n.random.IntN(2) == 0 {
			n.awaitRecovery(ctx)
		}
	}
}

func (n *nemesis) between(low, high time.Duration) time.Duration {
	return low + time.Duration(n.random.Int64N(int64(high-low)))
}

func (n *nemesis) awaitRecovery(ctx context.Context) {
	begin, before := time.Now(), n.acks.Load()
	for n.acks.Load() == before && time.Since(begin) < recoveryMax {
		if ctx.Err() != nil {
			return // the round ends, and with it the writes
		}
		ctxtime.Sleep(ctx, 5*time.Millisecond)
	}
	n.recovery = max(n.recovery, time.Since(begin))
}

// allAlive returns a verdict if a member is down. Between two actions all members run, so it ended by itself.
func (n *nemesis) allAlive() error {
	for _, m := range n.cluster.Members {
		if !m.Running() {
			return &verdictError{Crashed, fmt.Errorf("%s exited unexpectedly (exit code %d)\n%s", m.Name, m.ExitCode(), m.LogTail(30))}
		}
	}
	return nil
}

func (n *nemesis) anyMember() int { return n.random.IntN(len(n.cluster.Members)) }

// leaderOr returns the leader with its kind of event, or any member with the other kind if none is known.
func (n *nemesis) leaderOr(leader, other string) (int, string) {
	any := n.anyMember() // drawn in any case, so that the later draws don't depend on the leader
	if i := n.observer.leader(); i >= 0 {
		return i, leader
	}
	return any, other
}

func (n *nemesis) killOne(ctx context.Context) error {
	return n.killAndStart(ctx, killOne, n.anyMember())
}

func (n *nemesis) killLeader(ctx context.Context) error {
	victim, kind := n.leaderOr(killLeader, killOne)
	return n.killAndStart(ctx, kind, victim)
}

func (n *nemesis) killMajority(ctx context.Context) error {
	first, count := n.anyMember(), len(n.cluster.Members)
	var victims []int
	for i := range count/2 + 1 {
		victims = append(victims, (first+i)%count)
	}
	return n.killAndStart(ctx, killMajority, victims...)
}

// killAll starts the members again in random order with pauses: a quorum must serve without waiting for the last.
func (n *nemesis) killAll(ctx context.Context) error {
	order := n.random.Perm(len(n.cluster.Members))
	stagger := n.between(0, 300*time.Millisecond)
	defer n.journal.begin(killCluster, "", n.names(n.all()...)...)()
	if err := n.kill(n.all()...); err != nil {
		return err
	}
	for _, i := range order {
		if err := n.start(i); err != nil {
			return err
		}
		ctxtime.Sleep(ctx, stagger)
	}
	return nil
}

// killAndStart kills members, waits a little and starts them.
func (n *nemesis) killAndStart(ctx context.Context, kind string, victims ...int) error {
	down := n.between(0, time.Second)
	if n.random.IntN(6) == 0 {
		down += 3 * time.Second // long enough for others to append to the log meanwhile
	}
	defer n.journal.begin(kind, "", n.names(victims...)...)()
	if err := n.kill(victims...); err != nil {
		return err
	}
	ctxtime.Sleep(ctx, down)
	return n.start(victims...)
}

func (n *nemesis) pauseOne(ctx context.Context) error {
	return n.pauseAndResume(ctx, pauseOne, n.anyMember())
}

func (n *nemesis) pauseLeader(ctx context.Context) error {
	victim, kind := n.leaderOr(pauseLeader, pauseOne)
	return n.pauseAndResume(ctx, kind, victim)
}

// pauseAndResume stops a member, mostly for longer than an election takes, so that a leader resumes as a deposed one.
func (n *nemesis) pauseAndResume(ctx context.Context, kind string, victim int) error {
	length := n.between(500*time.Millisecond, 2500*time.Millisecond)
	m := n.cluster.Members[victim]
	defer n.journal.begin(kind, "", m.Name)()
	if err := m.Pause(); err != nil {
		return err
	}
	ctxtime.Sleep(ctx, length)
	return m.Resume()
}

// failDisk makes a member's disk fail, checks that the member ends for that reason, and starts it on a healthy disk.
func (n *nemesis) failDisk(ctx context.Context) error {
	victim, words := n.anyMember(), []string{"sync-eio", "write-eio", "eio"}[n.random.IntN(3)]
	patience, down := n.between(time.Second, 3*time.Second), n.between(0, time.Second)
	m := n.cluster.Members[victim]
	defer n.journal.begin(diskError, words, m.Name)()
	if err := n.disks.set(m, byNemesis, words); err != nil {
		return err
	}
	wait, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	select {
	case <-m.Exited():
		if err := n.endedForDisk(victim, "a failing disk"); err != nil {
			return err
		}
	case <-wait.Done(): // it had nothing to write
		if err := n.kill(victim); err != nil && !errors.Is(err, proc.ErrNotRunning) {
			return err
		}
	}
	if err := n.disks.set(m, byNemesis, ""); err != nil {
		return err
	}
	ctxtime.Sleep(ctx, down)
	return n.start(victim)
}

// fillDisk fills a member's disk for a while; the member must neither exit nor lose anything. That holds only after
// startup, so fillDisk first waits for a member that the previous action has just started.
func (n *nemesis) fillDisk(ctx context.Context) error {
	victim, length := n.anyMember(), n.between(500*time.Millisecond, 3*time.Second)
	m := n.cluster.Members[victim]
	if err := n.awaitReady(victim); err != nil {
		return err
	}
	defer n.journal.begin(diskFull, "", m.Name)()
	if err := n.disks.set(m, byNemesis, "full"); err != nil {
		return err
	}
	ctxtime.Sleep(ctx, length)
	return n.disks.set(m, byNemesis, "")
}

// startOnFullDisk kills a member and starts it on a full disk. The member may serve, or end because of the disk.
func (n *nemesis) startOnFullDisk(ctx context.Context) error {
	victim, patience := n.anyMember(), n.between(time.Second, 3*time.Second)
	m := n.cluster.Members[victim]
	defer n.journal.begin(startFull, "", m.Name)()
	if err := errors.Join(n.kill(victim), n.disks.set(m, byNemesis, "full"), n.start(victim)); err != nil {
		return err
	}
	wait, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	select {
	case <-m.Exited():
	case <-wait.Done():
	}
	if err := n.disks.set(m, byNemesis, ""); err != nil {
		return err
	}
	// A slow start may already have met the full disk, and exit only now.
	err := n.awaitReady(victim)
	if m.Running() {
		return err
	}
	if err := n.endedForDisk(victim, "a full disk"); err != nil {
		return err
	}
	return n.start(victim)
}

// endedForDisk checks that a member that ended by itself did so because of its disk.
func (n *nemesis) endedForDisk(victim int, disk string) error {
	n.network.Down(victim)
	m := n.cluster.Members[victim]
	if code := m.ExitCode(); code != exitDisk {
		return &verdictError{Crashed, fmt.Errorf("%s exited with code %d on %s, want %d\n%s", m.Name, code, disk, exitDisk, m.LogTail(30))}
	}
	return nil
}

// verdictError is a verdict that is known before the checks run.
type verdictError struct {
	class Class
	err   error
}

func (e *verdictError) Error() string { return e.err.Error() }
func (e *verdictError) Unwrap() error { return e.err }

// without returns all members but one.
func (g *rig) without(victim int) []int {
	return slices.DeleteFunc(g.all(), func(i int) bool { return i == victim })
}
