package e2e

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// TestMetricsAfterEvents causes the events at which etcd first creates a metric. Both servers must count each event
// alike, and Holdfast must then have every metric of etcd, with the same type, labels and buckets.
func TestMetricsAfterEvents(t *testing.T) {
	t.Parallel()
	ours, etcds := map[string]bool{}, map[string]bool{}
	passed := t.Run("events", func(t *testing.T) {
		for name, run := range map[string]*events{"holdfast": {binary: serverBinary, shapes: ours}, "etcd": {binary: etcdBinary, shapes: etcds}} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				run.all(t)
			})
		}
	})
	if !passed {
		return
	}
	for _, shape := range slices.Sorted(maps.Keys(etcds)) {
		if !ours[shape] {
			t.Errorf("only etcd has %s", shape)
		}
	}
}

// events has the state of one server's run.
type events struct {
	operator
	binary string
	first  *proc.Member    // the leader
	shapes map[string]bool // see noteShapes
}

func (e *events) all(t *testing.T) {
	e.operator = operator{T: t, cluster: startKeepingAlarms(t, e.binary, 1)}
	e.first = e.cluster.Members[0]
	e.restore()
	e.probeAndAlarm()
	learner, id := e.failPromotions()
	e.transferSnapshot(learner, id)
	e.noteShapes(learner)
	if err := learner.Kill(); err != nil {
		t.Fatal(err)
	}
	e.expect(e.first, "etcd_network_active_peers", 0, "Remote="+hexID(id))
	e.expectSome(e.first, "etcd_network_disconnected_peers_total", "Local="+hexID(e.id("n1")), "Remote="+hexID(id))
	e.noteShapes(e.first)
}

// restore makes the member's log begin with a snapshot, which a new member then needs.
func (e *events) restore() {
	m, file := e.first, filepath.Join(e.TempDir(), "snapshot.db")
	stream := must(connect(e.T, m.ClientURL).Snapshot(patient(e.T)))(e)
	defer stream.Close()
	if err := errors.Join(os.WriteFile(file, must(io.ReadAll(stream))(e), 0o600), m.Kill(), m.Wipe()); err != nil {
		e.Fatal(err)
	}
	cmd := exec.CommandContext(patient(e.T), must(proc.Peer(e.Context(), "etcdutl"))(e), "snapshot", "restore", file,
		"--name="+m.Name, "--data-dir="+m.DataDir, "--initial-cluster="+m.Name+"="+m.PeerURL, "--initial-advertise-peer-urls="+m.PeerURL)
	if out, err := cmd.CombinedOutput(); err != nil {
		e.Fatalf("%v: %s", err, out)
	}
	e.cluster.StartAllForTest(e.T)
}

func (e *events) probeAndAlarm() {
	maintenance, id := pb.NewMaintenanceClient(connect(e.T, e.first.ClientURL).ActiveConnection()), e.id("n1")
	alarm := func(action pb.AlarmRequest_AlarmAction, kind pb.AlarmType, want float64) {
		must(maintenance.Alarm(patient(e.T), &pb.AlarmRequest{Action: action, MemberID: id, Alarm: kind}))(e)
		e.expect(e.first, "etcd_debugging_server_alarms", want, "server_id="+hexID(id), "alarm_type="+kind.String())
	}
	e.page(e.first, "/livez")
	e.page(e.first, "/readyz")
	e.expect(e.first, "etcd_server_healthcheck", 1, "type=livez", "name=serializable_read")
	e.expect(e.first, "etcd_server_healthchecks_total", 4, "type=readyz", "status=success")
	alarm(pb.AlarmRequest_ACTIVATE, pb.AlarmType_CORRUPT, 1)
	e.page(e.first, "/readyz/data_corruption")
	e.expect(e.first, "etcd_server_healthcheck", 0, "type=readyz", "name=data_corruption")
	e.expect(e.first, "etcd_server_healthchecks_total", 1, "type=readyz", "name=data_corruption", "status=error")
	alarm(pb.AlarmRequest_DEACTIVATE, pb.AlarmType_CORRUPT, 0)
	alarm(pb.AlarmRequest_ACTIVATE, pb.AlarmType_NOSPACE, 1)
	alarm(pb.AlarmRequest_DEACTIVATE, pb.AlarmType_NOSPACE, 0)
}

// failPromotions returns a learner that hasn't started.
func (e *events) failPromotions() (learner *proc.Member, id uint64) {
	client := connect(e.T, e.first.ClientURL)
	must(client.Put(patient(e.T), "k", "v"))(e)
	must(client.Get(patient(e.T), "k"))(e)
	learner = e.join()
	id = must(client.MemberAddAsLearner(patient(e.T), []string{learner.PeerURL}))(e).Member.ID
	for _, c := range []struct {
		id     uint64
		err    error
		reason string
	}{
		{id, rpctypes.ErrMemberLearnerNotReady, "etcdserver: can only promote a learner member which is in sync with leader"},
		{e.id("n1"), rpctypes.ErrMemberNotLearner, "membership: can only promote a learner member"},
		{1, rpctypes.ErrMemberNotFound, "membership: ID not found"},
	} {
		if _, err := client.MemberPromote(patient(e.T), c.id); !errors.Is(err, c.err) {
			e.Fatalf("the promotion of %x: %v, want %v", c.id, err, c.err)
		}
		e.expect(e.first, "etcd_server_learner_promote_failures", 1, "Reason="+c.reason)
	}
	return learner, id
}

func (e *events) transferSnapshot(learner *proc.Member, id uint64) {
	if err := learner.Restart(patient(e.T)); err != nil {
		e.Fatal(err)
	}
	for _, side := range []struct {
		member       *proc.Member
		prefix, peer string
	}{
		{e.first, "etcd_network_snapshot_send_", "To=" + hexID(id)},
		{learner, "etcd_network_snapshot_receive_", "From=" + hexID(e.id("n1"))},
	} {
		e.expectSome(side.member, side.prefix+"success", side.peer)
		e.expectSome(side.member, side.prefix+"total_duration_seconds_count", side.peer)
		e.expect(side.member, side.prefix+"inflights_total", 0, side.peer)
	}
	e.expectSome(e.first, "etcd_network_peer_round_trip_time_seconds_count", "To="+hexID(id))
}

// expect waits until the series with the given labels exist, and have a sum.
func (e *events) expect(m *proc.Member, name string, want float64, labels ...string) {
	e.Helper()
	e.await(m, name, labels, func(sum float64) bool { return sum == want })
}

func (e *events) expectSome(m *proc.Member, name string, labels ...string) {
	e.Helper()
	e.await(m, name, labels, func(sum float64) bool { return sum > 0 })
}

func (e *events) await(m *proc.Member, name string, labels []string, right func(sum float64) bool) {
	e.Helper()
	poll.Within(e, poll.Limit, func() error {
		all, sum, found := scrape(e.T, m)[name], 0.0, false
		for _, s := range all {
			if !slices.ContainsFunc(labels, func(l string) bool { return !slices.Contains(s.labels, l) }) {
				sum, found = sum+s.value, true
			}
		}
		if !found || !right(sum) {
			return fmt.Errorf("%s of %s has no right sum for %q: %v", name, m.Name, labels, all)
		}
		return nil
	})
}

func (e *events) page(m *proc.Member, path string) string {
	r := must(http.Get(m.ClientURL + path))(e)
	defer r.Body.Close()
	return string(must(io.ReadAll(r.Body))(e))
}

// noteShapes notes each metric's type, and each series without its value and without its labels' values, except for a
// bucket's bound. The metrics of the Go runtime depend on the toolchain.
func (e *events) noteShapes(m *proc.Member) {
	for line := range strings.Lines(e.page(m, "/metrics")) {
		if strings.HasPrefix(line, "# TYPE") && !strings.HasPrefix(line, "# TYPE go_") {
			e.shapes[strings.TrimSpace(line)] = true
		}
	}
	for name, samples := range scrape(e.T, m) {
		for _, s := range samples {
			for i, label := range s.labels {
				if key, _, _ := strings.Cut(label, "="); key != "le" {
					s.labels[i] = key
				}
			}
			if !strings.HasPrefix(name, "go_") {
				e.shapes[fmt.Sprint(name, s.labels)] = true
			}
		}
	}
}
