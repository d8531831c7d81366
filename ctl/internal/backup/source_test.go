package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// scriptedMember is one of three members. Its description has the cluster, the lineage or "-", the revision, and
// then its states: "Ax5:quorum".
type scriptedMember struct {
	pb.UnimplementedMaintenanceServer
	pb.UnimplementedClusterServer
	pb.UnimplementedKVServer
	cluster, lineage uint64
	revision         int64
	states           string
	content          []byte
	lagging          []byte // the snapshot of another member behind the same proxy, at revision 1
	snapshots        atomic.Int32
}

func serveScripted(t *testing.T, description string) (endpoint string) {
	ids, states, _ := strings.Cut(description, ":")
	m := &scriptedMember{cluster: uint64(ids[0]), lineage: uint64(ids[1] - '-'), revision: int64(ids[2] - '0'), states: states}
	var data timeline
	for range m.revision - 1 {
		data = data.with(event{key: "k"})
	}
	m.content = data.file(t)
	m.lagging = timeline{}.file(t)
	rpc := grpc.NewServer()
	pb.RegisterMaintenanceServer(rpc, m)
	pb.RegisterClusterServer(rpc, m)
	pb.RegisterKVServer(rpc, m)
	routes := http.NewServeMux()
	routes.Handle("/", rpc)
	routes.HandleFunc(reason.ReportPath, func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(reason.Report{Name: "n", Cluster: fmt.Sprintf("%x", m.cluster), Lineage: lineageID(m.lineage), Revision: m.revision})
	})
	s := &http.Server{Handler: routes, Protocols: new(http.Protocols)}
	s.Protocols.SetHTTP1(true)
	s.Protocols.SetUnencryptedHTTP2(true)
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	go s.Serve(l)
	t.Cleanup(func() { s.Close() })
	return l.Addr().String()
}

func (m *scriptedMember) is(state string) bool { return strings.Contains(m.states, state) }

func (m *scriptedMember) header() *pb.ResponseHeader {
	return &pb.ResponseHeader{ClusterId: m.cluster, Revision: m.revision}
}

func (m *scriptedMember) Status(ctx context.Context, _ *pb.StatusRequest) (*pb.StatusResponse, error) {
	resp := &pb.StatusResponse{Header: m.header()}
	if m.is("frozen") {
		<-ctx.Done()
	}
	if m.is("closed") { // as if a login needed the quorum
		return nil, rpctypes.ErrGRPCTimeout
	}
	if m.is("memory") {
		resp.Errors = []string{api.DataDirRemovedTag + " gone"}
	}
	return resp, grpc.SetHeader(ctx, metadata.Pairs(api.LineageHeader, lineageID(m.lineage)))
}

func (m *scriptedMember) MemberList(context.Context, *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	return &pb.MemberListResponse{Members: []*pb.Member{{}, {}, {}}}, nil
}

func (m *scriptedMember) Range(ctx context.Context, _ *pb.RangeRequest) (*pb.RangeResponse, error) {
	if m.is("cut-off") {
		<-ctx.Done()
	}
	if !m.is("quorum") {
		return nil, rpctypes.ErrGRPCNotSupportedForLearner // unlike a missing leader, this error needs no timeout
	}
	return &pb.RangeResponse{Header: m.header()}, nil
}

func (m *scriptedMember) Snapshot(_ *pb.SnapshotRequest, stream pb.Maintenance_SnapshotServer) error {
	if m.is("fails") {
		return errors.New("the transfer has failed")
	}
	if m.is("always-lags") || m.is("first-lags") && m.snapshots.Add(1) == 1 {
		return stream.Send(&pb.SnapshotResponse{Blob: m.lagging})
	}
	return stream.Send(&pb.SnapshotResponse{Blob: m.content})
}

// All three commands choose alike. want is the position of the source, or -1 if no file may be saved.
func TestChoiceOfSource(t *testing.T) {
	const stale, foreign, newer = "no quorum confirmed", "different histories", "has newer data, at revision 5"
	for _, c := range []struct {
		members  string
		want     int
		warnings []string
	}{
		{"Ax5:quorum Ax2:memory Ax3", 0, nil},
		{"Ax2:memory Ax3 Ax5:quorum", 2, nil},
		{"Ax2:quorum Bx5:quorum", 0, []string{foreign}},
		{"Ax5 Ay2:quorum", 1, []string{foreign}},
		{"Ax4:quorum,fails Ax5:quorum", 1, nil},
		{"Ax5:quorum,fails Ax2", -1, nil},
		{"Ax5:quorum,first-lags", 0, nil},
		{"Ax4:quorum,always-lags Ax5:quorum", 1, nil},
		{"Ax3", 0, []string{stale}},
		{"Ax2:memory Ax5 Ax3", 1, []string{stale}},
		{"Ax3 Ax5:memory", 1, []string{stale}},
		{"Ax2 Bx5 Ay6 Ax3", 3, []string{stale, foreign}},
		{"A-1 Ax3 Ay5", 1, []string{stale, foreign}},
		{"Ax5:fails Ax2:memory", -1, nil},
		{"Ax2:memory Ax5:closed", 0, []string{stale, newer}},
	} {
		t.Run(c.members, func(t *testing.T) {
			t.Parallel()
			var endpoints []string
			members := strings.Fields(c.members)
			for _, m := range members {
				endpoints = append(endpoints, serveScripted(t, m))
			}
			for _, command := range []string{"export", "snapshot save", "backup"} {
				path := filepath.Join(t.TempDir(), "saved")
				stdout, stderr, err := runWithStderr(append(strings.Fields(command), path, "-o=json", "--timeout=60s", "--endpoints="+strings.Join(endpoints, ","))...)
				if files, _ := filepath.Glob(filepath.Join(path, "*.db")); len(files) > 0 {
					path = files[0]
				}
				found, unsaved := interchange.Verify(path)
				if c.want < 0 {
					if err == nil || unsaved == nil {
						t.Errorf("%s saved revision %d: %v", command, found.Revision, err)
					}
					continue
				}
				all, confirmed := fmt.Sprint(stdout, stderr, err), strings.Contains(members[c.want], "quorum")
				quiet := command != "backup" && confirmed && c.want == 0 // cron mails any text
				if found.Revision != int64(members[c.want][2]-'0') || strings.Contains(all, endpoints[c.want]) == quiet {
					t.Errorf("%s saved revision %d: %s", command, found.Revision, all)
				}
				if (err != nil) != (c.warnings != nil) || !confirmed && cli.ExitCode(err) != cli.ExitUnavailable {
					t.Errorf("%s: %v", command, err)
				}
				for _, warning := range []string{stale, foreign, newer} {
					if strings.Contains(all, warning) != strings.Contains(strings.Join(c.warnings, "\n"), warning) {
						t.Errorf("%s, warning %q: %s", command, warning, all)
					}
				}
				// Only the newest reachable data may be restored, and only after a look at the other disks.
				mayRestore := command == "backup" && c.members == "Ax3 Ax5:memory"
				if strings.Contains(all, "holdfast restore") != mayRestore || strings.Contains(all, "holdfast check") != mayRestore {
					t.Errorf("%s advises: %s", command, all)
				}
			}
		})
	}
}

func TestDoubtfulSnapshotReplacesNoFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s.db")
	save := "snapshot save " + path + " --timeout=60s --endpoints="
	expectRun(t, save+serveScripted(t, "Ax4:quorum"), 0)
	expectRun(t, save+serveScripted(t, "Ax5:quorum"), 0)
	stale := serveScripted(t, "Ax3")
	expectRun(t, save+stale, cli.ExitUnavailable, "saved at "+path+".rescue-3")
	expectRun(t, save+stale, cli.ExitUnavailable, "no file was saved")
	expectRun(t, save+serveScripted(t, "Ay2:quorum")+","+stale, cli.ExitNo, "saved at "+path+".rescue-2")
	expectRun(t, save+serveScripted(t, "Ax6:quorum,always-lags"), cli.ExitUnavailable, "saved at "+path+".rescue-1")
	got := map[string]int64{}
	for _, file := range must(filepath.Glob(path + "*")) {
		got[filepath.Base(file)] = must(interchange.Verify(file)).Revision
	}
	if want := map[string]int64{"s.db": 5, "s.db.rescue-3": 3, "s.db.rescue-2": 2, "s.db.rescue-1": 1}; !maps.Equal(got, want) {
		t.Errorf("files and revisions %v, want %v", got, want)
	}
}

func TestLearnerIsConfirmedOnlyWithAQuorum(t *testing.T) {
	voter, dir := servertest.Start(t, 1), t.TempDir()
	learner := servertest.Start(t, 1, func(c *server.Config) {
		must(voter.Client().MemberAddAsLearner(t.Context(), []string{c.InitialAdvertisePeerURLs}))
		c.Name, c.InitialClusterState = "learner", "existing"
		c.InitialCluster = voter.Config(0).InitialCluster + ",learner=" + c.InitialAdvertisePeerURLs
	})
	must(voter.Client().Put(t.Context(), "k", "v"))
	from := " --timeout=60s --endpoints=" + learner.Addr(0)
	expectRun(t, "backup "+dir+from, 0, "saved revision 2")
	expectRun(t, "snapshot save "+filepath.Join(dir, "s.db")+from, 0)
	voter.Kill(0)
	expectRun(t, "snapshot save "+filepath.Join(dir, "s.db")+from, cli.ExitUnavailable, "s.db.rescue-2")
}

func TestSilentEndpointsDontCostTheTimeout(t *testing.T) {
	t.Parallel()
	const timeout = 40 * time.Second
	var cases sync.WaitGroup // the cases only wait, so they needn't take turns
	defer cases.Wait()
	for _, c := range []struct{ command, members string }{
		{"export", "Ax2:frozen Ax5:quorum"},
		{"backup", "Ax2:cut-off Ax5:quorum"},
		{"snapshot save", "Ax5:cut-off"},
		{"export", "Ax2:frozen Ax3:memory Ax4:cut-off Ax5:cut-off"},
		{"export", "Ax2:frozen Ax4:quorum,fails Ax5:quorum"},
	} {
		var endpoints []string
		for m := range strings.FieldsSeq(c.members) {
			endpoints = append(endpoints, serveScripted(t, m))
		}
		path := filepath.Join(t.TempDir(), "saved")
		cases.Go(func() {
			began := time.Now()
			_, stderr, err := runWithStderr(append(strings.Fields(c.command), path, "--timeout="+timeout.String(), "--endpoints="+strings.Join(endpoints, ","))...)
			took := time.Since(began)
			if files, _ := filepath.Glob(filepath.Join(path, "*.db")); len(files) > 0 {
				path = files[0]
			}
			found, unsaved := interchange.Verify(path)
			if (err == nil) != strings.Contains(c.members, "quorum") || unsaved != nil || found.Revision != 5 || took >= timeout {
				t.Errorf("%v: revision %d after %v: %v, %v\n%s", c, found.Revision, took, err, unsaved, stderr)
			}
		})
	}
}

// A member that is behind the previous backup adds no file, unless its data contradicts that backup. Either way, the
// previous backup expires once a confirmed backup continues it.
func TestStaleBackupIsNoBreak(t *testing.T) {
	var data timeline
	for id := range 6 {
		data = data.with(event{id: id, key: "k"})
	}
	for _, c := range []struct {
		stale timeline
		kept  int
	}{{data[:1], 1}, {data[:1].with(event{id: 9, key: "unique"}), 2}} {
		dir := t.TempDir()
		take := func(second int, data timeline, stale bool) backupResult {
			r := backupResult{File: backupNamed(dir, second), History: conn.History{Cluster: "A"}, Revision: int64(len(data) + 1), MayBeStale: stale}
			must(0, errors.Join(os.WriteFile(r.File, data.file(t), 0o600), r.rotate(1, noLogCheck)))
			return r
		}
		good, r := take(0, data[:5], false), take(1, c.stale, true)
		files := must(filepath.Glob(filepath.Join(dir, "*.db")))
		if len(files) != c.kept || r.Revision != must(interchange.Verify(r.File)).Revision || cli.ExitCode(r.problem()) != cli.ExitUnavailable {
			t.Errorf("%q after %+v", files, r)
		}
		if r := take(2, data, false); r.Kept != c.kept || !slices.Equal(r.Removed, []string{filepath.Base(good.File)}) {
			t.Errorf("after the outage: %+v", r)
		}
	}
}

// A real member without a quorum is a source for a rescue, and repeated rescues neither remove nor add backups.
func TestRescueFromCutOffMember(t *testing.T) {
	c, dir := servertest.Start(t, 2), t.TempDir()
	for i := range 2 {
		succeeds(t, "put", "k", "v", "--endpoints", c.Addr(0), "--timeout=60s")
		succeeds(t, "export", backupNamed(dir, i), "--endpoints", c.Addr(0), "--timeout=60s")
	}
	succeeds(t, "put", "k", "in no backup", "--endpoints", c.Addr(0), "--timeout=60s")
	c.Kill(1)
	endpoints := "--endpoints=" + c.Addr(1) + "," + c.Addr(0)
	rescue := func(args ...string) (r backupResult, text string) {
		poll.Until(t, "a response within the short timeout", func() bool {
			stdout, stderr, err := runWithStderr(append(args, endpoints, "--timeout=500ms", "-o=json")...)
			_ = json.Unmarshal([]byte(stdout), &r) // export prints only text
			text = fmt.Sprint(stderr, err)
			return strings.Contains(text, "no quorum confirmed")
		})
		return r, text
	}
	if _, text := rescue("export", filepath.Join(t.TempDir(), "b.db")); !strings.Contains(text, c.Addr(0)+", at revision 4") {
		t.Error(text)
	}
	first, _ := rescue("backup", dir, "--keep=1")
	again, _ := rescue("backup", dir, "--keep=1")
	if files := must(filepath.Glob(filepath.Join(dir, "*.db"))); len(files) != 3 || first.Revision != 4 || again.File != first.File {
		t.Errorf("%q after\n%+v\n%+v", files, first, again)
	}
	must(os.Stat(again.File))
}
