package torture

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/internal/base/pki/testca"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	lin "github.com/holdfast-db/holdfast/linearizability"
)

// healTimeout bounds the phase after a round's load, in which members start and catch up, and watchers reach the end.
const healTimeout = 2 * time.Minute

// Run starts a cluster and runs rounds on it. An error means that the cluster could not be started, so there is no
// verdict; every verdict is in the result.
func Run(ctx context.Context, c Config) (Result, error) {
	if err := c.validate(); err != nil {
		return Result{}, err
	}
	t, err := begin(ctx, c)
	if err != nil {
		return Result{}, err
	}
	defer t.stop()
	if c.GRPCProxy {
		if err := t.startGRPCProxy(ctx); err != nil {
			return Result{}, err
		}
	}
	if c.Archive {
		t.backup = &backup{rig: t.rig, config: c}
		if err := t.backup.startFollower(); err != nil {
			return Result{}, err
		}
		defer t.backup.killFollower()
		if err := t.backup.await(ctx, 1); err != nil {
			return Result{}, err
		}
	}
	stop := t.watch(ctx)
	result := t.rounds(ctx)
	stop()
	result.Config, result.Took = c, time.Since(t.start)
	result.Events, result.Samples = t.rig.journal.all(), t.rig.observer.since(0)
	if c.KeepDir != "" {
		if err := t.report(&result); err != nil {
			return result, err
		}
	}
	return result, nil
}

// runner holds the state that the rounds of a run share.
type runner struct {
	config    Config
	rig       *rig
	backup    *backup    // nil without Config.Archive
	grpcProxy *grpcProxy // nil without Config.GRPCProxy
	start     time.Time
	acks      atomic.Int64    // writes
	lastTerm  uint64          // the highest term of the last round
	pending   []lin.Operation // see record.pending

	mu     sync.Mutex // guards the fields below, which Status reads
	round  int
	phase  string
	logged int64
}

// begin starts the cluster, its network, its clients and the observer.
func begin(ctx context.Context, c Config) (*runner, error) {
	t := &runner{config: c, start: time.Now(), phase: "start"}
	t.rig = &rig{disks: newDisks(), journal: &journal{now: t.now}}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	var err error
	if t.rig.network, err = newNetwork(c); err != nil {
		return nil, err
	}
	if err := t.startCluster(ctx); err != nil {
		t.rig.network.Close()
		return nil, err
	}
	clients, err := t.connect(ctx)
	if err != nil {
		t.rig.network.Close()
		return nil, errors.Join(err, t.rig.cluster.KillAll())
	}
	t.rig.clients = clients
	t.rig.observer = newObserver(t.rig.cluster.Members, clients, &t.acks, t.now)
	return t, nil
}

func (t *runner) startCluster(ctx context.Context) (err error) {
	c := t.config
	args, env := testDiskArgs(c)
	args = slices.Concat(args, churnArgs(c), secureArgs(c), c.Args)
	o := proc.Options{Binary: c.Binary, Members: c.Members, Dir: c.Dir, Args: args, Env: append(env, slowClientEnv(c)...)}
	if c.Secure {
		o.Scheme = "https"
		if t.rig.ca, err = testca.New(); err != nil {
			return err
		}
	}
	var unwritten error
	o.Prepare = func(members []*proc.Member) {
		for i, m := range members {
			if c.Mix != "" && i%2 == 1 {
				m.SetBinary(c.Mix)
			}
			if c.Secure {
				unwritten = errors.Join(unwritten, t.rig.ca.Write(m.Dir, m.Host(), true))
			}
		}
	}
	t.rig.network.configure(&o)
	t.rig.cluster, err = proc.Start(ctx, o)
	return errors.Join(unwritten, err)
}

// connect dials all members. In a secure cluster it creates the users first, which the other clients log in as.
func (t *runner) connect(ctx context.Context) (*clients, error) {
	ca := t.rig.ca
	if ca != nil {
		for _, user := range []string{unnamedClient, certificateUser} {
			if _, err := ca.IssueClient(user); err != nil {
				return nil, err
			}
		}
		first, err := clientv3.New(clientv3.Config{Endpoints: t.rig.cluster.Endpoints(), DialTimeout: dialTimeout, TLS: ca.Client(unnamedClient)})
		if err != nil {
			return nil, err
		}
		defer first.Close()
		if err := createUsers(ctx, first); err != nil {
			return nil, err
		}
	}
	return connect(t.rig.cluster.Members, ca)
}

func (t *runner) stop() {
	_ = t.rig.cluster.KillAll() // a member that has ended already is no error
	_ = t.rig.clients.close()
	if t.grpcProxy != nil {
		t.grpcProxy.stop()
	}
	t.rig.network.Close()
}

func (t *runner) now() int64 { return int64(time.Since(t.start)) }

// random returns a source for one part of one round. Each part has its own, so that a part that draws more numbers
// changes no other part.
func (t *runner) random(round, part int) *rand.Rand {
	return rand.New(rand.NewPCG(t.config.Seed, uint64(round)<<32|uint64(part)))
}

// watch runs the observer and reports the status until stop is called.
func (t *runner) watch(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { t.rig.observer.run(ctx) })
	if t.config.OnStatus != nil {
		wg.Go(func() {
			for last := time.Now(); ctx.Err() == nil; ctxtime.Sleep(ctx, time.Second) {
				t.config.OnStatus(t.status(time.Since(last)))
				last = time.Now()
			}
		})
	}
	return func() { cancel(); wg.Wait() }
}

func (t *runner) status(since time.Duration) Status {
	elections, _, _ := t.rig.observer.seen()
	t.mu.Lock()
	defer t.mu.Unlock()
	s := Status{Elapsed: time.Since(t.start), Round: t.round, Phase: t.phase, Acknowledged: t.acks.Load(),
		Faults: count(t.rig.journal.all()), Elections: elections}
	s.PerSecond = float64(s.Acknowledged-t.logged) / max(since.Seconds(), 1e-3)
	t.logged = s.Acknowledged
	if i := t.rig.observer.leader(); i >= 0 {
		s.Leader = t.rig.cluster.Members[i].Name
	}
	return s
}

func (t *runner) setPhase(round int, phase string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.round, t.phase = round, phase
}

// rounds runs rounds until one fails, Config.Rounds were run or Config.For is over.
func (t *runner) rounds(ctx context.Context) (result Result) {
	c := t.config
	for number := 1; c.Rounds == 0 || number <= c.Rounds; number++ {
		if c.For > 0 && time.Since(t.start) >= c.For || ctx.Err() != nil {
			break
		}
		round, err := t.oneRound(ctx, number)
		if ctx.Err() != nil && err != nil {
			break // interrupted: the rounds before it stand
		}
		if err != nil {
			result.Class = NotBack
			if broken, ok := errors.AsType[*verdictError](err); ok {
				result.Class = broken.class
			}
			result.Reason = fmt.Sprintf("seed %d, round %d: %v\n%s", c.Seed, number, err, t.rig.cluster.LogTails(20))
			return result
		}
		result.Rounds = append(result.Rounds, round)
		if c.OnRound != nil {
			c.OnRound(round)
		}
		if len(round.Failures) > 0 {
			result.Class, result.Reason = Unsafe, fmt.Sprintf("seed %d, round %d: %s", c.Seed, number, round.verdict())
			return result
		}
	}
	if len(result.Rounds) == 0 && ctx.Err() != nil {
		result.Reason = "interrupted before the first round finished"
	}
	return result
}
