package failures

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/test/runner"
)

const (
	requestTimeout = 7 * time.Second // of both servers, with the default election timeout
	blockedAfter   = 3 * requestTimeout
	// cleanUpTime is how long a recovered cluster gets to apply delayed writes, and to delete abandoned keys.
	cleanUpTime = 5 * time.Second
	patience    = time.Minute // for a step of the preparation
	password    = "secret"
)

// trial is one condition, in one variant, on one server.
type trial struct {
	*runner.Trial
	ctx     context.Context // ends with the trial, and closes its clients
	cancel  context.CancelFunc
	target  int
	admin   *clientv3.Client
	callers []*caller // in the order of calls
	began   atomic.Pointer[time.Time]
}

// outcome is the result of a trial.
type outcome struct {
	results []result // in the order of calls
	err     error    // of a step other than the calls
}

func (o *outcome) String() string {
	if o.err != nil {
		return o.err.Error()
	}
	return fmt.Sprint(len(o.results), " calls")
}

func (o *outcome) Details() (lines []string) {
	for i, r := range o.results {
		lines = append(lines, calls[i].name+": "+r.exact())
	}
	return lines
}

func perform(base *runner.Trial, c condition, v variant) *outcome {
	ctx, cancel := context.WithCancel(base.Context)
	defer cancel()
	t, o := &trial{Trial: base, ctx: ctx, cancel: cancel, target: c.target}, &outcome{}
	o.err = t.Try(func() {
		t.boot(c, v)
		t.addFixtures()
		if v.password {
			t.enableAuth()
		}
		t.each("connect", func(_ int, c *caller) error {
			c.admin, c.targetID, c.elapsed = t.admin, t.Member(t.target).ID, t.elapsed
			return c.connect(t.ClientConfig(t.ctx, bystander), t.ClientURL(t.target))
		})
		o.results = t.observe(c)
	})
	return o
}

func (t *trial) boot(c condition, v variant) {
	t.Patience = patience
	all := []int{leader, follower, bystander, learner}
	t.Set("bcrypt-cost", "4", all...)
	t.Set("max-learners", "5", all...)
	if strings.HasPrefix(c.name, "cut-off") { // the proxies cost CPU time at each dial
		t.BehindProxies(all...)
	}
	if v.tls {
		t.UseTLS(all...)
	}
	t.Boot(leader, follower, bystander)
	if t.target == learner {
		t.Add(learner, leader, true)
		t.Start(learner)
		t.Retry("read", learner, func(ctx context.Context, c *clientv3.Client) error {
			return errOf(c.Get(ctx, "any", clientv3.WithSerializable()))
		})
	}
	t.connectAdmin()
}

func (t *trial) connectAdmin() {
	config := t.ClientConfig(t.ctx, bystander)
	config.DialTimeout = patience
	admin, err := clientv3.New(config)
	t.Must("connect", err)
	context.AfterFunc(t.ctx, func() { admin.Close() })
	t.admin = admin
}

func (t *trial) addFixtures() {
	for _, call := range calls {
		t.callers = append(t.callers, &caller{call: call, admin: t.admin})
	}
	t.each("add a fixture", func(i int, c *caller) error { return c.addFixture(t.ctx, i) })
	t.Must("add the role root", errOf(t.admin.RoleAdd(t.ctx, "root")))
	for _, c := range t.callers {
		if strings.HasPrefix(c.name, "Cluster.") {
			c.oldURL, c.newURL = t.NewURL(), t.NewURL()
		}
		if slices.Contains([]string{"Cluster.MemberPromote", "Cluster.MemberUpdate", "Cluster.MemberRemove"}, c.name) {
			t.Retry("member add", leader, func(ctx context.Context, admin *clientv3.Client) error { return c.addLearner(ctx, admin) })
		}
	}
}

func (t *trial) enableAuth() {
	t.Must("enable auth", errors.Join(errOf(t.admin.UserAdd(t.ctx, "root", password)),
		errOf(t.admin.UserGrantRole(t.ctx, "root", "root")), errOf(t.admin.AuthEnable(t.ctx))))
	t.RootPassword = password
	t.connectAdmin()
}

// each runs a step for all callers concurrently. A step that hangs ends the trial, because a deadline would reach the servers.
func (t *trial) each(step string, f func(int, *caller) error) {
	defer time.AfterFunc(patience, t.cancel).Stop()
	var group sync.WaitGroup
	errs := make([]error, len(t.callers))
	for i, c := range t.callers {
		group.Go(func() { errs[i] = f(i, c) })
	}
	group.Wait()
	for i, err := range errs {
		t.Must(step+" for "+calls[i].name, err)
	}
}

func (t *trial) elapsed() time.Duration {
	if began := t.began.Load(); began != nil {
		return time.Since(*began)
	}
	return 0
}

// observe makes all calls under the condition, ends the condition, and finds the calls' lasting effects.
func (t *trial) observe(c condition) []result {
	before := t.survey()
	t.MoveLeader(leader) // a busy machine may have caused an election
	finish, results := make([]func() result, len(calls)), make([]result, len(calls))
	t.each("establish the call", func(i int, c *caller) error { finish[i] = c.launch(); return t.ctx.Err() })
	now := time.Now()
	t.began.Store(&now)
	end := c.begin(t)
	t.each("call", func(i int, _ *caller) error { results[i] = finish[i](); return t.ctx.Err() })
	end()
	t.Await(leader, follower, bystander)
	t.Pause(cleanUpTime)
	for i, after := range t.survey() {
		results[i].Left = changes(before[i], after)
	}
	return results
}
