package members

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// TestFindMember: by id or name, and never by a guess.
func TestFindMember(t *testing.T) {
	members := []*pb.Member{{ID: 0xa1, Name: "n1"}, {ID: 0xa2, Name: "twin"}, {ID: 0xa3, Name: "twin"}, {ID: 0xa4, Name: "a1"}, {ID: 0xa5}}
	for which, want := range map[string]uint64{"n1": 0xa1, "a2": 0xa2, "A3": 0xa3, "a5": 0xa5, "twin": 0, "a1": 0, "": 0, "n": 0, "ff": 0} {
		m, err := findMember(members, which)
		if (err == nil) != (want != 0) || err == nil && m.ID != want {
			t.Errorf("%q: %v, %v; want %x", which, m, err, want)
		}
	}
}

// TestStartFlags: the printed command has what a member needs, also beside one that was never started.
func TestStartFlags(t *testing.T) {
	added := &pb.Member{ID: 4, PeerURLs: []string{"https://10.0.0.4:2380"}}
	members := []*pb.Member{
		{ID: 1, Name: "n 1", PeerURLs: []string{"https://10.0.0.1:2380"}, ClientURLs: []string{"https://10.0.0.1:4001"}},
		{ID: 0xb, PeerURLs: []string{"https://10.0.0.2:2380"}}, added,
	}
	got := startOf(added, "n4", members)
	want := startFlags{Name: "n4", InitialCluster: "n 1=https://10.0.0.1:2380,b=https://10.0.0.2:2380,n4=https://10.0.0.4:2380",
		PeerURLs: "https://10.0.0.4:2380", ClientURLs: "https://10.0.0.4:4001"}
	if *got != want {
		t.Errorf("%+v, want %+v", *got, want)
	}
	if text := got.String(); !strings.Contains(text, "--initial-cluster 'n 1=https") || !strings.Contains(text, "certificate flags") {
		t.Error(text)
	}
}

// A member at a new https address can't connect until its certificates list that address.
func TestMemberChangesNameTheCertificateStep(t *testing.T) {
	c := servertest.Start(t, 3)
	c.Stop(2)
	t.Setenv("HOLDFAST_ENDPOINTS", c.Addr(c.Leader()))
	secure := func() string { return " --peer-urls https://" + proc.UnusedAddress(t) }
	const step = "holdfast cert DIR --renew --hosts PREVIOUS_HOSTS,127."
	if out := expectRun(t, "member replace n3 --wait=false", 0); strings.Contains(out, "certificate") {
		t.Errorf("advice on certificates for a plaintext member:\n%s", out)
	}
	expectRun(t, "member replace n3 --wait=false"+secure(), 0, step)
	program.ExpectStderr(t, "member update n3"+secure(), step)
	t.Setenv("HOLDFAST_ENDPOINTS", servertest.Start(t, 1).Addr(0))
	expectRun(t, "member add n2 --learner"+secure(), 0, step, "run holdfast init DIR")
}

func TestStartFlagsOnSharedHost(t *testing.T) {
	member := func(id uint64, peer string, clients ...string) *pb.Member {
		return &pb.Member{ID: id, PeerURLs: []string{peer}, ClientURLs: clients}
	}
	members := []*pb.Member{member(1, "http://[::1]:2380", "http://[::1]:2379"), member(2, "http://[::1]:2381")}
	if got := startOf(members[1], "n2", members).ClientURLs; got != "http://[::1]:2382" {
		t.Errorf("a new member's client URL is %s, want the first unused port, 2382", got)
	}
	if got := startOf(members[0], "n1", members).ClientURLs; got != "http://[::1]:2379" {
		t.Errorf("a replaced member's client URL is %s, want its previous port, 2379", got)
	}
}

// An endpoint list often still has the address of a machine that has left the cluster.
func TestReplaceWithUnlistedEndpoint(t *testing.T) {
	c := servertest.Start(t, 3)
	c.Stop(2)
	t.Setenv("HOLDFAST_ENDPOINTS", c.Addr(c.Leader())+","+proc.UnusedAddress(t))
	out, err := holdfast(t, "member", "replace", "n3", "--wait=false")
	if err != nil || !strings.Contains(out, "holdfast --name n3") {
		t.Errorf("%s, %v", out, err)
	}
}

// TestMemberCommands changes the members of a cluster of one.
func TestMemberCommands(t *testing.T) {
	address := servertest.Start(t, 1).Addr(0)
	t.Setenv("HOLDFAST_ENDPOINTS", address)
	free := func() string { return "http://" + proc.UnusedAddress(t) }
	var list []memberRow
	members := func() []memberRow {
		t.Helper()
		out, err := holdfast(t, "member", "list", "-o", "json")
		list = nil
		if err = errors.Join(err, json.Unmarshal([]byte(out), &list)); err != nil {
			t.Fatalf("%s: %v", out, err)
		}
		return list
	}
	if got := members(); len(got) != 1 || got[0].Name != "n1" || !got[0].Started || got[0].Learner {
		t.Fatalf("%+v", got)
	}
	out, err := holdfast(t, "member", "add", "n2", "--learner", "--peer-urls", free())
	if err != nil || !strings.Contains(out, " added as learner to cluster ") || !strings.Contains(out, "\nETCD_INITIAL_CLUSTER_STATE=\"existing\"\n") ||
		!strings.Contains(out, "holdfast --name n2 --initial-cluster-state existing") {
		t.Errorf("%s, %v", out, err)
	}
	var id string
	for _, m := range members() {
		if m.Name == "" {
			id = m.ID
		}
	}
	for _, c := range []struct {
		args string
		says string
		code int
	}{
		{"update " + id + " --peer-urls " + free(), " updated in cluster ", 0},
		{"promote " + id, "still catching up", cli.ExitNo},
		{"promote nobody", "no member", cli.ExitNo},
		{"update " + id, "peer-urls", cli.ExitUsage},
		{"add n3 --peer-urls http://:2380", "reach", cli.ExitUsage},
		{"add n3 --peer-urls 10.0.0.3:2380", "such as http://", cli.ExitUsage},
		{"update " + id + " --peer-urls http://0.0.0.0:2380", "reach", cli.ExitUsage},
		{"replace n1 --peer-urls http://10.0.0.3", "a port", cli.ExitUsage},
		{"remove", "usage", cli.ExitUsage},
		{"replace n1", "there is nothing to replace", 0},
		{"replace n1 --peer-urls " + free(), "stop it first", cli.ExitNo},
		{"remove " + id, " removed from cluster ", 0},
		{"remove " + id, "no member", cli.ExitNo},
	} {
		out, err := holdfast(t, strings.Fields("member "+c.args)...)
		code := 0
		if err != nil {
			code, out = cli.ExitCode(err), out+err.Error()
		}
		if code != c.code || !strings.Contains(out, c.says) {
			t.Errorf("%s: %s, exit code %d; want %q, %d", c.args, out, code, c.says, c.code)
		}
	}
	if got := members(); len(got) != 1 {
		t.Errorf("%+v", got)
	}
}
