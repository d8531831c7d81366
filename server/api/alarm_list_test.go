package api

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
)

// unconfirmedBackend completes no linearizable read.
type unconfirmedBackend struct {
	*fakeBackend
	diskFull bool
}

func (b unconfirmedBackend) View(ctx context.Context, linearizable bool) (*state.View, error) {
	if !linearizable {
		return b.fakeBackend.View(ctx, false)
	}
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(time.Minute):
		return nil, replica.ErrTimeout
	}
}

func (b unconfirmedBackend) Status() Status {
	st := b.fakeBackend.Status()
	st.DiskFull = b.diskFull
	return st
}

func TestAlarmListNeedsQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			diskFull bool
			kind     pb.AlarmType
			want     error
			alarms   int
		}{
			{false, pb.AlarmType_NONE, rpctypes.ErrGRPCTimeout, 0},
			{true, pb.AlarmType_CORRUPT, rpctypes.ErrGRPCTimeout, 0},
			{true, pb.AlarmType_NONE, nil, 1},
		} {
			began := time.Now()
			list, err := NewService(unconfirmedBackend{newFake(t), c.diskFull}).Alarm(bg, &pb.AlarmRequest{Alarm: c.kind})
			if err != c.want || len(list.GetAlarms()) != c.alarms {
				t.Errorf("%v with disk full = %v: got %v, %v; want %d alarms, %v", c.kind, c.diskFull, list, err, c.alarms, c.want)
			}
			if took := time.Since(began); err == nil && took > time.Second {
				t.Errorf("the alarm of a full disk took %v, want one election timeout", took)
			}
		}
	})
}
