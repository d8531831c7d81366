package status

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/reason"
)

// rowOfMember is a voter that answers, unless edit says otherwise.
func rowOfMember(id uint64, name string, edit ...func(*Row)) Row {
	r := Row{Endpoint: "http://" + name, Name: name, ID: HexID(id), Role: "follower", Applied: 100_000, Member: &pb.Member{ID: id, Name: name}}
	for _, e := range edit {
		e(&r)
	}
	return r
}

func silent(why error) func(*Row) {
	return func(r *Row) { r.fail(why) }
}

func noting(notes ...string) func(*Row) {
	return func(r *Row) {
		r.addErrors(notes)
	}
}

// TestJudge: each problem has its name and its next step.
func TestJudge(t *testing.T) {
	down := errors.New("nobody listens")
	leads := func(r *Row) { r.LeaderID = "2" }
	restored := func(r *Row) { r.Revision = 794067937692 }
	added := []Row{rowOfMember(2, "b", leads), rowOfMember(3, "c", leads), rowOfMember(4, "", silent(errNotStarted)), rowOfMember(5, "", silent(errNotStarted))}
	for _, c := range []struct {
		name  string
		rows  []Row
		state string // of the first
		next  string
	}{
		{"all is well", []Row{rowOfMember(1, "a"), rowOfMember(2, "b")}, "ok", ""},
		{"one is away", []Row{rowOfMember(1, "a", silent(down)), rowOfMember(2, "b"), rowOfMember(3, "c")}, "away", "member replace a"},
		{"a name that a shell would run", []Row{rowOfMember(1, "a$(b)", silent(down)), rowOfMember(2, "b"), rowOfMember(3, "c")}, "away", "member replace 'a$(b)'"},
		{"no majority is left", []Row{rowOfMember(1, "a", silent(down)), rowOfMember(2, "b", silent(down)), rowOfMember(3, "c")}, "away", "without a quorum"},
		{"a wrong certificate", []Row{{Endpoint: "x", Role: UnreachableRole, Problem: errors.Join(conn.AnswerError{Err: down})}}, "away", "this command's flags"},
		{"one wrong certificate", []Row{rowOfMember(1, "a", silent(conn.AnswerError{Err: down})), rowOfMember(2, "b"), rowOfMember(3, "c")}, "away", "this member's certificates"},
		{"a certificate that has ended", []Row{rowOfMember(1, "a", silent(conn.AnswerError{Err: down, Next: conn.RenewIt})), rowOfMember(2, "b", silent(conn.AnswerError{Err: down, Next: conn.RenewIt}))}, "away", "--renew"},
		{"no list of members", []Row{{Endpoint: "x", Role: UnreachableRole, Problem: down}}, "away", "--endpoints"},
		{"never started", []Row{rowOfMember(1, "", silent(errNotStarted)), rowOfMember(2, "b"), rowOfMember(3, "c")}, "new", "member remove 1"},
		{"down beside a cluster that may be empty", []Row{rowOfMember(1, "", silent(errNotStarted)), rowOfMember(2, "b"), rowOfMember(3, "c")}, "new", "last copy"},
		{"one of three is away, and two were added", append([]Row{rowOfMember(1, "a", silent(down))}, added...), "away", "member replace a"},
		{"one that was left, and two were added", append([]Row{rowOfMember(1, "a", noting("etcdserver: no leader")), rowOfMember(2, "b", silent(down))}, added[2:]...), "leaderless", "too few members respond"},
		{"left out of a restore", []Row{rowOfMember(1, "", silent(errNotStarted)), rowOfMember(2, "b", restored), rowOfMember(3, "c")}, "new", "recover --set-aside DIR"},
		{"left out of a restore, and running", []Row{rowOfMember(1, "", silent(errOtherData)), rowOfMember(2, "b", restored), rowOfMember(3, "c")}, "waiting", "on its machine run holdfast recover --set-aside DIR"},
		{"running beside a cluster that may be empty", []Row{rowOfMember(1, "", silent(errOtherData)), rowOfMember(2, "b"), rowOfMember(3, "c")}, "waiting", "last copy"},
		{"not serving yet", []Row{rowOfMember(1, "a", silent(&conn.WaitingError{Address: "x", Reason: "[peers-unreachable] waiting for the other members: none can be reached"})), rowOfMember(2, "b", silent(down))}, "waiting", "start the other members"},
		{"an emptied disk", []Row{rowOfMember(1, "a", silent(errWaits)), rowOfMember(2, "b"), rowOfMember(3, "c")}, "waiting", "takes seconds"},
		{"emptied disks", []Row{rowOfMember(1, "a", silent(errWaits)), rowOfMember(2, "b", silent(errWaits)), rowOfMember(3, "c")}, "waiting", "start all members"},
		{"bad memory", []Row{rowOfMember(1, "a", silent(&conn.WaitingError{Address: "a", Reason: "[state-diverged] its state has come to differ from that of a majority"})), rowOfMember(2, "b"), rowOfMember(3, "c")}, "waiting", "member replace"},
		{"a learner is no voter", []Row{rowOfMember(1, "a", silent(down)), rowOfMember(2, "b", func(r *Row) { r.Role = "learner" })}, "away", "without a quorum"},
		{"alone", []Row{rowOfMember(1, "a", noting("etcdserver: no leader")), rowOfMember(2, "b", silent(down)), rowOfMember(3, "c", silent(down))}, "leaderless", "1 of 3 voters respond, but a quorum needs 2"},
		{"behind", []Row{rowOfMember(1, "a", func(r *Row) { r.Applied = 90_000 }), rowOfMember(2, "b")}, "behind", "catches up"},
		{"joining", []Row{rowOfMember(1, "a", noting("etcdserver: the member doesn't vote yet, it is catching up")), rowOfMember(2, "b")}, "joining", "caught up"},
		{"mended, and joining", []Row{rowOfMember(1, "a", noting("etcdserver: the member doesn't vote yet, it is catching up", "memberID:1 alarm:CORRUPT"))}, "joining", "caught up"},
		{"joining, with a full disk", []Row{rowOfMember(1, "a", noting("etcdserver: the member doesn't vote yet, it is catching up", "memberID:1 alarm:NOSPACE")), rowOfMember(2, "b")}, "full", "free space"},
		{"quota", []Row{rowOfMember(1, "a", noting("memberID:1 alarm:NOSPACE")), rowOfMember(2, "b", noting("memberID:1 alarm:NOSPACE"))}, "full", "holdfast alarm disarm"},
		{"quota with room", []Row{rowOfMember(1, "a", noting("memberID:1 alarm:NOSPACE"), func(r *Row) { r.DBBytes, r.quota = 1, 100 }), rowOfMember(2, "b", noting("memberID:1 alarm:NOSPACE"))}, "full", "the data fits: holdfast alarm disarm"},
		{"disk", []Row{rowOfMember(1, "a", noting("memberID:1 alarm:NOSPACE")), rowOfMember(2, "b")}, "full", "free space on the member's disk"},
		{"memory", []Row{rowOfMember(1, "a", noting("[memory-full] writes that add data are refused")), rowOfMember(2, "b")}, "full", "raise the memory limit"},
		{"memory of the quorum", []Row{rowOfMember(1, "a", noting("[memory-full] no quorum of connected members has memory")), rowOfMember(2, "b")}, "full", "is down: start it"},
		{"quota, raised by two", []Row{rowOfMember(2, "b", noting("memberID:1 alarm:NOSPACE", "memberID:2 alarm:NOSPACE")), rowOfMember(1, "a", noting("memberID:1 alarm:NOSPACE", "memberID:2 alarm:NOSPACE"))}, "full", "holdfast alarm disarm"},
		{"another one's quota", []Row{rowOfMember(1, "a", noting("memberID:2 alarm:NOSPACE")), rowOfMember(2, "b", noting("memberID:2 alarm:NOSPACE"))}, "ok", ""},
		{"damaged", []Row{rowOfMember(1, "a", noting("memberID:1 alarm:CORRUPT")), rowOfMember(2, "b")}, "damaged", "member remove a"},
		{"one of three is damaged", []Row{rowOfMember(1, "a", noting("memberID:1 alarm:CORRUPT")), rowOfMember(2, "b"), rowOfMember(3, "c")}, "damaged", "peers': stop the member, run holdfast member replace a"},
		{"damaged, and one is away", []Row{rowOfMember(1, "a", noting("memberID:1 alarm:CORRUPT")), rowOfMember(2, "b"), rowOfMember(3, "c", silent(down))}, "damaged", "first start the other members"},
		{"the only voter is damaged", []Row{rowOfMember(1, "a", noting("memberID:1 alarm:CORRUPT"))}, "damaged", "restore a backup"},
	} {
		judge(c.rows)
		if got := c.rows[0]; got.State != c.state || !strings.Contains(got.Next, c.next) || (c.state == "ok") != (got.Next == "") {
			t.Errorf("%s: %s, %q; want %s, %q", c.name, got.State, got.Next, c.state, c.next)
		}
	}
}

// Founders with different settings have different cluster IDs, but no data that could be lost.
func TestFoundersAreNotToldToRecover(t *testing.T) {
	waiting := func(cluster string, index uint64, code reason.Code) Row {
		r := Row{Endpoint: "http://" + cluster, Role: UnreachableRole, Problem: conn.ErrSilent}
		r.addReport(&reason.Report{Member: "1", Cluster: cluster, Index: index, Conditions: []reason.Condition{{Code: code, Text: "why"}}})
		return r
	}
	for _, c := range []struct {
		own, want  reason.Code
		otherIndex uint64
	}{
		{reason.FoundersDiffer, reason.FoundersDiffer, 0},
		{reason.FoundersDiffer, reason.FoundersDiffer, 9},
		{reason.AwaitingFounders, reason.AwaitingFounders, 9},
		{reason.PeerTLS, reason.PeerTLS, 0},
		{reason.PeerTLS, reason.OtherCluster, 9},
	} {
		rows := []Row{waiting("a", 0, c.own), waiting("b", c.otherIndex, reason.PeerTLS)}
		judge(rows)
		if got := rows[0]; got.Reason != c.want || strings.Contains(got.Next, "holdfast recover") != (c.want == reason.OtherCluster) {
			t.Errorf("%+v: %s, %q", c, got.Reason, got.Next)
		}
	}
}

// A majority that responds can't change the membership unless it has a working leader.
func TestNoMembershipAdviceWithoutQuorum(t *testing.T) {
	diverged := &conn.WaitingError{Address: "a", Reason: "[state-diverged] the state differs"}
	for _, others := range []func(*Row){noting("etcdserver: no leader"), func(r *Row) { r.readErr = errors.New("timeout") }} {
		for _, absent := range []error{errors.New("refused"), errNotStarted, diverged} {
			rows := []Row{rowOfMember(1, "a", silent(absent)), rowOfMember(2, "b", others), rowOfMember(3, "c", others)}
			judge(rows)
			if next := rows[0].Next; strings.Contains(next, "member replace") || strings.Contains(next, "member remove") {
				t.Errorf("%v, while the others are %s: %s", absent, rows[1].State, next)
			}
		}
	}
}

// TestLeaderlessClusterFails: members that answer and know no leader are no reason to go on with an upgrade.
func TestLeaderlessClusterFails(t *testing.T) {
	rows := []Row{rowOfMember(1, "a", noting("etcdserver: no leader")), rowOfMember(2, "b", noting("etcdserver: no leader"))}
	judge(rows)
	if err := verdict(rows); err == nil || cli.ExitCode(err) != cli.ExitUnavailable || !strings.Contains(err.Error(), "2 of 2") {
		t.Errorf("%v", err)
	}
	rows = []Row{rowOfMember(1, "a"), rowOfMember(2, "b")}
	judge(rows)
	if err := verdict(rows); err != nil {
		t.Error(err)
	}
}

var errWaits = &conn.WaitingError{Address: "a", Reason: reason.Condition{Code: reason.Rejoining, Text: "waiting to rejoin"}.String()}

// TestRemedies: where no member can be reached, the reason for it decides what to do.
func TestRemedies(t *testing.T) {
	for code, next := range map[reason.Code]string{
		reason.PeersUnreachable: "start the other members",
		reason.PeerTLS:          "certificates and CAs",
		reason.PeersWaiting:     "holdfast recover --help",
	} {
		why := reason.Condition{Code: code, Text: "no leader: waiting for the other members"}.String()
		if got := remedy(why); !strings.Contains(got, next) {
			t.Errorf("%s: %s", why, got)
		}
	}
}

// TestStatusShowsTextOnly: what a member calls itself does nothing to a terminal.
func TestStatusShowsTextOnly(t *testing.T) {
	rows := []Row{rowOfMember(1, "a\x1b[2J\n", silent(errors.New("x\ny"))), rowOfMember(2, "b"), rowOfMember(3, "c")}
	judge(rows)
	var page bytes.Buffer
	if err := printStatus(&page, &page, rows, style{}); err != nil {
		t.Fatal(err)
	}
	if text := page.String(); strings.ContainsRune(text, '\x1b') || !strings.Contains(text, `a\x1b[2J\n is unreachable: x; y`) || strings.Count(text, "\n") != 8 {
		t.Errorf("%q", text)
	}
}
