package e2e

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// benchmark runs `holdfast bench` with small settings, and returns the figures.
func benchmark(t *testing.T, command string, args ...string) (results []benchResult) {
	t.Helper()
	args = append([]string{"bench", command, "--rounds", "1", "--for", "200ms", "--keys", "500", "-o", "json"}, args...)
	cmd := exec.CommandContext(patient(t), serverBinary, args...)
	var errors strings.Builder
	cmd.Stderr = &errors
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s", args, err, errors.String())
	}
	var report struct{ Results []benchResult }
	if err := json.Unmarshal(out, &report); err != nil || len(report.Results) == 0 {
		t.Fatalf("%v: %v\n%s", args, err, out)
	}
	return report.Results
}

type benchResult struct {
	Params  map[string]string
	Note    string
	Steps   int
	Metrics map[string]float64
}

// TestBenchKV: each operation is answered without an error, over TLS and with a login, and nothing is left afterwards.
func TestBenchKV(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	dir := filepath.Join(t.TempDir(), "tls")
	if out, err := holdfast(t, "cert", dir); err != nil {
		t.Fatalf("%s, %v", out, err)
	}
	c := proc.StartForTest(t, proc.Options{Binary: serverBinary, Members: 1, Scheme: "https", Args: []string{
		"--cert-file=" + dir + "/server.crt", "--key-file=" + dir + "/server.key", "--bcrypt-cost=4",
		"--peer-cert-file=" + dir + "/peer.crt", "--peer-key-file=" + dir + "/peer.key", "--peer-trusted-ca-file=" + dir + "/ca.crt",
	}})
	endpoints := "--endpoints=" + c.Members[0].ClientURL
	ca := "--cacert=" + dir + "/ca.crt"
	for _, args := range [][]string{{"user", "add", "root:secret"}, {"user", "grant-role", "root", "root"}, {"auth", "enable"}} {
		tool(t, etcdctlBinary, append([]string{endpoints, ca}, args...)...)
	}
	login := "--user=root:secret"
	for _, operation := range []string{"put", "get", "get-serializable", "list", "count", "txn", "mixed", "renew"} {
		for _, r := range benchmark(t, "kv", operation, endpoints, ca, login, "--rate=500") {
			if r.Steps != 100 || r.Metrics["failed"] != 0 {
				t.Errorf("%s: %+v", operation, r)
			}
		}
	}
	for _, args := range [][]string{{"watch", "--watchers=30", "--rate=100"}, {"watch", "--watchers=30", "--clients=1"}, {"catch-up", "--events=1000"}} {
		for _, r := range benchmark(t, "kv", append(args, endpoints, ca, login)...) {
			if r.Steps == 0 || r.Metrics["failed"] != 0 {
				t.Errorf("%v: %+v", args, r)
			}
		}
	}
	if left := tool(t, etcdctlBinary, endpoints, ca, login, "get", "--prefix", "", "--keys-only"); strings.TrimSpace(left) != "" {
		t.Errorf("left: %s", left)
	}
	for flags, want := range map[string]string{
		"":                  "login required",
		"--user=root:wrong": "login failed",
		"--insecure-skip-tls-verify --user=root:secret --value-size=1700000": "too large",
	} {
		args := append([]string{"bench", "kv", "--rate=100", "--for=100ms", "--rounds=1", endpoints, ca}, strings.Fields(flags)...)
		if out, err := holdfast(t, args...); err == nil || !strings.Contains(out, want) {
			t.Errorf("%q: %v, want %q\n%s", flags, err, want, out)
		}
	}
}

// TestBenchKVInterrupted: Ctrl-C removes the keys as well.
func TestBenchKVInterrupted(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	c := startCluster(t, 1)
	bench := typeCommand(t, "", serverBinary, "bench", "kv", "--endpoints", c.Members[0].ClientURL, "--for=300ms")
	client := connect(t, c.Members[0].ClientURL)
	for count := int64(0); count == 0; {
		count = must(client.Get(patient(t), "holdfast-bench/", clientv3.WithPrefix(), clientv3.WithCountOnly()))(t).Count
	}
	if err := bench.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if code := bench.exitCode(t); code != 1 || !strings.Contains(bench.out.String(), "interrupted") {
		t.Errorf("exit code %d:\n%s", code, bench.out)
	}
	if left := must(client.Get(patient(t), "", clientv3.WithPrefix(), clientv3.WithCountOnly()))(t).Count; left > 0 {
		t.Errorf("%d keys are left", left)
	}
}

// TestBenchCompare compares a server with itself.
func TestBenchCompare(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	url := startCluster(t, 1).Members[0].ClientURL
	got := benchmark(t, "compare", "a="+url, "b="+url, "--clients=1,5", "--operation=put,count")
	if len(got) != 8 || got[0].Params["server"] != "a" || got[1].Params["server"] != "b" || got[7].Params["operation"] != "count" {
		t.Errorf("%+v", got)
	}
	if out, err := holdfast(t, "bench", "compare", "--rounds=1", "--for=100ms", "--clients=1", "a="+url, "b="+url); err != nil || !strings.Contains(out, "Compared with a:") ||
		!strings.Contains(out, "Raise --rounds") {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestBenchLocal: the commands that start members measure, and leave neither processes nor files.
func TestBenchLocal(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	dir := t.TempDir()
	for args, want := range map[string]int{
		"failover --rounds 1": 1, "stall --rounds 1 --keys 1000 --rate 100": 6, "load 1000 --settle 100ms": 1,
	} {
		cmd := exec.CommandContext(patient(t), serverBinary, append([]string{"bench"}, append(strings.Fields(args), "--dir", dir, "-o", "json")...)...)
		var report struct{ Results []benchResult }
		out, err := cmd.Output()
		if problem := json.Unmarshal(out, &report); err != nil || problem != nil || len(report.Results) != want || report.Results[0].Steps == 0 {
			t.Errorf("%s: %v, %v\n%s", args, err, problem, out)
		}
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("left: %v", left)
	}
}

// TestBenchStorage: a longer snapshot interval writes less, and by the amount that the data's size predicts.
// The test averages four intervals. On a busy machine the WAL may still grow, and each new segment adds about 0.4 to the
// ratio of a single interval.
func TestBenchStorage(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	cmd := exec.CommandContext(timeout(t, 10*poll.Limit), serverBinary, "bench", "storage", "--dir=.",
		"--data-mib=4", "--wal-mib=4,32", "--cycles=4", "--batch=4", "--rate=8000", "-o", "json")
	cmd.Dir = t.TempDir() // --dir may be relative
	out, err := cmd.Output()
	var report struct{ Results []benchResult }
	if err != nil || json.Unmarshal(out, &report) != nil || len(report.Results) != 2 {
		t.Fatalf("%v\n%s", err, out)
	}
	short, long := report.Results[0].Metrics, report.Results[1].Metrics
	if short["restart-ms"] <= 0 || long["disk-MiB"] < 2*32 {
		t.Errorf("4 MiB: %v; 32 MiB: %v", short, long)
	}
	if size, interval := long["snapshot-MiB"], long["interval-MiB"]; size < 3.9 || size > 32 || interval < 16 || interval > 64 {
		t.Errorf("snapshots of %.1f MiB after every %.1f MiB, want about 4 and 32", size, interval)
	}
	// A snapshot has 4 MiB of keys and, on a busy machine, several MiB of history, and padding adds a quarter.
	if got := long["written/put"]; runtime.GOOS == "linux" && (got < 1.1 || got > 2.2 || short["written/put"] <= got) {
		t.Errorf("4 MiB: %v; 32 MiB: %v", short, long)
	}
}
