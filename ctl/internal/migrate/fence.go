package migrate

import (
	"context"
	"fmt"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// fence identifies the CORRUPT alarm of a migration by the alarm's member ID.
type fence uint64

// importedFence is the fence of a Holdfast cluster, and of any cluster that was created from Holdfast's snapshot.
const importedFence fence = 0

func (f fence) is(a *pb.AlarmMember) bool {
	return a.Alarm == pb.AlarmType_CORRUPT && a.MemberID == uint64(f)
}

// raisedOn reports whether all members had the alarm at their last refresh.
func (f fence) raisedOn(c *cluster) bool { return len(f.lacking(c)) == 0 }

// absentFrom reports whether no member had the alarm at its last refresh. Members of etcd that were restored from
// different snapshots form one cluster, so a fence can be neither raised nor absent.
func (f fence) absentFrom(c *cluster) bool { return len(f.lacking(c)) == len(c.members) }

// lacking returns the names of the members without the alarm.
func (f fence) lacking(c *cluster) (names []string) {
	for _, m := range c.members {
		if !slices.ContainsFunc(m.alarms, f.is) {
			names = append(names, m.name)
		}
	}
	return names
}

// raise returns when all members have applied the alarm.
func (f fence) raise(c *cluster) error {
	m := c.members[0]
	request := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: uint64(f), Alarm: pb.AlarmType_CORRUPT}
	_, err := ask(m, func(ctx context.Context) (*pb.AlarmResponse, error) {
		response, err := pb.NewMaintenanceClient(m.ActiveConnection()).Alarm(ctx, request) // the client has no method for this action
		return response, clientv3.ContextError(ctx, err)
	})
	if err != nil {
		return err
	}
	for _, m := range c.members {
		if err := m.refresh(); err != nil {
			return err
		}
	}
	if !f.raisedOn(c) {
		return fmt.Errorf("cluster %s doesn't list the alarm that was just raised: stop any job that disarms alarms", c.identity)
	}
	return nil
}

// lift disarms only this alarm. The first member has applied the change when lift returns, and the other members apply
// the change before any later write.
func (f fence) lift(c *cluster) error {
	m := c.members[0]
	_, err := ask(m, func(ctx context.Context) (*clientv3.AlarmResponse, error) {
		return m.AlarmDisarm(ctx, &clientv3.AlarmMember{MemberID: uint64(f), Alarm: pb.AlarmType_CORRUPT})
	})
	if err != nil {
		return err
	}
	for _, m := range c.members[1:] {
		_ = m.refresh() // a member refuses writes before it has applied the change; a failed member serves no client
	}
	return nil
}

// otherAlarms returns each alarm of the cluster that isn't the fence.
func (f fence) otherAlarms(c *cluster) (others []*pb.AlarmMember) {
	for _, m := range c.members {
		for _, a := range m.alarms {
			same := func(b *pb.AlarmMember) bool { return a.Alarm == b.Alarm && a.MemberID == b.MemberID }
			if !f.is(a) && !slices.ContainsFunc(others, same) {
				others = append(others, a)
			}
		}
	}
	return others
}

// checkNoCorruption refuses a CORRUPT alarm that isn't the fence.
func (f fence) checkNoCorruption(c *cluster) error {
	for _, a := range f.otherAlarms(c) {
		if a.Alarm == pb.AlarmType_CORRUPT {
			return fmt.Errorf("cluster %s has %s, which this migration didn't raise", c.identity, alarmText(a))
		}
	}
	return nil
}

func alarmText(a *pb.AlarmMember) string {
	return fmt.Sprintf("the alarm %v of member %x", a.Alarm, a.MemberID)
}

func (s *step) warnOfOtherAlarms(c *cluster, f fence) {
	for _, a := range f.otherAlarms(c) {
		s.addWarning("%s stays active, because this migration didn't raise it; holdfast status shows the next step", alarmText(a))
	}
}
