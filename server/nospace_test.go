package server

import (
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// A member raises NOSPACE over its quota and disarms it when compaction has
// made room.
func TestNoSpaceIsDisarmedAfterCompaction(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *Config) { cfg.QuotaBytes, cfg.NoSpaceDisarmPercent = 53248, 50 })
	cli := c.client()
	ctx := within(t, poll.Limit)
	fillQuota(t, cli, "k", 4096)
	member := c.members[0].MemberID()
	poll.Until(t, "the NOSPACE alarm", func() bool { return c.members[0].Status().NoSpace }) // the refusal doesn't wait for a slow disk
	if alarms, err := cli.AlarmList(ctx); err != nil || len(alarms.Alarms) != 1 || alarms.Alarms[0].MemberID != member {
		t.Fatalf("%v, %v", alarms, err)
	}
	time.Sleep(2500 * time.Millisecond) // two size checks, which must not disarm the alarm
	if _, err := cli.Put(ctx, "k", "v"); err != rpctypes.ErrNoSpace {
		t.Fatalf("while it is full: %v", err)
	}
	got, err := cli.Get(ctx, "k")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := cli.Compact(ctx, got.Header.Revision); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the alarm to be disarmed", func() bool {
		_, err = cli.Put(ctx, "k", "v")
		return err != rpctypes.ErrNoSpace
	})
	if err != nil {
		t.Error(err)
	}
}

// An operator can block writes with an alarm for member 0. The member's own alarm is raised last, so its end shows that
// the member has checked its size since.
func TestOnlyTheOwnAlarmIsDisarmed(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	cli, ctx := c.client(0), within(t, poll.Limit)
	own, absent := c.members[0].MemberID(), c.members[2].MemberID()
	noError(t, c.members[2].Stop())
	for _, member := range []uint64{0, absent, own} {
		raise := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: member, Alarm: pb.AlarmType_NOSPACE}
		poll.Within(t, poll.Limit, func() error { return failure(pb.NewMaintenanceClient(cli.ActiveConnection()).Alarm(ctx, raise)) })
	}
	var left []uint64
	poll.Until(t, "the member to disarm its alarm", func() bool {
		left = nil
		for _, a := range c.members[0].Status().Alarms {
			left = append(left, a.Member)
		}
		return !slices.Contains(left, own)
	})
	slices.Sort(left)
	if !slices.Equal(left, []uint64{0, absent}) {
		t.Errorf("the alarms of %x are left, want those of 0 and %x", left, absent)
	}
}

// fillQuota puts until the quota is reached.
func fillQuota(t *testing.T, cli *clientv3.Client, key string, bytes int) {
	t.Helper()
	value := strings.Repeat("v", bytes)
	for range 1000 {
		if _, err := cli.Put(within(t, poll.Limit), key, value); err == rpctypes.ErrNoSpace {
			return
		} else if err != nil {
			t.Fatal(err)
		}
	}
	t.Fatal("never full")
}
