package e2e

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// These tests watch and interrupt the commands' system calls with strace, so the oracle shares no code with the commands.

const memberUser = 12345

// traced runs holdfast in dir under strace with the given options, and returns the trace and the command's output.
func traced(t *testing.T, dir string, options []string, args ...string) (trace, out string, err error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "trace")
	cmd := exec.CommandContext(patient(t), "strace", slices.Concat([]string{"-f", "-qq", "-y", "-s0", "-e", "signal=none", "-o", file}, options, []string{serverBinary}, args)...)
	cmd.Dir = dir
	text, err := cmd.CombinedOutput()
	return string(must(os.ReadFile(file))(t)), string(text), err
}

func needsStrace(t *testing.T) {
	t.Helper()
	needsHoldfast(t)
	if err := exec.Command("strace", "-f", "--seccomp-bpf", "-o", os.DevNull, "true").Run(); err != nil {
		t.Skipf("NOT SEEN: needs strace: %v", err)
	}
}

var (
	tracedCall = regexp.MustCompile(`(?m)^\d+ +(\w+)\((.*)`)
	tracedPath = regexp.MustCompile(`(?:AT_FDCWD|\d+)<([^>]*)>(?:, "([^"]+)")?`)
)

// unsynced returns the files and directories that still exist below dir, and that have changed since their last sync.
func unsynced(trace, dir string) []string {
	dirty := map[string]bool{}
	for _, call := range tracedCall.FindAllStringSubmatch(trace, -1) {
		var paths []string
		for _, m := range tracedPath.FindAllStringSubmatch(call[2], 2) {
			if filepath.IsAbs(m[2]) {
				m[1] = ""
			}
			paths = append(paths, filepath.Join(m[1], m[2]))
		}
		switch name := call[1]; {
		case len(paths) == 0:
		case name == "fsync", name == "fdatasync":
			delete(dirty, paths[0])
		case name == "syncfs":
			clear(dirty)
		case strings.HasPrefix(name, "rename"), name == "linkat":
			dirty[paths[1]] = dirty[paths[0]]
			dirty[filepath.Dir(paths[0])] = true
			dirty[filepath.Dir(paths[1])] = true
		case name == "mkdirat", name == "openat" && strings.Contains(call[2], "O_CREAT") && !strings.HasSuffix(strings.ToLower(paths[0]), "lock"):
			dirty[filepath.Dir(paths[0])] = true
		case name != "openat":
			dirty[paths[0]] = true
		}
	}
	maps.DeleteFunc(dirty, func(path string, changed bool) bool {
		_, err := os.Lstat(path)
		return !changed || err != nil || !strings.HasPrefix(path, dir)
	})
	return slices.Sorted(maps.Keys(dirty))
}

var traceChanges = []string{"--seccomp-bpf", "-z", "-e", "trace=openat,mkdirat,?renameat,renameat2,linkat,write,pwrite64,ftruncate,fchmod,fchown,fchownat,fsync,fdatasync,syncfs"}

// userDir returns a directory that every user can enter.
func userDir(t *testing.T) string {
	t.Helper()
	dir := must(filepath.EvalSymlinks(t.TempDir()))(t)
	check(t, os.Chmod(filepath.Dir(dir), 0o755))
	check(t, os.Chmod(dir, 0o755))
	return dir
}

// memberDir creates a directory, which belongs to another user if this user is root.
func memberDir(t *testing.T, dir string) {
	t.Helper()
	check(t, os.Mkdir(dir, 0o700))
	if os.Geteuid() == 0 {
		check(t, os.Chown(dir, memberUser, memberUser))
	}
}

func TestOutputsAreSynced(t *testing.T) {
	t.Parallel()
	needsStrace(t)
	m := startCluster(t, 1).Members[0]
	must(connect(t, m.ClientURL).Put(patient(t), "a", "1"))(t)
	dir := userDir(t)
	memberDir(t, filepath.Join(dir, "data"))
	memberDir(t, filepath.Join(dir, "moved"))
	memberDir(t, filepath.Join(dir, "split"))
	check(t, os.Mkdir(filepath.Join(dir, "split-wal"), 0o700)) // as root, with another owner than its data directory
	for _, line := range []string{
		"cert new/tls --hosts 127.0.0.1",
		"cert alice --ca new/tls --user alice",
		"cert new/tls --renew",
		"cert new/tls --revoke alice/client.crt",
		"init new/prod n1=127.0.0.1",
		"init new/prod --renew --revoke n1",
		"export a.db --endpoints URL",
		"snapshot save a.db --endpoints URL",
		"backup backups/hourly --endpoints URL",
		"support --file support.tar.gz --endpoints URL -- --data-dir " + m.DataDir,
		"migrate prepare migration --endpoints URL",
		"migrate confirm migration --endpoints URL",
		"migrate abort migration --endpoints URL",
		"import a.db --data-dir data",
		"restore a.db --data-dir data",
		"restore a.db --data-dir split --wal-dir split-wal",
		"restore a.db --data-dir fresh/data",
		"snapshot restore a.db --data-dir moved",
		"salvage data saved.db",
		"recover data",
		"recover --set-aside data",
		"sim --seed 1 --nodes 1 --chaos 1s --trace trace.txt --report reports/sim",
		"sim --seeds 1..2 --nodes 1 --chaos 1s --out results.ndjson",
		"lab start raft workspace",
	} {
		trace, out, err := traced(t, dir, traceChanges, strings.Fields(strings.ReplaceAll(line, "URL", m.ClientURL))...)
		if err != nil || !strings.Contains(trace, dir) {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
		if left := unsynced(trace, dir); len(left) > 0 {
			t.Errorf("%s succeeds without a sync of %v", line, left)
		}
	}
}

// A file system without syncs of directories takes outputs. A sync that fails is no success.
func TestOutputsWhenDirectorySyncFails(t *testing.T) {
	t.Parallel()
	needsStrace(t)
	m := startCluster(t, 1).Members[0]
	for errno, succeeds := range map[string]bool{"EINVAL": true, "EOPNOTSUPP": true, "EIO": false} {
		for _, line := range []string{"cert . --hosts 127.0.0.1", "export a.db --endpoints URL", "backup . --endpoints URL", "sim --seed 1 --nodes 1 --chaos 1s --trace trace.txt"} {
			dir := userDir(t)
			options := []string{"--seccomp-bpf", "-P", dir, "-e", "trace=fsync", "-e", "inject=fsync:error=" + errno}
			trace, out, err := traced(t, dir, options, strings.Fields(strings.ReplaceAll(line, "URL", m.ClientURL))...)
			if (err == nil) != succeeds || !strings.Contains(trace, "INJECTED") {
				t.Errorf("%s with %s: %v\n%s%s", line, errno, err, out, trace)
			}
		}
	}
}

func TestTraceOnFullDiskIsNoSuccess(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	out, err := holdfast(t, "sim", "--seed=1", "--nodes=1", "--chaos=1s", "--trace=/dev/full")
	if exitCodeOf(err) != 1 || !strings.Contains(out, "no space left") {
		t.Errorf("%v\n%s", err, out)
	}
}

// asMember makes a command run as the owner of the member's directories.
func asMember(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: memberUser, Gid: memberUser}}
}

// Root's restore is killed before each of its syncs, which follow every change. The member's user can then repeat it.
func TestInterruptedRestoreLeavesNothingToRoot(t *testing.T) {
	t.Parallel()
	needsStrace(t)
	if os.Geteuid() != 0 {
		t.Skip("NOT SEEN: needs root")
	}
	dir := userDir(t)
	backup, program := filepath.Join(dir, "a.db"), filepath.Join(dir, "holdfast")
	must(holdfast(t, "export", backup, "--endpoints", startCluster(t, 1).Members[0].ClientURL))(t)
	check(t, os.Chmod(backup, 0o644))
	must(exec.Command("install", serverBinary, program).Output())(t) // where the user can run it
	kills := 0
	for n := 1; kills == n-1; n++ {
		data := filepath.Join(dir, fmt.Sprint("data", n))
		memberDir(t, data)
		restore := func() {
			cmd := exec.Command(program, "restore", backup, "--data-dir", data)
			asMember(cmd)
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("after %d kills, the user's restore fails: %v\n%s", kills, err, out)
			}
		}
		restore()
		options := []string{"-e", "trace=fsync", "-e", fmt.Sprint("inject=fsync:signal=KILL:when=", n)}
		if _, _, err := traced(t, dir, options, "restore", backup, "--data-dir", data); err != nil {
			kills++
		}
		check(t, filepath.Walk(data, func(path string, info fs.FileInfo, err error) error {
			if err == nil && info.Sys().(*syscall.Stat_t).Uid != memberUser {
				t.Errorf("after a kill at sync %d, %s belongs to root", n, path)
			}
			return err
		}))
		restore()
		check(t, os.RemoveAll(data))
	}
	t.Logf("%d kills", kills)
	if kills < 20 {
		t.Errorf("only %d syncs were interrupted", kills)
	}
}

// The archive's unit starts while the local member, its first endpoint, waits for its peers.
func TestArchiveFollowsPeersOfWaitingMember(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	waiting := proc.NewForTest(t, proc.Options{Binary: serverBinary, Members: 3}).Members[0]
	check(t, waiting.Start())
	poll.Within(t, poll.Limit, func() error {
		if out, _ := holdfast(t, "status", "--timeout=1s", "--endpoints", waiting.ClientURL); !strings.Contains(out, "waiting") {
			return fmt.Errorf("the member doesn't wait yet:\n%s", out)
		}
		return nil
	})
	healthy := startCluster(t, 1).Members[0]
	follower := typeCommand(t, t.TempDir(), serverBinary, "backup", "--follow", "archive", "--endpoints", waiting.ClientURL+","+healthy.ClientURL)
	follower.awaitText(t, "following "+healthy.ClientURL)
}
