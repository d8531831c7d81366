package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

func needsHoldfast(t *testing.T) {
	t.Helper()
	if os.Getenv(proc.BinaryVariable) != "" {
		t.Skip("etcd has no such commands")
	}
}

// typed is a command in a terminal of its own.
type typed struct {
	*exec.Cmd
	out   *proc.Output
	ended chan struct{}
}

func typeCommand(t *testing.T, dir string, args ...string) *typed {
	t.Helper()
	c := &typed{exec.Command(args[0], args[1:]...), &proc.Output{}, make(chan struct{})}
	c.Dir, c.Stdout, c.Stderr = dir, c.out, c.out
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = c.Wait() // its exit code says how it ended
		close(c.ended)
	}()
	t.Cleanup(func() { _ = c.Process.Kill(); <-c.ended })
	return c
}

func (c *typed) awaitText(t *testing.T, text string) {
	t.Helper()
	c.awaitTextAfter(t, 0, text)
}

// awaitTextAfter ignores the first offset bytes of the output.
func (c *typed) awaitTextAfter(t *testing.T, offset int, text string) {
	t.Helper()
	poll.Within(t, poll.Limit, func() error {
		if out := c.out.String(); !strings.Contains(out[offset:], text) {
			return fmt.Errorf("no %q after byte %d of:\n%s", text, offset, out)
		}
		return nil
	})
}

func (c *typed) exitCode(t *testing.T) int {
	t.Helper()
	select {
	case <-c.ended:
	case <-time.After(poll.Limit):
		t.Fatalf("%v still runs:\n%s", c.Args, c.out)
	}
	return c.ProcessState.ExitCode()
}

var printedStart = regexp.MustCompile(`(?s)\n  holdfast (.*?)\n\n`)

// TestReplaceMember gives a member whose machine is dead another one, as an operator would: by what the command prints.
// The command is interrupted, and typed again.
func TestReplaceMember(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	c := startCluster(t, 3)
	must(connect(t, c.Members[0].ClientURL).Put(patient(t), "k", "before"))(t)
	endpoints := strings.Join(c.Endpoints(), ",")
	dead, newURL := c.Members[2], freeURL(t)
	if err := dead.Kill(); err != nil {
		t.Fatal(err)
	}
	first := typeCommand(t, "", serverBinary, "member", "replace", dead.Name, "--peer-urls", newURL, "--endpoints", endpoints)
	first.awaitText(t, "Waiting for")
	if err := first.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if code := first.exitCode(t); code != 69 {
		t.Errorf("exit code %d after Ctrl-C:\n%s", code, first.out)
	}
	again := typeCommand(t, "", serverBinary, "member", "replace", dead.Name, "--endpoints", endpoints)
	again.awaitText(t, "Waiting for")
	start := printedStart.FindStringSubmatch(again.out.String())
	if start == nil || !strings.Contains(start[1], newURL) {
		t.Fatalf("no command with %s in:\n%s", newURL, again.out)
	}
	started := typeCommand(t, t.TempDir(), "sh", "-c", "exec "+serverBinary+" "+start[1])
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the new member:\n%s", started.out)
		}
	})
	if code := again.exitCode(t); code != 0 || !strings.Contains(again.out.String(), "has rejoined") {
		t.Fatalf("exit code %d:\n%s", code, again.out)
	}
	if err := c.Members[0].Kill(); err != nil { // now the new one has to vote
		t.Fatal(err)
	}
	got := must(connect(t, dead.ClientURL).Get(patient(t), "k"))(t)
	if len(got.Kvs) != 1 || string(got.Kvs[0].Value) != "before" {
		t.Errorf("the new member has %v", got.Kvs)
	}
	if out, err := holdfast(t, "member", "replace", c.Members[0].Name, "--endpoints", dead.ClientURL+","+c.Members[1].ClientURL, "--wait=false"); err != nil {
		t.Errorf("%s, %v", out, err)
	}
	if err := c.Members[1].Kill(); err != nil {
		t.Fatal(err)
	}
	if out, err := holdfast(t, "member", "replace", c.Members[1].Name, "--endpoints", dead.ClientURL); err == nil || !strings.Contains(out, "only 1 of 3 voters respond") {
		t.Errorf("without a majority: %s, %v", out, err)
	}
}

func freeURL(t *testing.T) string {
	t.Helper()
	return "http://" + proc.UnusedAddress(t)
}

// memberStates are the states of all members by name, as one of them sees it.
func memberStates(t *testing.T, m *proc.Member) map[string]string {
	t.Helper()
	cmd := exec.CommandContext(patient(t), serverBinary, "status", "-o", "json", "--endpoints", m.ClientURL)
	out, _ := cmd.Output() // it fails if a member is away
	var rows []struct{ Name, State, Next string }
	if err := json.Unmarshal(out, &rows); err != nil {
		t.Fatalf("%s: %v", out, err)
	}
	states := map[string]string{}
	for _, r := range rows {
		states[r.Name] = r.State
		if (r.State == "ok") != (r.Next == "") {
			t.Errorf("%+v", r)
		}
	}
	return states
}

func awaitState(t *testing.T, through *proc.Member, name, want string) {
	t.Helper()
	poll.Within(t, poll.Limit, func() error {
		if states := memberStates(t, through); states[name] != want {
			return fmt.Errorf("%s is %q, not %q: %v", name, states[name], want, states)
		}
		return nil
	})
}

// TestStatusNamesProblems: a full, an absent and an emptied member, and one without a majority.
func TestStatusNamesProblems(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	c := startCluster(t, 3, "--quota-backend-bytes=53248")
	first, third := c.Members[0], c.Members[2]
	awaitState(t, first, "n3", "ok")
	if err := third.Kill(); err != nil {
		t.Fatal(err)
	}
	awaitState(t, first, "n3", "away")
	fillQuota(t, connect(t, first.ClientURL), 4096, func(int) string { return "k" })
	awaitState(t, first, "n1", "full")
	if err := c.Members[1].Kill(); err != nil {
		t.Fatal(err)
	}
	awaitState(t, first, "n1", "leaderless")
	if err := third.Wipe(); err != nil {
		t.Fatal(err)
	}
	if err := third.Start(); err != nil {
		t.Fatal(err)
	}
	awaitState(t, first, "n3", "waiting")
}

// TestUserCertificateOpensNoPeerPort: with the files that "holdfast cert" makes, members form a cluster, and a user
// reaches their client URLs only.
func TestUserCertificateOpensNoPeerPort(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	for _, args := range [][]string{{"cert", in("tls")}, {"cert", in("app"), "--ca", in("tls"), "--user", "app"}} {
		if out, err := holdfast(t, args...); err != nil {
			t.Fatalf("%s, %v", out, err)
		}
	}
	c := proc.StartForTest(t, proc.Options{Binary: serverBinary, Members: 3, Scheme: "https", Args: []string{
		"--cert-file=" + in("tls/server.crt"), "--key-file=" + in("tls/server.key"), "--client-cert-auth", "--trusted-ca-file=" + in("tls/ca.crt"),
		"--peer-cert-file=" + in("tls/peer.crt"), "--peer-key-file=" + in("tls/peer.key"), "--peer-client-cert-auth", "--peer-trusted-ca-file=" + in("tls/ca.crt"),
	}})
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(in("tls/ca.crt")))(t))
	get := func(url, certificate string) error {
		pair := must(tls.LoadX509KeyPair(in(certificate+".crt"), in(certificate+".key")))(t)
		web := http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}}}}
		request := must(http.NewRequestWithContext(patient(t), http.MethodGet, url+"/version", nil))(t)
		answer, err := web.Do(request)
		if err == nil {
			answer.Body.Close()
		}
		return err
	}
	m := c.Members[0]
	if err := get(m.ClientURL, "app/client"); err != nil {
		t.Errorf("a user at the client URL: %v", err)
	}
	if err := get(m.PeerURL, "tls/peer"); err != nil {
		t.Errorf("a member at the peer URL: %v", err)
	}
	for _, user := range []string{"app/client", "tls/client"} {
		if err := get(m.PeerURL, user); err == nil || !strings.Contains(err.Error(), "bad certificate") {
			t.Errorf("%s at the peer URL: %v", user, err)
		}
	}
}

// TestStatusWithoutMajority: when nobody can log in any more, the command still says what members tell everybody.
func TestStatusWithoutMajority(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	c := startCluster(t, 2, "--bcrypt-cost=4")
	client := connect(t, c.Endpoints()...)
	ctx := patient(t)
	must(client.UserAdd(ctx, "root", "secret"))(t)
	must(client.UserGrantRole(ctx, "root", "root"))(t)
	must(client.AuthEnable(ctx))(t)
	if err := c.Members[1].Kill(); err != nil {
		t.Fatal(err)
	}
	poll.Within(t, poll.Limit, func() error {
		out, err := holdfast(t, "status", "--user", "root:secret", "--timeout", "2s", "--endpoints", strings.Join(c.Endpoints(), ","))
		if err != nil && strings.Contains(out, "has no leader: ") && strings.Contains(out, "is unreachable") {
			return nil
		}
		return fmt.Errorf("%s, %v", out, err)
	})
}

// TestWatchedStatus: in a pipe the states follow each other as text, also while a member is away, until Ctrl-C.
func TestWatchedStatus(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	c := startCluster(t, 1)
	m := c.Members[0]
	status := typeCommand(t, "", serverBinary, "status", "--watch=200ms", "--endpoints", m.ClientURL)
	status.awaitText(t, "leader")
	if err := m.Kill(); err != nil {
		t.Fatal(err)
	}
	status.awaitText(t, "is unreachable")
	seen := len(status.out.String())
	if err := m.Restart(patient(t)); err != nil {
		t.Fatal(err)
	}
	status.awaitTextAfter(t, seen, "leader")
	if err := status.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if code := status.exitCode(t); code != 0 || strings.ContainsRune(status.out.String(), '\x1b') {
		t.Errorf("exit code %d, %q", code, status.out)
	}
}
