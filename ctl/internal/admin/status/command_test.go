package status

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/holdfast-db/holdfast/ctl/internal/advice"
	"github.com/holdfast-db/holdfast/internal/base/release"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

func testFlags(endpoints ...string) *conn.ClientFlags {
	return &conn.ClientFlags{Flags: conn.Flags{Endpoints: strings.Join(endpoints, ","), Timeout: poll.Limit}}
}

// TestTwoLeadersNeedTwoQuorums: with equal cluster IDs and no lineage, only a read tells a
// split brain from a leader that doesn't know yet that it was deposed.
func TestTwoLeadersNeedTwoQuorums(t *testing.T) {
	leader := func(id string, reads bool, leaderAfterRead string) string {
		var read atomic.Bool
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			report := reason.Report{Name: "n" + id, Member: id, Cluster: "c", Leader: id, Serving: true, Term: 2}
			if read.Load() {
				report.Leader = leaderAfterRead
			}
			if r.URL.Path == reason.ReportPath {
				_ = json.NewEncoder(w).Encode(report)
				return
			}
			read.Store(true)
			if !reads {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		}))
		s.Config.Protocols = &http.Protocols{}
		s.Config.Protocols.SetHTTP1(true)
		s.Config.Protocols.SetUnencryptedHTTP2(true)
		s.Start()
		t.Cleanup(s.Close)
		return s.URL
	}
	for name, c := range map[string]struct{ rival, state string }{
		"own quorum":  {leader("2", true, "2"), "split"},
		"no quorum":   {leader("2", false, "2"), "ok"},
		"now follows": {leader("2", true, "1"), "ok"},
	} {
		rows, _, err := NewSurveyor(testFlags(leader("1", true, "1"), c.rival), nil, nil).Survey(t.Context(), nil)
		if err != nil || rows[0].State != c.state {
			t.Errorf("%s: %v, %+v", name, err, rows)
		}
	}
}

func TestJudgeByCode(t *testing.T) {
	type edits = []func(*Row)
	reports := func(code reason.Code) func(*Row) {
		return noting(reason.Condition{Code: code, Text: "reworded: no leader, the disk is full"}.String())
	}
	waits := func(r *Row) { r.LeaderID = ""; r.fail(conn.ErrSilent) }
	lineage := func(id string) func(*Row) { return func(r *Row) { r.Lineage = id } }
	for name, c := range map[string]struct {
		edits
		state string
		code  reason.Code
		fails bool
	}{
		"warning":             {edits{reports(reason.PeerOtherLineage)}, "ok", "", false},
		"no lineage yet":      {edits{lineage("")}, "ok", "", false},
		"two lineages serve":  {edits{lineage("2")}, "split", reason.SplitBrain, true},
		"other lineage waits": {edits{lineage("2"), waits}, "waiting", reason.OtherLineage, true},
		"conflict":            {edits{reports(reason.HistoryConflict), waits}, "waiting", reason.HistoryConflict, true},
		"conflict alarm":      {edits{noting("memberID:2 alarm:CONFLICT")}, "alarm", reason.AlarmConflict, true},
		"alarm of no member":  {edits{noting("alarm:NOSPACE ")}, "alarm", reason.AlarmNoSpace, true},
		"swap, reported":      {edits{reports(reason.SwappedDisk), waits}, "swapped", reason.SwappedDisk, true},
		"swap, seen":          {edits{func(r *Row) { r.ID = "2" }}, "swapped", reason.SwappedDisk, true},
		"no room":             {edits{reports(reason.NoRoomToRejoin), waits}, "waiting", reason.NoRoomToRejoin, true},
		"directory removed":   {edits{noting("etcdserver: no leader"), reports(reason.DataDirRemoved)}, "damaged", reason.DataDirRemoved, true},
	} {
		healthy := func(r *Row) { r.Cluster, r.Lineage, r.LeaderID = "c", "1", "2" }
		rows := []Row{rowOfMember(1, "a", append(edits{healthy}, c.edits...)...), rowOfMember(2, "b", healthy)}
		judge(rows)
		if r := rows[0]; r.State != c.state || r.Reason != c.code || r.Next != advice.ByCode[c.code] || (verdict(rows) != nil) != c.fails {
			t.Errorf("%s: %s, %s, %q, %v", name, r.State, r.Reason, r.Next, verdict(rows))
		}
	}
	for _, code := range reason.Codes() {
		if advice.ByCode[code] == "" {
			t.Errorf("no advice for %s", code)
		}
	}
}

// With users and without a quorum, the login for the Status RPC can time out.
func TestReportReplacesTimedOutRPC(t *testing.T) {
	timedOut := func(id uint64, code reason.Code) (r Row) {
		r.fail(rpctypes.ErrTimeout)
		r.addReport(&reason.Report{Member: HexID(id), Serving: true, Conditions: []reason.Condition{{Code: code}}})
		return r
	}
	rows := []Row{timedOut(1, reason.DataDirRemoved), timedOut(2, reason.DataDirRemoved), timedOut(3, reason.PeersUnreachable)}
	judge(rows)
	for i, want := range []string{"damaged", "damaged", "leaderless"} {
		if r := rows[i]; r.State != want || !strings.Contains(r.Next, "restore") {
			t.Errorf("member %s is %s: %s", r.ID, r.State, r.Next)
		}
	}
}

func TestMemberShowsItsRelease(t *testing.T) {
	address := servertest.Start(t, 1).Addr(0)
	expectRun(t, "status --endpoints "+address, 0, " RELEASE ", " "+release.Number+" ")
	expectRun(t, "status -o json --endpoints "+address, 0, `"release":"`+release.Number+`"`)
	response, err := http.Get("http://" + address + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	metrics, err := io.ReadAll(response.Body)
	buildLine := regexp.MustCompile(`(?m)^holdfast_build_info\{.*\} 1$`)
	if line := string(buildLine.Find(metrics)); err != nil || !strings.Contains(line, `version="v`+release.Number) {
		t.Errorf("the metric lacks the release: %q, %v", line, err)
	}

	older, page := Row{State: "ok"}, new(strings.Builder)
	older.addReport(&reason.Report{Member: "1", Lineage: "abcdef1"})
	if err := printStatus(page, page, []Row{older}, style{}); err != nil || !strings.Contains(page.String(), "abcdef1  - ") {
		t.Errorf("want a dash for an older release, got %v and\n%s", err, page)
	}
}

// The next step comes last on a terminal, whether or not the failed member was the leader.
func TestEventsPrecedeFindings(t *testing.T) {
	rows := []Row{rowOfMember(1, "a", silent(errors.New("refused"))), rowOfMember(2, "b"), rowOfMember(3, "c")}
	rows[1].Pause = &reason.Pause{Seconds: 2, Count: 1}
	judge(rows)
	var page bytes.Buffer
	if err := printStatus(&page, &page, rows, style{}); err != nil {
		t.Fatal(err)
	}
	event, finding := strings.Index(page.String(), "b was paused"), strings.Index(page.String(), "a is unreachable")
	if event < 0 || finding < event {
		t.Errorf("the event must precede the finding:\n%s", page.String())
	}
}

// Two emptied members found no cluster while the member with the last copy is down.
func TestStatusKeepsTheLastCopy(t *testing.T) {
	cluster := servertest.Start(t, 3)
	cluster.Stop(0, 1, 2)
	if err := errors.Join(os.RemoveAll(cluster.Config(1).DataDir), os.RemoveAll(cluster.Config(2).DataDir)); err != nil {
		t.Fatal(err)
	}
	for _, emptied := range []int{1, 2} {
		config := cluster.Config(emptied)
		config.LogOutputs = config.DataDir + ".log"
		member, err := server.Start(config) // Restart would wait until the member serves
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = member.Stop() })
	}
	poll.Within(t, poll.Limit, func() error {
		out, err := holdfast(t, "status", "--endpoints", strings.Join(cluster.Endpoints(1, 2), ","))
		if cli.ExitCode(err) != cli.ExitUnavailable || strings.Contains(out, "--set-aside") {
			t.Fatalf("%v:\n%s", err, out)
		}
		if !strings.Contains(out, "waiting for n1=") || !strings.Contains(out, "mount its volume") {
			return fmt.Errorf("the missing founder isn't named:\n%s", out)
		}
		return nil
	})
}
