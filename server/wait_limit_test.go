package server

import (
	"sync"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// Without a quorum, a renewal, a login and a list of alarms fail with etcd's exact errors.
func TestCallsFailWithoutQuorum(t *testing.T) {
	t.Parallel()
	servers := []string{DefaultConfig().RPCServer, "grpc-go"}
	next := 0
	c := newCluster(t, 4, func(c *Config) { c.RPCServer = servers[next%2]; next++ })
	ctx := within(t, poll.Limit)
	lease, err := c.client().Grant(ctx, 600)
	noError(t, err)
	type call struct {
		name string
		want error
		do   func() error
	}
	var calls []call
	for i, server := range servers {
		plain := c.client(i)
		withPassword, err := clientv3.New(clientv3.Config{Endpoints: plain.Endpoints(), Username: "u", Password: "p", Logger: zap.NewNop()})
		noError(t, err)
		defer withPassword.Close()
		calls = append(calls, call{server + " renewal", rpctypes.ErrNoLeader, func() error {
			_, err := plain.KeepAliveOnce(ctx, lease.ID)
			return err
		}}, call{server + " renewal with a password", rpctypes.ErrTimeout, func() error {
			_, err := withPassword.KeepAliveOnce(ctx, lease.ID)
			return err
		}}, call{server + " list of alarms", rpctypes.ErrTimeout, func() error {
			_, err := pb.NewMaintenanceClient(plain.ActiveConnection()).Alarm(ctx, &pb.AlarmRequest{})
			return rpctypes.Error(err)
		}})
	}
	noError(t, c.members[2].Stop(), c.members[3].Stop())
	c.await("the loss of the leader", func() bool { return !c.members[0].Status().HasLeader && !c.members[1].Status().HasLeader })
	var running sync.WaitGroup
	for _, call := range calls {
		running.Go(func() {
			if err := call.do(); err != call.want {
				t.Errorf("%s: got %v, want %v", call.name, err, call.want)
			}
		})
	}
	running.Wait()
}
