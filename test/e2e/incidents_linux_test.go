package e2e

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/faultnet"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// doctorOf runs doctor with a member's settings.
func doctorOf(t *testing.T, m *proc.Member, flags ...string) (stdout, stderr string) {
	args := append([]string{"doctor"}, flags...)
	args = append(args, "--", "--name="+m.Name, "--data-dir="+m.DataDir, "--initial-cluster="+m.Name+"="+m.PeerURL,
		"--initial-advertise-peer-urls="+m.PeerURL, "--listen-peer-urls="+m.ListenPeerURL, "--advertise-client-urls="+m.ClientURL, "--listen-client-urls="+m.ClientURL)
	var said strings.Builder
	cmd := exec.CommandContext(patient(t), serverBinary, args...)
	cmd.Env, cmd.Stderr = toolEnv, &said
	out, _ := cmd.Output() // the exit code depends on the machine's disk and memory
	return string(out), said.String()
}

// noSyncs keeps the slow syncs of a busy machine from becoming a finding about the cluster.
const noSyncs = "--unsafe-no-fsync"

// awaitNotes waits until doctor's standard error matches the patterns, and its standard output has no finding about the cluster.
func awaitNotes(t *testing.T, m *proc.Member, patterns ...string) {
	t.Helper()
	poll.Within(t, poll.Limit, func() error {
		stdout, stderr := doctorOf(t, m, "--links")
		if mismatch(stdout, `(?m)^(info|(notice|warning|problem) +(link|member|cluster|connections|settings .*(differs|conflict)))`) == nil {
			return fmt.Errorf("a script would see a finding about the cluster:\n%s", stdout)
		}
		return mismatch(stderr, patterns...)
	})
}

func awaitLines(t *testing.T, m *proc.Member, patterns ...string) {
	t.Helper()
	poll.Within(t, poll.Limit, func() error { return mismatch(string(must(m.Log())(t)), patterns...) })
}

// leak opens connections that send nothing, from 127.0.0.9.
func leak(t *testing.T, m *proc.Member, n int) (conns []net.Conn) {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 9)}}
	for range n {
		conn := must(dialer.Dial("tcp", strings.TrimPrefix(m.ClientURL, "http://")))(t)
		t.Cleanup(func() { conn.Close() })
		conns = append(conns, conn)
	}
	return conns
}

func TestConnectionLimitIsNamed(t *testing.T) {
	needsHoldfastCommands(t)
	t.Parallel()
	c := proc.NewForTest(t, proc.Options{Binary: serverBinary, Members: 2, Args: []string{noSyncs}})
	m, peer := c.Members[0], c.Members[1]
	check(t, m.StartCommand(func(cmd *exec.Cmd) { // 400 - 150 - 400/8 leaves 200 connections
		cmd.Path, cmd.Args = "/bin/sh", append([]string{"sh", "-c", `ulimit -n 400 && exec "$@"`, "sh"}, cmd.Args...)
	}))
	c.StartAllForTest(t)

	leaked := leak(t, m, 170)
	const near = `client connections are open, and the connection limit is 200; the hosts with the most: 127\.0\.0\.9 \(170\)`
	awaitLines(t, m, `near the connection limit","connections":160,"limit":200,"hosts":"127\.0\.0\.9 \(1[56]\d\)`)
	awaitNotes(t, m, `n1 is near its connection limit: 17\d `+near)
	wantReport(t, "top --interval=100ms --timeout=1m --endpoints="+peer.ClientURL, 0, `n1: 17\d `+near)
	stdout, stderr, code := withEndpoints(t, "status --timeout=1m", m.ClientURL)
	if code != 0 || strings.Count(stdout, "\n") != 3 || stderr != "" || !strings.Contains(joinedStatus(t, m), "n1 is near its connection limit") {
		t.Errorf("status near the limit: exit code %d\n%s%s", code, stdout, stderr)
	}
	for _, page := range []string{"/conditions", "/metrics", "/members/connections"} {
		response := must(http.Get(m.ClientURL + page))(t)
		if body := must(io.ReadAll(response.Body))(t); strings.Contains(string(body), "127.0.0.9") {
			t.Errorf("%s names a client without a login: %s", page, body)
		}
		response.Body.Close()
	}

	leaked = append(leaked, leak(t, m, 40)...)
	const reached = `200 client connections are open, and the connection limit is 200; the hosts with the most: 127\.0\.0\.9 \((19\d|200)\)`
	awaitLines(t, m, `the connection limit is reached; new clients wait","connections":200`)
	poll.Within(t, poll.Limit, func() error {
		stdout, _, _ := withEndpoints(t, "status --timeout=1s", peer.ClientURL)
		return mismatch(stdout, `new clients wait at n1: `+reached)
	})
	poll.Within(t, poll.Limit, func() error { // no endpoint lists the members
		stdout, _ := doctorOf(t, m, "--timeout=1s")
		return mismatch(stdout, `problem +member \S+ `+reached)
	})

	for _, conn := range leaked {
		conn.Close()
	}
	poll.Within(t, poll.Limit, func() error {
		_, _, code := withEndpoints(t, "status", m.ClientURL)
		if text := joinedStatus(t, m); code != 0 || strings.Contains(text, "connection limit") {
			return fmt.Errorf("status after the leak: exit code %d\n%s", code, text)
		}
		return nil
	})
	if lines := strings.Count(string(must(m.Log())(t)), "connection limit"); lines > 6 {
		t.Errorf("the log has %d lines about the limit", lines)
	}
}

func TestVanishedKeysAreLogged(t *testing.T) {
	needsHoldfastCommands(t)
	t.Parallel()
	m := startCluster(t, 1).Members[0]
	ctx, client := patient(t), connect(t, m.ClientURL)
	register := func(key string, ttl int64) clientv3.LeaseID {
		lease := must(client.Grant(ctx, ttl))(t).ID
		must(client.Put(ctx, key, "VALUE", clientv3.WithLease(lease)))(t)
		return lease
	}
	must(client.Revoke(ctx, must(client.Grant(ctx, 600))(t).ID))(t) // without a key
	revoked, expired := register("svc/revoked", 600), register("svc/expired", 3)
	must(client.KeepAliveOnce(ctx, expired))(t)
	revision := must(client.Revoke(ctx, revoked))(t).Header.Revision
	awaitLines(t, m,
		fmt.Sprintf(`"lease revoked","lease-id":"%016x","lease-ttl":600,"last-renewal":"never","revision":%d,"keys":1,"key":"svc/revoked"`, revoked, revision),
		fmt.Sprintf(`"lease expired","lease-id":"%016x","lease-ttl":3,"last-renewal":"([3-9]|\d\d)[.\d]*s ago",.*"key":"svc/expired"`, expired))
	if log := string(must(m.Log())(t)); strings.Count(log, "lease-id") != 2 || strings.Contains(log, "VALUE") {
		t.Errorf("the log has another lease, or a value:\n%s", log)
	}
}

func TestDoctorComparesSettings(t *testing.T) {
	needsHoldfastCommands(t)
	t.Parallel()
	c := startCluster(t, 3, noSyncs)
	changed := c.Members[2]
	check(t, changed.Stop(poll.Limit))
	check(t, changed.Restart(patient(t), "--quota-backend-bytes=1000000", "--auto-compaction-retention=1h", "--max-txn-ops=500"))
	awaitNotes(t, c.Members[0], `--quota-backend-bytes differs: 1000000 at n3; 2147483648 at n1, n2\n`,
		`--auto-compaction-retention differs: 1h0m0s at n3; off at n1, n2\n`, `--max-txn-ops differs: 128 at n1, n2; 500 at n3\n`,
		`n1 – n3: round trip [\d.]+ ms, no resets`) // a restart is no reset
	if _, stderr := doctorOf(t, c.Members[0]); strings.Contains(stderr, "round trip") || strings.Contains(stderr, "differs") {
		t.Errorf("a script gets notes without --links:\n%s", stderr)
	}
}

// newBehindProxies prepares three members whose links pass through proxies.
func newBehindProxies(t *testing.T) (*proc.Cluster, *faultnet.Proxies) {
	network := faultnet.NewProxies()
	t.Cleanup(network.Close)
	var members atomic.Pointer[[]*proc.Member]
	caller := func(conn *net.TCPConn) int { return faultnet.Dialer(conn, *members.Load()) }
	next := 0
	c := proc.NewForTest(t, proc.Options{Binary: serverBinary, Members: 3, Args: []string{noSyncs}, PeerURL: func(listen string) (string, error) {
		address, err := network.Add(next, strings.TrimPrefix(listen, "http://"), caller)
		next++
		return "http://" + address, err
	}})
	members.Store(&c.Members)
	return c, network
}

func TestDoctorNamesDistantLeaderAndResets(t *testing.T) {
	needsHoldfastCommands(t)
	t.Parallel()
	c, network := newBehindProxies(t)
	for near := range 2 {
		d := faultnet.Direction{From: near, To: 2}
		network.SetDelay(40*time.Millisecond, d, d.Reverse())
	}
	c.StartAllForTest(t)
	m := c.Members[0]
	poll.Within(t, poll.Limit, func() error {
		withEndpoints(t, "move-leader n3", m.ClientURL) // doctor shows whether the command has worked
		_, stderr := doctorOf(t, m, "--links")
		return mismatch(stderr, `n1 – n3: round trip (8|9|1\d)\d ms`, `the leader n3 is distant.*\n.*holdfast move-leader --endpoints \S+ n[12]`)
	})
	poll.Within(t, poll.Limit, func() error {
		network.HangUp(0)
		_, stderr := doctorOf(t, m, "--links")
		return mismatch(stderr, `link n1 – n2 keeps resetting: \d+ resets, the last \S+ ago \(.+\)`)
	})
	awaitNotes(t, m, `n1 – n2: round trip [\d.]+ ms, \d+ resets`, `n2 – n3: round trip \d+ ms, no resets`)
}
