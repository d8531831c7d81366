package failures

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/holdfast-db/holdfast/server/api/v3electionpb"
	"github.com/holdfast-db/holdfast/server/api/v3lockpb"
)

// caller makes one call, with its own connection and its own fixture.
type caller struct {
	call
	*clientv3.Client // connected to the target
	locks            v3lockpb.LockClient
	elections        v3electionpb.ElectionClient
	health           healthpb.HealthClient
	admin            *clientv3.Client // shared, and connected to the bystander
	targetID         uint64

	ctx     context.Context // has no deadline
	cancel  context.CancelFunc
	ready   func()               // reports that an established call is waiting; may be repeated
	elapsed func() time.Duration // since the condition began, or 0 before that

	// The fixture.
	queue    string // the name of a lock or election, and for the Auth service of a user and its role
	key      string // holds the queue
	revision int64  // of the key
	lease    clientv3.LeaseID
	ttl      int64  // in seconds; unique, so that it identifies the caller's leases
	member   uint64 // for the Cluster service: a learner that never starts
	oldURL   string // of that learner
	newURL   string
}

// addFixture creates the data that the call reads or changes.
func (c *caller) addFixture(ctx context.Context, index int) error {
	c.queue, c.ttl = fmt.Sprint("call", index), int64(1000+index)
	c.key = c.queue + "/holder"
	lease, err := c.admin.Grant(ctx, c.ttl)
	if err != nil {
		return err
	}
	put, err := c.admin.Put(ctx, c.key, "old")
	if err != nil {
		return err
	}
	c.lease, c.revision = lease.ID, put.Header.Revision
	if !strings.HasPrefix(c.name, "Auth.") {
		return nil
	}
	return errors.Join(errOf(c.admin.UserAdd(ctx, c.queue, password)), errOf(c.admin.RoleAdd(ctx, c.queue)),
		errOf(c.admin.UserGrantRole(ctx, c.queue, c.queue)), errOf(c.admin.RoleGrantPermission(ctx, c.queue, c.key, "", read)))
}

// connect logs in at the configuration's endpoint, because a learner refuses logins, and then connects to the target.
func (c *caller) connect(config clientv3.Config, target string) (err error) {
	if c.name == "Auth.AuthDisable" && config.Username != "" {
		config.Username = c.queue
	}
	if c.Client, err = clientv3.New(config); err != nil {
		return err
	}
	context.AfterFunc(config.Context, func() { c.Close() })
	c.SetEndpoints(target)
	conn := c.ActiveConnection()
	c.locks, c.elections, c.health = v3lockpb.NewLockClient(conn), v3electionpb.NewElectionClient(conn), healthpb.NewHealthClient(conn)
	c.ctx, c.cancel = context.WithCancel(config.Context)
	if strings.HasSuffix(c.name, "require-leader") {
		c.ctx = clientv3.WithRequireLeader(c.ctx)
	}
	for {
		if got, err := c.Get(config.Context, c.key, clientv3.WithSerializable()); err != nil || got.Header.MemberId == c.targetID && got.Count == 1 {
			return err
		}
	}
}

// launch starts an established call, and returns when that call waits or has ended. The function finish starts any
// other call, and waits for the result. It must be called as soon as the condition is in place.
func (c *caller) launch() (finish func() result) {
	var err error
	var took time.Duration
	waiting, ended := make(chan struct{}), make(chan struct{})
	c.ready = sync.OnceFunc(func() { close(waiting) })
	run := func(elapsed func() time.Duration) {
		err = c.do(c)
		took = elapsed()
		c.ready()
		close(ended)
	}
	if c.start == established {
		go run(c.elapsed)
		<-waiting
	}
	return func() result {
		defer c.cancel()
		if c.start == established {
			defer time.AfterFunc(second, func() { c.admin.Delete(c.ctx, c.key) }).Stop()
		} else {
			<-time.After(c.start)
			began := time.Now()
			go run(func() time.Duration { return time.Since(began) })
		}
		select {
		case <-ended:
			return newResult(err, took)
		case <-time.After(blockedAfter):
			return result{Outcome: blocks, Seconds: blockedAfter.Seconds()}
		}
	}
}

// addLearner can be repeated after a timeout.
func (c *caller) addLearner(ctx context.Context, admin *clientv3.Client) error {
	_, refusal := admin.MemberAddAsLearner(ctx, []string{c.oldURL})
	list, err := admin.MemberList(ctx)
	if err != nil {
		return err
	}
	for _, m := range list.Members {
		if m.PeerURLs[0] == c.oldURL {
			c.member = m.ID
			return nil
		}
	}
	return errors.Join(refusal, errors.New("the learner is not listed"))
}
