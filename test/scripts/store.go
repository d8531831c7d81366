package scripts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/test/runner"
)

const (
	leaseID      = int64(0x1234567890abcdef)
	lockTTL      = 10 // seconds; the default of lock and elect
	changedValue = "changed"
	// firstRevision is above the revisions in the examples, and has enough digits to be masked in output.
	firstRevision = 100
)

var initialKeys = map[string]string{
	"greeting": "hi", "config/pool": "size=4\n", "/flags/dark": "true", "/registry/pods/a": "\x00\xff",
	"/app/db/host": "db", "/app/db/mode": "0644", "/app/env/MOTD": `two "words"`, "/app/eu/db/host": "zürich",
	"/services/web/a": `{"Addr":"a:80"}`, "/services/web/b": "",
}

// store reads and resets the contents of a cluster, without the binary under test.
type store struct {
	trial   *runner.Trial
	ctx     context.Context
	client  *clientv3.Client
	initial []string // the contents after a reset
}

// result returns a function that yields a response, or abandons the trial after an error.
func result[R any](response R, err error) func(*store) R {
	return func(s *store) R {
		s.trial.Must("access the store", err)
		return response
	}
}

// openStore fills a new cluster. It enables authentication if the trial has a password.
func openStore(t *runner.Trial, machine int) *store {
	s := &store{trial: t, ctx: t.Context}
	config := t.ClientConfig(t.Context, machine)
	config.Username, config.Password = "root", password // a case may enable authentication
	config.DialOptions = []grpc.DialOption{grpc.WithChainUnaryInterceptor(limitCall)}
	s.client = result(clientv3.New(config))(s)
	result(s.client.Put(s.ctx, "greeting", "first"))(s)
	for version := range 4 {
		result(s.client.Put(s.ctx, "/app/db/host", fmt.Sprint("v", version)))(s)
		s.advance(firstRevision / 4)
	}
	if t.RootPassword != "" {
		result(s.client.UserAdd(s.ctx, "root", password))(s)
		result(s.client.UserGrantRole(s.ctx, "root", "root"))(s)
		result(s.client.AuthEnable(s.ctx))(s)
	}
	s.resetKeys()
	s.resetUsers()
	s.initial = s.contents()
	return s
}

// advance raises the revision.
func (s *store) advance(revisions int) {
	errs := make([]error, revisions)
	var puts sync.WaitGroup
	for i := range errs {
		puts.Go(func() { _, errs[i] = s.client.Put(s.ctx, "filler", "") })
	}
	puts.Wait()
	s.trial.Must("raise the revision", errors.Join(errs...))
}

func limitCall(ctx context.Context, method string, in, out any, c *grpc.ClientConn, invoke grpc.UnaryInvoker, o ...grpc.CallOption) error {
	ctx, cancel := context.WithTimeout(ctx, hangLimit)
	defer cancel()
	err := invoke(ctx, method, in, out, c, o...)
	if ctx.Err() == nil {
		return err
	}
	return fmt.Errorf("%s got no response", method) // the client would repeat the request after a timeout
}

func (s *store) resetKeys() {
	for _, lease := range result(s.client.Leases(s.ctx))(s).Leases {
		_, _ = s.client.Revoke(s.ctx, lease.ID) // the lease may have expired
	}
	result(clientv3.RetryLeaseClient(s.client).LeaseGrant(s.ctx, &pb.LeaseGrantRequest{ID: leaseID, TTL: 9000}))(s)
	s.deletePrefix("")
	var puts []clientv3.Op
	for key, value := range initialKeys {
		puts = append(puts, clientv3.OpPut(key, value))
	}
	result(s.client.Txn(s.ctx).Then(puts...).Commit())(s)
}

func (s *store) resetUsers() {
	for _, user := range result(s.client.UserList(s.ctx))(s).Users {
		if user != "root" || s.trial.RootPassword == "" {
			result(s.client.UserDelete(s.ctx, user))(s)
		}
	}
	for _, role := range result(s.client.RoleList(s.ctx))(s).Roles {
		result(s.client.RoleDelete(s.ctx, role))(s)
	}
	result(s.client.RoleAdd(s.ctx, "reader"))(s)
	result(s.client.RoleGrantPermission(s.ctx, "reader", "/app/", "", clientv3.PermissionType(clientv3.PermRead)))(s)
	result(s.client.UserAdd(s.ctx, "alice", password))(s)
	result(s.client.UserGrantRole(s.ctx, "alice", "reader"))(s)
}

func (s *store) deletePrefix(prefix string) {
	result(s.client.Delete(s.ctx, prefix, clientv3.WithPrefix()))(s)
}

// changeWatchedKeys gives the examples of watch an event.
func (s *store) changeWatchedKeys() {
	result(s.client.Txn(s.ctx).Then(clientv3.OpPut("greeting", changedValue), clientv3.OpPut("/services/new", changedValue)).Commit())(s)
}

// contents lists the store, and revokes the short leases, which the list omits.
func (s *store) contents() (lines []string) {
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	for _, kv := range result(s.client.Get(s.ctx, "", clientv3.WithPrefix()))(s).Kvs {
		add("key %q=%q leased=%t", kv.Key, kv.Value, kv.Lease != 0)
	}
	for _, lease := range result(s.client.Leases(s.ctx))(s).Leases {
		// A lock that repeats a slow grant leaves a short lease without keys.
		if ttl := result(s.client.TimeToLive(s.ctx, lease.ID))(s).GrantedTTL; ttl > lockTTL {
			add("lease %016x", lease.ID)
		} else {
			_, _ = s.client.Revoke(s.ctx, lease.ID) // the lease may have expired
		}
	}
	for _, user := range result(s.client.UserList(s.ctx))(s).Users {
		add("access user %s %q", user, result(s.client.UserGet(s.ctx, user))(s).Roles)
	}
	for _, role := range result(s.client.RoleList(s.ctx))(s).Roles {
		add("access role %s %v", role, result(s.client.RoleGet(s.ctx, role))(s).Perm)
	}
	add("authentication %t", result(s.client.AuthStatus(s.ctx))(s).Enabled)
	for _, m := range result(s.client.MemberList(s.ctx))(s).Members {
		add("member %q %s learner=%t", m.Name, m.PeerURLs, m.IsLearner)
	}
	return lines
}

// changes returns the differences from the initial contents.
func (s *store) changes() []string {
	now := s.contents()
	return slices.Concat(labeled("lost", without(s.initial, now)), labeled("gained", without(now, s.initial)))
}

// undo restores the initial keys, leases, users and roles after these changes.
func (s *store) undo(changes []string) {
	if len(changes) > 0 {
		s.resetKeys()
	}
	if strings.Contains(strings.Join(changes, "\n"), " access ") {
		s.resetUsers()
	}
}
