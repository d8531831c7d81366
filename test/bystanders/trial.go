package bystanders

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/test/runner"
)

const (
	leader, follower, laggard = 1, 2, 3

	patience    = 3 * time.Minute // for a trial, besides its measurement
	memoryLimit = 8 << 30         // bytes, for all members together
	password    = "secret"
)

var (
	members     = []int{leader, follower, laggard}
	memberNames = map[int]string{leader: "leader", follower: "follower 1", laggard: "follower 2"}
)

// trial is one activity on one server. Each trial has a new cluster, so no backlog reaches the next trial.
type trial struct {
	*runner.Trial
	activity
	ctx context.Context // ends the clients and the busy client's process
}

// outcome is the result of a trial.
type outcome struct {
	Own   []experience `json:"own_connections"`
	Busy  busyResult   `json:"busy"`
	Error string       `json:"error,omitempty"` // why the trial has no measurement
}

func perform(base *runner.Trial, index int, s settings) *outcome {
	a, o := activities[index], &outcome{}
	if a.long {
		s.duration *= 2
	}
	ctx, abandon := context.WithCancelCause(base.Context)
	defer abandon(nil)
	defer time.AfterFunc(patience+s.duration, func() { abandon(errors.New("the trial timed out")) }).Stop()
	t := &trial{Trial: base, activity: a, ctx: ctx}
	err := t.Try(func() {
		t.boot()
		go t.limitMemory(abandon)
		p := plan{Activity: index, Password: t.RootPassword, Duration: s.duration}
		for _, n := range t.serving(s.busyAt) {
			p.Endpoints = append(p.Endpoints, t.ClientURL(n))
		}
		o = t.measure(p)
	})
	if err = cmp.Or(context.Cause(ctx), err); err != nil {
		return &outcome{Error: err.Error()}
	}
	return o
}

func (t *trial) boot() {
	if t.snapshots && t.Server == runner.Etcd {
		t.Set("snapshot-count", "1000", members...)
	} else if t.snapshots {
		t.Set("snapshot-wal-bytes", fmt.Sprint(16<<20), members...)
	}
	t.Configure(members...)
	t.Start(members...)
	t.Await(members...)
	t.MoveLeader(leader)
	if t.lagging {
		t.Kill(laggard)
	}
	if t.auth {
		c := t.connect(leader)
		t.Must("enable auth", errors.Join(errOf(c.UserAdd(t.ctx, "root", password)), errOf(c.RoleAdd(t.ctx, "root")),
			errOf(c.UserGrantRole(t.ctx, "root", "root")), errOf(c.AuthEnable(t.ctx))))
		t.RootPassword = password
		t.Await(members...)
	}
}

// serving omits a member that is down or catches up.
func (t *trial) serving(ns []int) []int {
	return slices.DeleteFunc(slices.Clone(ns), func(n int) bool { return t.lagging && n == laggard })
}

func (t *trial) connect(n int) *clientv3.Client {
	c, err := t.Connect(t.ctx, n)
	t.Must("connect", err)
	context.AfterFunc(t.ctx, func() { c.Close() })
	return c
}

// limitMemory abandons the trial before a server exhausts the machine. The quota limits the disk space.
func (t *trial) limitMemory(abandon context.CancelCauseFunc) {
	for ; t.ctx.Err() == nil; ctxtime.Sleep(t.ctx, 200*time.Millisecond) {
		var resident int64
		for _, n := range members {
			usage, _ := t.Member(n).Usage() // a member that is down uses no memory
			resident += usage.RSSBytes
		}
		if resident > memoryLimit {
			abandon(fmt.Errorf("over %d GiB of memory", memoryLimit>>30))
		}
	}
}

func (t *trial) measure(p plan) *outcome {
	var clients []*modestClient
	var unloaded [][len(requests)]time.Duration
	for _, n := range t.serving(members) {
		m := newModestClient(t.connect(n), memberNames[n])
		times, err := m.measureUnloaded()
		t.Must("measure the idle cluster", err)
		clients, unloaded = append(clients, m), append(unloaded, times)
	}
	commands, receive := t.startBusyClient()
	t.Must("send the plan", commands.Encode(p))
	receive(new(bool))
	if t.lagging {
		t.Start(laggard)
	}
	t.Must("grant the leases", each(len(clients), len(clients), func(i int) error { return clients[i].grant() }))
	if t.snapshots && t.Server == runner.Holdfast {
		defer t.requireSnapshotAfter(t.snapshotCount())
	}
	t.Must("start the load", commands.Encode(true))
	o := &outcome{Own: make([]experience, len(clients))}
	var observers sync.WaitGroup
	for i, m := range clients {
		observers.Go(func() { o.Own[i] = m.observe(p.Duration) })
	}
	observers.Wait()
	receive(&o.Busy)
	for i, times := range unloaded {
		for kind, d := range times {
			o.Own[i].Latencies[kind].Unloaded = d
		}
	}
	return o
}

var snapshotMetric = regexp.MustCompile(`(?m)^etcd_disk_backend_snapshot_duration_seconds_count .*`)

// snapshotCount returns the line of the leader's metrics that counts its snapshots.
func (t *trial) snapshotCount() string {
	response, err := http.Get(t.ClientURL(leader) + "/metrics")
	t.Must("request the metrics", err)
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	t.Must("read the metrics", err)
	return string(snapshotMetric.Find(page))
}

func (t *trial) requireSnapshotAfter(count string) {
	if t.snapshotCount() == count {
		t.Must("take snapshots", errors.New("the leader finished no snapshot during the measurement"))
	}
}

// startBusyClient starts a second process, so that the busy client's goroutines don't delay the modest clients.
func (t *trial) startBusyClient() (commands *json.Encoder, receive func(report any)) {
	self, err := os.Executable()
	t.Must("find this program", err)
	var stderr strings.Builder
	cmd := exec.CommandContext(t.ctx, self, "bystanders", busyArgument)
	cmd.Stderr, cmd.SysProcAttr = &stderr, platform.ChildAttributes(syscall.SIGKILL)
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	t.Must("start the busy client", cmp.Or(inErr, outErr, cmd.Start()))
	wait, reports := sync.OnceValue(cmd.Wait), json.NewDecoder(out)
	context.AfterFunc(t.ctx, func() { _ = wait() }) // reaps the process
	return json.NewEncoder(in), func(report any) {
		if err := reports.Decode(report); err != nil {
			err = cmp.Or(wait(), err)
			t.Must("busy client", fmt.Errorf("%w: %s", err, stderr.String()))
		}
	}
}
