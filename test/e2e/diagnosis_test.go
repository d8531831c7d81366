package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

func mismatch(text string, patterns ...string) error {
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(text) {
			return fmt.Errorf("no match for %q in:\n%s", pattern, text)
		}
	}
	return nil
}

func wantReport(t *testing.T, args string, code int, patterns ...string) string {
	t.Helper()
	out, err := holdfast(t, strings.Fields(args)...)
	if err := mismatch(out, patterns...); err != nil {
		t.Errorf("%s: %v", args, err)
	}
	if exitCodeOf(err) != code || strings.ContainsAny(out, "\x1b") || strings.Contains(out, "VALUE") {
		t.Errorf("%s: exit code other than %d (%v), a control character or a value:\n%q", args, code, err, out)
	}
	return out
}

// leakAndFill leaks 30 watches and 20 leases as alice, and fills the quota with the versions of one key.
func leakAndFill(t *testing.T, endpoints []string) {
	ctx, admin := patient(t), connect(t, endpoints...)
	must(admin.Put(ctx, "\x1b[2J\xff/x", "VALUE"))(t)
	enableAuth(t, admin)
	logIn := func(user, password string) *clientv3.Client {
		c := must(clientv3.New(clientv3.Config{Endpoints: endpoints, Username: user, Password: password, Logger: zap.NewNop()}))(t)
		t.Cleanup(func() { c.Close() })
		return c
	}
	must(logIn("root", "secret").RoleGrantPermission(ctx, "reader", "app/", "app0", clientv3.PermissionType(clientv3.PermReadWrite)))(t)
	alice := logIn("alice", "word")
	for i := range 30 {
		<-alice.Watch(t.Context(), fmt.Sprint("app/leak/", i), clientv3.WithCreatedNotify())
	}
	for range 20 {
		must(alice.Grant(ctx, 3600))(t)
	}
	if _, err := alice.Put(ctx, "\x1bdenied", "VALUE"); err == nil {
		t.Fatal("the put wasn't denied")
	}
	for err := error(nil); err == nil; {
		_, err = alice.Put(ctx, "app/churn", strings.Repeat("VALUE", 10_000))
	}
}

func TestTopAndDuNameTheCulprit(t *testing.T) {
	needsHoldfast(t)
	t.Parallel()
	c := startCluster(t, 3, "--quota-backend-bytes=1000000", "--bcrypt-cost=4")
	leakAndFill(t, c.Endpoints())
	at := " --endpoints=" + c.Members[0].ClientURL
	top, du := "top --interval=100ms --user=root:secret"+at, "du --user=root:secret"+at
	wantReport(t, top, 0, `alice@\S+ +grpc-go/\S+ +30 +app/leak/29 +20\n`, `alice@\S+ +Put +\\x1bdenied +permission denied`, `app/churn .*space exceeded`)
	wantReport(t, top+" --by=user --sort=watchers --limit=1", 0, `CLIENT.*\nalice .*\nand \d more row`)
	wantReport(t, "status --user=root:secret"+at, 69, "holdfast compaction --keep 0")
	wantReport(t, du, 0, `SHARE\napp/ `, `\\x1b\[2J\\xff/ `, `MOST VERSIONS.*\napp/churn +\d\d `, `\(20 leases\)`)
	for _, command := range []string{"top", "du"} {
		wantReport(t, command+at, 1, "login required")
		wantReport(t, command+at+" --user=alice:word", 1, "root role")
		wantReport(t, command+at+" --user=root:wrong", 1, "wrong user name or password")
		wantReport(t, command+at+" --limit=0", 64, "use 1 to")
	}
	usage := func() (u diagnosis.Usage) {
		_, object, _ := strings.Cut(wantReport(t, du+" -o json", 0), "{") // a line of progress may come first
		if err := json.Unmarshal([]byte("{"+object), &u); err != nil {
			t.Fatal(err)
		}
		return u
	}
	before := usage()
	wantReport(t, fmt.Sprint("compaction --user=root:secret ", before.Revision, at), 0)
	for _, m := range c.Members[1:] {
		must(0, m.Kill())(t)
	}
	if after := usage(); after.UsedBytes != before.UsedBytes-before.Total.HistoryBytes || after.OutsideBytes != 0 {
		t.Errorf("before the compaction: %+v\nafter: %+v", before, after)
	}
	wantReport(t, top, 0, "the clients of "+c.Members[2].Name+" are missing", "alice@")
}

func TestEveryChangeOfLeaderHasAReason(t *testing.T) {
	needsHoldfast(t)
	t.Parallel()
	c := startCluster(t, 3)
	// A busy machine can add an election or a pause of its own, so each fault is repeated until it has changed the leader.
	stage := func(logged, shown string, fault func(leader *proc.Member, others []*proc.Member)) {
		poll.Within(t, poll.Limit, func() error {
			leader := leaderOf(t, c)
			fault(leader, slices.DeleteFunc(slices.Clone(c.Members), func(m *proc.Member) bool { return m == leader }))
			for _, m := range c.Members {
				if !m.Running() {
					must(0, m.Start())(t)
				}
			}
			must(0, c.WaitReady(patient(t)))(t)
			awaitRead(t, leader)
			table, said, code := withEndpoints(t, "status", leader.ClientURL)
			if code == 0 && said != "" {
				t.Fatalf("cron would send mail about a healthy cluster:\n%s", said)
			}
			status := joinedStatus(t, leader)
			if strings.Contains(table, "last change of leader") || strings.Contains(table, "was paused for") {
				t.Fatalf("a script would take an event for a row:\n%s", table)
			}
			return errors.Join(mismatch(c.LogTails(200), `"(leader changed|raft: leader lost)".*"reason":"`+logged), mismatch(status, "from "+leader.Name+" .*reason: "+shown))
		})
	}
	stage("transfer", `transfer \(a client`, func(leader *proc.Member, others []*proc.Member) {
		t.Log(holdfast(t, "move-leader", others[0].Name, "--endpoints="+leader.ClientURL))
	})
	stage("stop", "transfer .*graceful stop", func(leader *proc.Member, _ []*proc.Member) { must(0, leader.Stop(poll.Limit))(t) })
	stage("exit", "exit", func(leader *proc.Member, others []*proc.Member) {
		must(0, leader.Kill())(t)
		awaitRead(t, others[0])
	})
	stage("timeout", `pause(?s:.*) was paused`, func(leader *proc.Member, others []*proc.Member) {
		must(0, leader.Pause())(t)
		awaitRead(t, others[0])
		must(0, leader.Resume())(t)
	})
	stage("lost quorum", "lost quorum", func(leader *proc.Member, others []*proc.Member) {
		must(0, errors.Join(others[0].Kill(), others[1].Kill()))(t)
		client := connect(t, leader.ClientURL)
		poll.Until(t, "the leader to step down", func() bool { return must(client.Status(patient(t), leader.ClientURL))(t).Leader == 0 })
	})
}

func awaitRead(t *testing.T, m *proc.Member) {
	t.Helper()
	must(connect(t, m.ClientURL).Get(patient(t), "key"))(t)
}

// withEndpoints runs a command with one --endpoints for each endpoint.
func withEndpoints(t *testing.T, line string, endpoints ...string) (stdout, stderr string, code int) {
	cmd := exec.CommandContext(patient(t), serverBinary, words(line+" --endpoints="+strings.Join(endpoints, " --endpoints="))...)
	var said strings.Builder
	cmd.Env = toolEnv
	cmd.Stderr = &said
	out, _ := cmd.Output() // the code is returned
	return string(out), said.String(), cmd.ProcessState.ExitCode()
}

// joinedStatus returns the output of "status 2>&1".
func joinedStatus(t *testing.T, m *proc.Member) string {
	cmd := exec.CommandContext(patient(t), serverBinary, "status", "--timeout=1m", "--endpoints="+m.ClientURL)
	cmd.Env = toolEnv
	out, _ := cmd.CombinedOutput() // the text shows a failure
	return string(out)
}
