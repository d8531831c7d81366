package admin

import (
	"net/http/httptest"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server/servertest"
)

func TestStatusComparesEndpoints(t *testing.T) {
	cluster := servertest.Start(t, 1)
	a, dir := cluster.Addr(0), cluster.Config(0).DataDir
	b := servertest.Start(t, 1).Addr(0)
	alias := strings.Replace(a, "127.0.0.1", "localhost", 1)
	if out := expectRun(t, "status --endpoints "+alias+","+a+",http://"+a, 0); strings.Count(out, "\n") != 2 {
		t.Errorf("want one row for three addresses of a member:\n%s", out)
	}
	gone := httptest.NewServer(nil)
	gone.Close()
	expectRun(t, "status --endpoints "+a+","+gone.URL, 0, "is not in the member list")
	t.Setenv("HOLDFAST_ENDPOINTS", a+","+b)
	expectRun(t, "status", cli.ExitUnavailable, a, b, "2 leaders accept writes")
	expectRun(t, "doctor -o json -- --data-dir "+dir, cli.ExitNo, `"reason":"split-brain"`)
	expectRun(t, "member replace n1", cli.ExitNo, "Nothing was changed")
	expectRun(t, "health", cli.ExitUnavailable, "don't form one cluster")

	t.Setenv("HOLDFAST_ENDPOINTS", startWithUsers(t)+","+startWithUsers(t))
	expectRun(t, "status", cli.ExitUnavailable, "2 leaders accept writes", "login required")
	expectRun(t, "status --user root:secret --timeout 1s", cli.ExitUnavailable, "2 leaders accept writes")
}

func TestStatusFailsOnAlarmOfNoListedMember(t *testing.T) {
	cluster := servertest.Start(t, 1)
	address, dir := cluster.Addr(0), cluster.Config(0).DataDir
	t.Setenv("HOLDFAST_ENDPOINTS", address)
	flags := &conn.ClientFlags{Flags: conn.Flags{Endpoints: address, Timeout: poll.Limit}}
	s, err := flags.Open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	alarm := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE}
	if _, err := pb.NewMaintenanceClient(s.ActiveConnection()).Alarm(t.Context(), alarm); err != nil {
		t.Fatal(err)
	}
	expectRun(t, "status", cli.ExitUnavailable, "NOSPACE was raised for the whole cluster", "alarm disarm")
	expectRun(t, "doctor -o json -- --data-dir "+dir, cli.ExitNo, `"reason":"alarm-nospace"`)
	expectRun(t, "health", 0)
}

// A pasted command without the endpoints would change the default cluster, whose members may have the same names.
func TestAdviceOnMembersNamesTheCluster(t *testing.T) {
	c := servertest.Start(t, 3)
	c.Stop(2)
	at := " --endpoints " + c.Addr(c.Leader())
	for _, command := range []string{"status", "status -o json"} {
		expectRun(t, command+at, cli.ExitUnavailable, "holdfast member replace"+at+" n3")
	}
	for _, command := range []string{"member remove nobody", "member replace nobody"} {
		expectRun(t, command+at, cli.ExitNo, "see holdfast member list"+at+" (")
	}
}
