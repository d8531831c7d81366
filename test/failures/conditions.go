package failures

import (
	"context"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// The members, by their roles before the condition begins.
const (
	leader    = 1
	follower  = 2
	bystander = 3 // a follower that prepares and inspects the data
	learner   = 4 // runs only if it is the target
)

// condition is a state that lasts until all calls have ended.
type condition struct {
	name    string
	summary string // for readers of this table
	target  int    // the member that gets the calls
	// begin starts the condition, and returns the function that ends it.
	begin func(t *trial) (end func())
}

var conditions = []condition{
	{"no-quorum", "The other two members are killed. New calls begin 3 s later, when the member knows no leader.", follower, loseQuorum},
	{"cut-off-follower", "A follower's peer connections hang. New calls begin at once, while it still trusts its leader.", follower, cutOff},
	{"cut-off-leader", "The leader's peer connections hang. New calls begin at once, while it still leads.", leader, cutOff},
	{"stop", "The leader stops gracefully. New calls begin after it has exited.", leader, stop},
	{"hung-follower", "A follower's syncs hang. New calls begin 1 s after the next write.", follower, hangDisk},
	{"hung-leader", "The leader's syncs hang. New calls begin 1 s after the next write.", leader, hangDisk},
	{"nospace", "The `NOSPACE` alarm is active. The calls go to a follower.", follower, raiseAlarm},
	{"learner", "The calls go to a learner. Clients with a password have logged in at a voter.", learner, func(*trial) func() { return func() {} }},
}

func loseQuorum(t *trial) func() {
	t.Kill(bystander, leader)
	t.Pause(3 * time.Second)
	return func() { t.Start(leader, bystander) }
}

func cutOff(t *trial) func() {
	t.Cut(t.target, leader, follower, bystander)
	return func() { t.Heal(t.target, leader, follower, bystander) }
}

func stop(t *trial) func() {
	t.Stop(t.target)
	return func() { t.Start(t.target) }
}

// hangDisk writes a key, so that a sync already hangs when the calls arrive. The write itself may fail.
func hangDisk(t *trial) func() {
	release, err := t.Member(t.target).HangSyncs()
	t.Must("hang the disk", err)
	context.AfterFunc(t.ctx, release)
	go t.admin.Put(t.ctx, "stall", "")
	t.Pause(time.Second)
	return release
}

func raiseAlarm(t *trial) func() {
	t.Retry("raise the alarm", t.target, func(ctx context.Context, c *clientv3.Client) error {
		_, err := pb.NewMaintenanceClient(c.ActiveConnection()).Alarm(ctx,
			&pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE}) // no member disarms an alarm for member 0
		return err
	})
	return func() {}
}
