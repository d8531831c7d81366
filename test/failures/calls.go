package failures

import (
	"context"
	"errors"
	"io"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/holdfast-db/holdfast/server/api/v3electionpb"
	"github.com/holdfast-db/holdfast/server/api/v3lockpb"
)

// call is a row of the table. Its name is the RPC, followed by any words that tell it from other rows of that RPC.
// A name that ends in "require-leader" adds that option.
type call struct {
	name  string
	start time.Duration // after the condition has begun, or established
	do    func(c *caller) error
}

const (
	// An established call begins before the condition, and calls caller.ready. The fixture's key is deleted during the
	// condition, and the call succeeds if it learns of that.
	established = -1
	atOnce      = 0
	// Changes to users, roles and members begin later, because etcd fails the requests that they overlap.
	second, third, fourth = 2 * time.Second, 3 * time.Second, 4 * time.Second
)

// shortTTL is the lease of a holder that stops working when a renewal fails.
const shortTTL = 10 * time.Second

var calls = []call{
	{"KV.Range", atOnce, func(c *caller) error { return errOf(c.Get(c.ctx, c.key)) }},
	{"KV.Range serializable", atOnce, func(c *caller) error { return errOf(c.Get(c.ctx, c.key, clientv3.WithSerializable())) }},
	{"KV.RangeStream", atOnce, rangeStream},
	{"KV.Put", atOnce, func(c *caller) error { return errOf(c.Put(c.ctx, c.key, "new")) }},
	{"KV.Put require-leader", atOnce, func(c *caller) error { return errOf(c.Put(c.ctx, c.key, "new")) }},
	{"KV.DeleteRange", atOnce, func(c *caller) error { return errOf(c.Delete(c.ctx, c.key)) }},
	{"KV.Txn", atOnce, func(c *caller) error { return errOf(c.Txn(c.ctx).Then(clientv3.OpPut(c.key, "new")).Commit()) }},
	{"KV.Txn read-only", atOnce, func(c *caller) error { return errOf(c.Txn(c.ctx).Then(clientv3.OpGet(c.key)).Commit()) }},
	{"KV.Txn compare-only", atOnce, func(c *caller) error {
		return errOf(c.Txn(c.ctx).If(clientv3.Compare(clientv3.Version(c.key), ">", 0)).Commit())
	}},
	// The client would repeat a Range after "no leader" 100 times, and the duration of that measures only the machine.
	{"KV.Txn read-only require-leader", atOnce, func(c *caller) error { return errOf(c.Txn(c.ctx).Then(clientv3.OpGet(c.key)).Commit()) }},
	{"KV.Compact", atOnce, func(c *caller) error { return errOf(c.Compact(c.ctx, compactedRevision)) }},

	{"Watch.Watch", atOnce, newWatch},
	{"Watch.Watch require-leader", atOnce, newWatch},
	{"Watch.Watch established", established, establishedWatch},
	{"Watch.Watch established require-leader", established, establishedWatch},

	{"Lease.LeaseGrant", atOnce, func(c *caller) error { return errOf(c.Grant(c.ctx, c.ttl)) }},
	{"Lease.LeaseRevoke", atOnce, func(c *caller) error { return errOf(c.Revoke(c.ctx, c.lease)) }},
	{"Lease.LeaseTimeToLive", atOnce, func(c *caller) error { return errOf(c.TimeToLive(c.ctx, c.lease)) }},
	{"Lease.LeaseLeases", atOnce, func(c *caller) error { return errOf(c.Leases(c.ctx)) }},
	{"Lease.LeaseKeepAlive once", atOnce, keepAliveOnce},
	{"Lease.LeaseKeepAlive once require-leader", atOnce, keepAliveOnce},
	{"Lease.LeaseKeepAlive once later", fourth, keepAliveOnce}, // a leader that is cut off has stepped down by then
	{"Lease.LeaseKeepAlive established", established, keepAlive},
	{"Lease.LeaseKeepAlive established require-leader", established, keepAlive},

	{"Lock.Lock", atOnce, func(c *caller) error { return lock(c, c.queue+"/free") }},
	{"Lock.Lock waiting", established, func(c *caller) error { go c.readyWhenQueued(); return lock(c, c.queue) }},
	{"Lock.Unlock", atOnce, func(c *caller) error {
		return errOf(c.locks.Unlock(c.ctx, &v3lockpb.UnlockRequest{Key: []byte(c.key)}))
	}},
	{"Election.Campaign", atOnce, func(c *caller) error { return campaign(c, c.queue+"/free") }},
	{"Election.Campaign waiting", established, func(c *caller) error { go c.readyWhenQueued(); return campaign(c, c.queue) }},
	{"Election.Proclaim", atOnce, func(c *caller) error {
		return errOf(c.elections.Proclaim(c.ctx, &v3electionpb.ProclaimRequest{Leader: c.leaderKey(), Value: []byte("new")}))
	}},
	{"Election.Resign", atOnce, func(c *caller) error {
		return errOf(c.elections.Resign(c.ctx, &v3electionpb.ResignRequest{Leader: c.leaderKey()}))
	}},
	{"Election.Leader", atOnce, func(c *caller) error { return errOf(c.elections.Leader(c.ctx, c.leaderRequest())) }},
	{"Election.Observe", atOnce, func(c *caller) error { return receive(c.elections.Observe(c.ctx, c.leaderRequest())) }},
	{"Election.Observe established", established, observe},

	{"Cluster.MemberList", atOnce, func(c *caller) error { return errOf(c.MemberList(c.ctx)) }},
	{"Cluster.MemberList serializable", atOnce, func(c *caller) error { return errOf(c.MemberList(c.ctx, clientv3.WithSerializable())) }},
	{"Cluster.MemberPromote", atOnce, func(c *caller) error { return errOf(c.MemberPromote(c.ctx, c.member)) }},
	{"Cluster.MemberAdd", second, func(c *caller) error { return errOf(c.MemberAddAsLearner(c.ctx, []string{c.newURL})) }},
	{"Cluster.MemberUpdate", third, func(c *caller) error { return errOf(c.MemberUpdate(c.ctx, c.member, []string{c.newURL})) }},
	{"Cluster.MemberRemove", fourth, func(c *caller) error { return errOf(c.MemberRemove(c.ctx, c.member)) }},

	{"Maintenance.Alarm list", atOnce, func(c *caller) error { return errOf(c.AlarmList(c.ctx)) }},
	{"Maintenance.Alarm disarm", atOnce, func(c *caller) error {
		return errOf(c.AlarmDisarm(c.ctx, &clientv3.AlarmMember{MemberID: c.targetID, Alarm: pb.AlarmType_CORRUPT}))
	}},
	{"Maintenance.Status", atOnce, func(c *caller) error { return errOf(c.Status(c.ctx, c.Endpoints()[0])) }},
	{"Maintenance.Hash", atOnce, func(c *caller) error {
		return errOf(clientv3.RetryMaintenanceClient(c.Client, c.ActiveConnection()).Hash(c.ctx, &pb.HashRequest{}, grpc.WaitForReady(true)))
	}},
	{"Maintenance.HashKV", atOnce, func(c *caller) error { return errOf(c.HashKV(c.ctx, c.Endpoints()[0], 0)) }},
	{"Maintenance.Snapshot", atOnce, snapshot},
	{"Maintenance.MoveLeader", atOnce, func(c *caller) error { return errOf(c.MoveLeader(c.ctx, c.targetID)) }},
	{"Maintenance.Downgrade", atOnce, func(c *caller) error { return errOf(c.Downgrade(c.ctx, clientv3.DowngradeValidate, "3.6")) }},
	{"Maintenance.Defragment", fourth, func(c *caller) error { return errOf(c.Defragment(c.ctx, c.Endpoints()[0])) }},

	// AuthEnable and AuthDisable must not change the other calls' variant. Without passwords there is no root user, and
	// with passwords AuthDisable is called by a user who lacks the permission.
	{"Auth.AuthEnable", second, func(c *caller) error { return errOf(c.AuthEnable(c.ctx)) }},
	{"Auth.AuthDisable", second, func(c *caller) error { return errOf(c.AuthDisable(c.ctx)) }},
	{"Auth.AuthStatus", atOnce, func(c *caller) error { return errOf(c.AuthStatus(c.ctx)) }},
	{"Auth.Authenticate", atOnce, func(c *caller) error { return errOf(c.Authenticate(c.ctx, c.queue, password)) }},
	{"Auth.UserGet", atOnce, func(c *caller) error { return errOf(c.UserGet(c.ctx, c.queue)) }},
	{"Auth.UserList", atOnce, func(c *caller) error { return errOf(c.UserList(c.ctx)) }},
	{"Auth.RoleGet", atOnce, func(c *caller) error { return errOf(c.RoleGet(c.ctx, c.queue)) }},
	{"Auth.RoleList", atOnce, func(c *caller) error { return errOf(c.RoleList(c.ctx)) }},
	{"Auth.UserAdd", second, func(c *caller) error { return errOf(c.UserAdd(c.ctx, c.queue+"/new", password)) }},
	{"Auth.UserDelete", second, func(c *caller) error { return errOf(c.UserDelete(c.ctx, c.queue)) }},
	{"Auth.UserChangePassword", second, func(c *caller) error { return errOf(c.UserChangePassword(c.ctx, c.queue, "new")) }},
	{"Auth.UserGrantRole", second, func(c *caller) error { return errOf(c.UserGrantRole(c.ctx, c.queue, "root")) }},
	{"Auth.UserRevokeRole", second, func(c *caller) error { return errOf(c.UserRevokeRole(c.ctx, c.queue, c.queue)) }},
	{"Auth.RoleAdd", second, func(c *caller) error { return errOf(c.RoleAdd(c.ctx, c.queue+"/new")) }},
	{"Auth.RoleDelete", second, func(c *caller) error { return errOf(c.RoleDelete(c.ctx, c.queue)) }},
	{"Auth.RoleGrantPermission", second, func(c *caller) error { return errOf(c.RoleGrantPermission(c.ctx, c.queue, "new", "", read)) }},
	{"Auth.RoleRevokePermission", second, func(c *caller) error { return errOf(c.RoleRevokePermission(c.ctx, c.queue, c.key, "")) }},

	{"Health.Check", atOnce, func(c *caller) error { return serving(c.health.Check(c.ctx, &healthpb.HealthCheckRequest{})) }},
	{"Health.List", atOnce, func(c *caller) error { return errOf(c.health.List(c.ctx, &healthpb.HealthListRequest{})) }},
	{"Health.Watch", atOnce, func(c *caller) error { return receive(c.health.Watch(c.ctx, &healthpb.HealthCheckRequest{})) }},
}

const read = clientv3.PermissionType(clientv3.PermRead)

var errClosed = errors.New("the channel is closed")

func errOf[T any](_ T, err error) error { return err }

// receive waits for the next message of a stream.
func receive[T any](stream grpc.ServerStreamingClient[T], err error) error {
	if err != nil {
		return err
	}
	return errOf(stream.Recv())
}

func serving(r *healthpb.HealthCheckResponse, err error) error {
	if err == nil && r.Status != healthpb.HealthCheckResponse_SERVING {
		return errors.New(r.Status.String())
	}
	return err
}

func rangeStream(c *caller) error {
	stream, err := c.GetStream(c.ctx, c.key)
	if err != nil {
		return err
	}
	return errOf(clientv3.GetStreamToGetResponse(stream))
}

func snapshot(c *caller) error {
	stream, err := c.Snapshot(c.ctx)
	if err != nil {
		return err
	}
	defer stream.Close()
	return errOf(io.Copy(io.Discard, stream))
}

func next(watch clientv3.WatchChan) error {
	response, open := <-watch
	if !open {
		return errClosed
	}
	return response.Err()
}

// newWatch succeeds when the watch is created.
func newWatch(c *caller) error { return next(c.Watch(c.ctx, c.key, clientv3.WithCreatedNotify())) }

func establishedWatch(c *caller) error {
	watch := c.Watch(c.ctx, c.key, clientv3.WithCreatedNotify(), clientv3.WithRev(c.revision+1))
	if err := next(watch); err != nil {
		return err
	}
	c.ready()
	return next(watch)
}

func keepAliveOnce(c *caller) error { return errOf(c.KeepAliveOnce(c.ctx, c.lease)) }

// keepAlive succeeds if a short lease is still renewed one TTL after the condition began.
func keepAlive(c *caller) error {
	lease, err := c.admin.Grant(c.ctx, int64(shortTTL.Seconds()))
	if err != nil {
		return err
	}
	renewals, err := c.KeepAlive(c.ctx, lease.ID)
	if err != nil {
		return err
	}
	for range renewals {
		c.ready()
		if c.elapsed() > shortTTL {
			return nil
		}
	}
	return errClosed
}

func lock(c *caller, name string) error {
	return errOf(c.locks.Lock(c.ctx, &v3lockpb.LockRequest{Name: []byte(name), Lease: int64(c.lease)}))
}

func campaign(c *caller, name string) error {
	return errOf(c.elections.Campaign(c.ctx, &v3electionpb.CampaignRequest{Name: []byte(name), Lease: int64(c.lease), Value: []byte("new")}))
}

// observe succeeds when it learns of the second leader.
func observe(c *caller) error {
	if _, err := c.admin.Put(c.ctx, c.queue+"/successor", ""); err != nil {
		return err
	}
	stream, err := c.elections.Observe(c.ctx, c.leaderRequest())
	if err := receive(stream, err); err != nil {
		return err
	}
	c.ready()
	return receive(stream, nil)
}

func (c *caller) leaderRequest() *v3electionpb.LeaderRequest {
	return &v3electionpb.LeaderRequest{Name: []byte(c.queue)}
}

func (c *caller) leaderKey() *v3electionpb.LeaderKey {
	return &v3electionpb.LeaderKey{Name: []byte(c.queue), Key: []byte(c.key), Rev: c.revision, Lease: int64(c.lease)}
}

// readyWhenQueued calls ready once the call's key waits behind the fixture's key.
func (c *caller) readyWhenQueued() {
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	if next(c.admin.Watch(ctx, c.queue+"/", clientv3.WithPrefix(), clientv3.WithRev(c.revision+1))) == nil {
		c.ready()
	}
}
