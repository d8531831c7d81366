package sick

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/wrongstate"
	"github.com/holdfast-db/holdfast/test/runner"
)

// The members.
const (
	leader  = 1
	healthy = 2
	sick    = 3
)

// state is a lasting condition of the sick member.
type state struct {
	name      string
	notInEtcd bool
	ready     bool // the result of Holdfast's probes
	slowLinks bool // the state needs proxies between the members
	// prepare, if not nil, runs before the clients connect.
	prepare func(*trial)
	begin   func(*trial)
	// shows returns an error once the state is in effect, and for as long as it lasts.
	shows func(context.Context, *clientv3.Client) error
}

// killed is the oracle's state.
const killed = "killed"

// A full disk leaves up to 32 MiB in the WAL's segments, and a member keeps 32 MiB more in memory.
var states = []state{
	{name: killed, begin: func(t *trial) { t.Kill(sick) }, shows: readOnce},
	{name: "full-disk", begin: func(t *trial) { t.fillDisk(40) }, shows: stores},
	{name: "full-disk-past-bound", begin: func(t *trial) { t.fillDisk(68) }, shows: readOnce},
	{name: "hung-disk-past-bound", begin: func(t *trial) { t.hangDisk(); t.putMiB(36) }, shows: readOnce},
	{name: "memory-full", notInEtcd: true, ready: true, prepare: limitMemory, begin: func(t *trial) { t.putMiB(20) }, shows: write},
	{name: "cut-off", slowLinks: true, begin: func(t *trial) { t.Cut(sick, leader, healthy) }, shows: readOnce},
	{name: "catching-up-after-partition", slowLinks: true, begin: healOverSlowLinks, shows: readOnce},
	{name: "catching-up-after-restart", slowLinks: true, begin: func(t *trial) { t.Kill(sick); t.startBehind() }, shows: readOnce},
	{name: "rejoining", notInEtcd: true, slowLinks: true, begin: func(t *trial) { t.Kill(sick); t.Wipe(sick); t.startBehind() }, shows: readOnce},
	{name: "outvoted", notInEtcd: true, prepare: spoilState, begin: compareStates, shows: readOnce},
}

func read(ctx context.Context, c *clientv3.Client) error {
	_, err := c.Get(ctx, "any")
	return err
}

// readOnce returns the member's own error, which the library would hide behind its retries.
func readOnce(ctx context.Context, c *clientv3.Client) error {
	_, err := pb.NewKVClient(c.ActiveConnection()).Range(ctx, &pb.RangeRequest{Key: []byte("any")})
	return err
}

func write(ctx context.Context, c *clientv3.Client) error {
	_, err := c.Put(ctx, "any", "")
	return err
}

// stores returns the member's alarms as an error, because a member with a full disk may refuse nothing.
func stores(ctx context.Context, c *clientv3.Client) error {
	status, err := c.Status(ctx, c.Endpoints()[0])
	if err == nil && len(status.Errors) > 0 {
		return errors.New(strings.Join(status.Errors, "; "))
	}
	return err
}

// diskControl is the control file of Holdfast's test disk, in the member's directory.
const diskControl = "disk"

func (t *trial) setDisk(condition string) {
	t.Must("change the disk", os.WriteFile(filepath.Join(t.Member(sick).Dir, diskControl), []byte(condition), 0o600))
	t.Pause(time.Second / 2) // the member polls the file
}

// fillDisk writes to the cluster after the disk has filled up. etcd has no test disk, so a limit on file sizes simulates the fault.
func (t *trial) fillDisk(mib int) {
	if t.Server == runner.Etcd {
		t.Command("prlimit", "--pid", fmt.Sprint(t.Member(sick).Pid()), "--fsize=8000000")
	} else {
		t.setDisk("full")
	}
	t.putMiB(mib)
}

func (t *trial) hangDisk() {
	if t.Server != runner.Etcd {
		t.setDisk("stall")
		return
	}
	release, err := t.Member(sick).HangSyncs()
	t.Must("hang the disk", err)
	context.AfterFunc(t.Context, release)
}

func (t *trial) putMiB(count int) {
	for range count {
		t.put("large", strings.Repeat("x", 1<<20))
	}
}

// limitMemory gives the member a capacity of 18 MiB.
func limitMemory(t *trial) {
	t.Set("memory-limit-bytes", fmt.Sprint(64<<20), sick)
	t.Restart(sick)
}

// fallBehind writes more data than the member can receive before the trial ends.
func (t *trial) fallBehind() {
	t.Delay(time.Second, sick, leader, healthy)
	t.putMiB(64)
}

func (t *trial) startBehind() {
	t.fallBehind()
	t.Start(sick)
	t.Ignore(sick)
}

func healOverSlowLinks(t *trial) {
	t.Cut(sick, leader, healthy)
	t.fallBehind()
	t.Heal(sick, leader, healthy)
}

func spoilState(t *trial) {
	t.put("spoiled", "right value")
	t.Write(sick, runner.Losable) // the member records that the value is committed
	status, err := t.operator.Status(t.Context, t.ClientURL(sick))
	t.Must("get the IDs", err)
	t.Stop(sick)
	t.Must("spoil the state", wrongstate.Replace(t.Member(sick).DataDir, status.Header.MemberId, status.Header.ClusterId, "right value", "wrong value"))
	t.Start(sick)
	t.Await(sick)
}

// compareStates writes until the members compare their state hashes. The hung disk keeps the member from rejoining.
func compareStates(t *trial) {
	const hashEntries = 4096
	t.hangDisk()
	for range hashEntries {
		t.put("small", "")
	}
}
