package e2e

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sys/unix"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/test/testpty"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// shellJob is a script in a session of its own.
type shellJob struct {
	lasting
	cmd      *exec.Cmd
	keyboard *os.File // nil without a terminal
	exited   atomic.Bool
}

// startJob runs a script in dir, with the program in $H.
func startJob(t *testing.T, dir, script string, terminal bool, env ...string) *shellJob {
	j := &shellJob{lasting: lasting{name: script}, cmd: exec.Command("bash", "-c", script)}
	j.cmd.Dir, j.cmd.Env = dir, append(append([]string{"H=" + serverBinary}, toolEnv...), env...)
	j.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: terminal}
	var ours, theirs *os.File
	var err error
	if terminal {
		ours, theirs, err = testpty.Open()
		j.cmd.Stdin, j.keyboard = theirs, ours
	} else {
		ours, theirs, err = os.Pipe()
	}
	must(0, err)(t)
	defer theirs.Close()
	j.cmd.Stdout, j.cmd.Stderr = theirs, theirs
	must(0, j.cmd.Start())(t)
	go io.Copy(&j.out, ours)
	go func() {
		_ = j.cmd.Wait() // exits reads the code
		j.exited.Store(true)
	}()
	t.Cleanup(func() {
		_ = j.cmd.Process.Kill()
		poll.Until(t, "the end of "+script, j.exited.Load)
		j.killRemaining()
		ours.Close()
	})
	return j
}

// killRemaining ends the script's processes that no hangup reaches. The directory rules out a reused session ID.
func (j *shellJob) killRemaining() {
	for _, id := range processIDs() {
		if session, _ := unix.Getsid(id); session != j.cmd.Process.Pid {
			continue
		}
		if dir, _ := os.Readlink(fmt.Sprintf("/proc/%d/cwd", id)); dir == j.cmd.Dir {
			_ = syscall.Kill(id, syscall.SIGKILL)
		}
	}
}

func processIDs() (ids []int) {
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		if id, err := strconv.Atoi(entry.Name()); err == nil {
			ids = append(ids, id)
		}
	}
	return ids
}

// exits waits for an exit code, which is -1 after a fatal signal.
func (j *shellJob) exits(t *testing.T, code int) {
	t.Helper()
	poll.Within(t, poll.Limit, func() error {
		if !j.exited.Load() {
			return fmt.Errorf("%s still runs:\n%s", j.name, &j.out)
		}
		return nil
	})
	if got := j.cmd.ProcessState.ExitCode(); got != code {
		t.Fatalf("%s exited with %d, want %d:\n%s", j.name, got, code, &j.out)
	}
}

// stage is a member with authentication, and all long-running commands as the user app.
type stage struct {
	member                        *proc.Member
	root                          *clientv3.Client
	dir, snapshot, proxy, gateway string
	lease                         clientv3.LeaseID
	jobs                          []*shellJob // in the order of longRunning
}

// fate checks a command after an event, and after a put of "current" to k.
type fate func(*testing.T, *stage, *shellJob)

func shows(text string) fate {
	return func(t *testing.T, _ *stage, j *shellJob) { j.prints(t, text) }
}

// redraws ignores the earlier output.
func redraws(text string) fate {
	return func(t *testing.T, _ *stage, j *shellJob) {
		j.seen = len(j.out.String())
		j.prints(t, text)
	}
}

func quits(code int, reason string) fate {
	return func(t *testing.T, _ *stage, j *shellJob) {
		j.exits(t, code)
		j.prints(t, reason)
	}
}

// afterDeletion deletes the keys with a prefix, which the command must notice.
func afterDeletion(prefix string, then fate) fate {
	return func(t *testing.T, s *stage, j *shellJob) {
		if must(s.root.Delete(patient(t), prefix, clientv3.WithPrefix()))(t).Deleted == 0 {
			t.Fatalf("%s has no key:\n%s", prefix, &j.out)
		}
		then(t, s, j)
	}
}

func (s *stage) addCandidate(t *testing.T, value string) {
	lease := must(s.root.Grant(patient(t), 3600))(t).ID
	must(s.root.Put(patient(t), fmt.Sprintf("seen/%x", lease), value, clientv3.WithLease(lease)))(t)
}

func seesNewLeader(t *testing.T, s *stage, j *shellJob) {
	s.addCandidate(t, "successor")
	j.prints(t, "successor")
}

func renewsUntilRevoked(t *testing.T, s *stage, j *shellJob) {
	must(s.root.Revoke(patient(t), s.lease))(t)
	quits(1, "was revoked")(t, s, j)
}

func registersAgain(t *testing.T, s *stage, _ *shellJob) {
	registered := func() bool { return must(s.root.Get(patient(t), "web/a"))(t).Count == 1 }
	poll.Until(t, "the registration", registered)
	must(s.root.Delete(patient(t), "web/a"))(t)
	poll.Until(t, "a new registration", registered)
}

func restartsAfterChange(t *testing.T, s *stage, j *shellJob) {
	s.write(t, "settings/x", "again", 1)
	j.prints(t, "started again")
}

func archivesCurrent(t *testing.T, s *stage, j *shellJob) {
	poll.Within(t, poll.Limit, func() error {
		if out, _ := holdfast(t, "kv", "history", "k", "--archive", filepath.Join(s.dir, "archive")); !strings.Contains(out, "current") {
			return fmt.Errorf("the archive has:\n%s\n%s", out, &j.out)
		}
		return nil
	})
}

func pageShows(text string) fate {
	return func(t *testing.T, _ *stage, j *shellJob) {
		url, _, _ := strings.Cut(j.out.String(), "\n")
		poll.Within(t, poll.Limit, func() error {
			q := must(http.NewRequestWithContext(patient(t), http.MethodPost, url+"api/get", strings.NewReader(`{"key":"k"}`)))(t)
			q.Header.Set("Origin", "http://"+q.Host)
			r := must(http.DefaultClient.Do(q))(t)
			defer r.Body.Close()
			if body := string(must(io.ReadAll(r.Body))(t)); !strings.Contains(body, text) {
				return fmt.Errorf("no %q in %s", text, body)
			}
			return nil
		})
	}
}

func forwardsCurrent(t *testing.T, s *stage, j *shellJob) {
	address := s.proxy
	if strings.Contains(j.name, "gateway") {
		address = s.gateway
	}
	poll.Until(t, "a read through "+j.name, func() bool {
		out, _ := holdfast(t, "get", "k", "--user", "root:secret", "--endpoints", address)
		return strings.Contains(out, "current")
	})
}

const wrongPassword = "wrong user name or password"

// fates maps the kind of an event to the result, if that differs from the result of an outage.
type fates map[string]fate

// longRunning is the table of docs/reference/long-running.md.
var longRunning = []struct {
	name, args, ready string
	sigterm           int // the exit code
	outage            fate
	other             fates
}{
	{"grpc-proxy", "grpc-proxy start --endpoints $HOLDFAST_ENDPOINTS --listen-addr $PROXY", "started gRPC proxy", 0, forwardsCurrent, nil},
	{"gateway", "gateway start --endpoints $HOLDFAST_ENDPOINTS --listen-addr $GATEWAY", "ready", 0, forwardsCurrent, nil},
	{"watch", "watch k --initial", "unsaved", -1, shows("current"),
		fates{"restore": quits(1, "older state"), "compaction": quits(1, "compacted"), "password": quits(1, wrongPassword)}},
	{"watch command", "watch k -- cat", "unsaved", 0, shows("current"), fates{"password": quits(1, wrongPassword)}},
	{"watch behind proxy", "watch k --endpoints $PROXY -- cat", "unsaved", 0, shows("current"), fates{"password": quits(1, wrongPassword)}},
	{"lock", "lock job --ttl $TTL -- sh -c 'echo held; exec sleep 3600'", "held", 143, afterDeletion("job/", quits(76, "lost job")),
		fates{"restore": quits(76, "lost job"), "password": quits(76, wrongPassword)}},
	{"lock waiter", "lock taken --ttl $TTL -- echo acquired", "waiting behind", 143, afterDeletion("taken/holder", quits(0, "acquired")),
		fates{"restore": quits(76, "lost the place"), "password": quits(1, wrongPassword)}},
	{"elect", "elect boss me --ttl $TTL", "boss/", 0, afterDeletion("boss/", quits(76, "lost boss")),
		fates{"restore": quits(76, "lost boss"), "password": quits(76, wrongPassword)}},
	{"elect listener", "elect seen --listen --show-vacancy -o json", "founder", -1, seesNewLeader,
		fates{"restore": shows("founder"), "password": quits(1, wrongPassword)}},
	{"lease keep-alive", "lease keep-alive $LEASE", "renewed", -1, renewsUntilRevoked,
		fates{"restore": quits(1, "was revoked"), "password": quits(1, wrongPassword)}},
	{"register", "register web/a here --ttl $TTL -- sleep 3600", "registered web/a", 143, registersAgain, fates{"password": quits(1, wrongPassword)}},
	{"env", "env settings/ --allow-empty --restart -- sh -c 'echo \"started $X\"; exec sleep 3600'", "started", 143, restartsAfterChange, fates{"password": quits(1, wrongPassword)}},
	{"backup", "backup --follow archive", "following", 0, archivesCurrent, fates{"password": quits(1, wrongPassword)}},
	{"console", "console --listen 127.0.0.1:0", "Open this URL", 0, pageShows("current"), fates{"password": pageShows("does not accept the console's login")}},
	{"status", "status --watch=1s -o json", `"leader"`, 0, redraws(`"leader"`), fates{"password": quits(1, wrongPassword)}},
	{"top", "top --interval 1s", "LIBRARY", 0, redraws("LIBRARY"), fates{"password": quits(1, wrongPassword)}},
}

// newStage saves a snapshot, and starts the commands. ttl is that of the locks.
func newStage(t *testing.T, ttl string) *stage {
	s := &stage{member: startCluster(t, 1, "--bcrypt-cost=4").Members[0], dir: t.TempDir(), proxy: proc.UnusedAddress(t), gateway: proc.UnusedAddress(t)}
	ctx, url := patient(t), s.member.ClientURL
	s.root = must(clientv3.New(clientv3.Config{Endpoints: []string{url}, Username: "root", Password: "secret", DialTimeout: poll.Limit}))(t)
	t.Cleanup(func() { s.root.Close() })
	must(s.root.RoleAdd(ctx, "root"))(t)
	for _, user := range []string{"root", "app"} {
		must(s.root.UserAdd(ctx, user, "secret"))(t)
		must(s.root.UserGrantRole(ctx, user, "root"))(t)
	}
	must(s.root.AuthEnable(ctx))(t)
	s.addCandidate(t, "founder")
	must(s.root.Put(ctx, "taken/holder", ""))(t)
	s.snapshot = filepath.Join(s.dir, "saved.db")
	tool(t, serverBinary, "export", s.snapshot, "--user", "root:secret", "--endpoints", url)
	s.write(t, "k", "unsaved", 10)
	s.lease = must(s.root.Grant(ctx, 90))(t).ID
	var listener *shellJob
	for _, c := range longRunning {
		j := startJob(t, s.dir, `exec "$H" `+c.args, c.name == "top", "HOLDFAST_ENDPOINTS="+url, "HOLDFAST_USER=app:secret",
			"PROXY="+s.proxy, "GATEWAY="+s.gateway, "TTL="+ttl, fmt.Sprintf("LEASE=%x", s.lease))
		j.prints(t, c.ready)
		s.jobs = append(s.jobs, j)
		if c.name == "elect listener" {
			listener = j
		}
	}
	afterDeletion("seen/", shows("vacant"))(t, s, listener)
	return s
}

func (s *stage) write(t *testing.T, key, value string, times int) (revision int64) {
	for range times {
		revision = must(s.root.Put(patient(t), key, value))(t).Header.Revision
	}
	return revision
}

func (s *stage) signal(t *testing.T, signal syscall.Signal) {
	for _, j := range s.jobs {
		must(0, j.cmd.Process.Signal(signal))(t)
	}
}

// play causes an event, and writes the current value. For most events the commands are paused, so that they reconnect
// only after the whole event.
func (s *stage) play(t *testing.T, event string) {
	m := s.member
	switch event {
	case "SIGTERM":
		s.signal(t, syscall.SIGTERM)
		return
	case "password change":
		must(s.root.UserChangePassword(patient(t), "app", "other"))(t)
		s.write(t, "k", "current", 1)
		return
	case "outage":
		must(0, m.Kill())(t)
		for _, j := range s.jobs {
			if strings.Contains(j.name, "--ttl") || strings.Contains(j.name, "--initial") {
				j.prints(t, "retrying")
			}
		}
	default:
		s.signal(t, syscall.SIGSTOP)
		defer s.signal(t, syscall.SIGCONT)
		must(0, m.Kill())(t)
	}
	if strings.HasPrefix(event, "restore") {
		must(0, os.RemoveAll(m.DataDir))(t)
		restore := []string{serverBinary, "import"} // the harder case, in which revisions repeat
		if serverBinary == etcdBinary {
			restore = []string{etcdutl(t), "snapshot", "restore"}
		}
		tool(t, restore[0], append(restore[1:], s.snapshot, "--name="+m.Name, "--data-dir="+m.DataDir,
			"--initial-advertise-peer-urls="+m.PeerURL, "--initial-cluster="+m.Name+"="+m.PeerURL, "--initial-cluster-token=proc")...)
	}
	must(0, m.Restart(patient(t)))(t)
	s.write(t, "k", "current", 1)
	switch event {
	case "restore past the old revision":
		s.write(t, "other", "v", 30)
	case "compaction":
		must(s.root.Compact(patient(t), s.write(t, "other", "v", 2)))(t)
	}
}

// TestLongRunningCommands: after each event, each command reaches the store's state, or exits with the reason.
func TestLongRunningCommands(t *testing.T) {
	t.Parallel()
	needsHoldfastCommands(t)
	for _, event := range []string{"password change", "outage", "restore", "restore past the old revision", "compaction", "SIGTERM"} {
		t.Run(event, func(t *testing.T) {
			t.Parallel()
			kind, ttl := strings.Fields(event)[0], "1h"
			if kind == "password" {
				ttl = "30" // a holder continues while its lease is safe
			}
			s := newStage(t, ttl)
			s.play(t, event)
			for i, c := range longRunning {
				want := c.outage
				if kind == "SIGTERM" {
					want = quits(c.sigterm, "")
				} else if c.other[kind] != nil {
					want = c.other[kind]
				}
				t.Run(c.name, func(t *testing.T) { want(t, s, s.jobs[i]) })
			}
		})
	}
}

func needsHoldfastCommands(t *testing.T) {
	if filepath.Base(serverBinary) == "etcd" {
		t.Skip("etcd has none of these commands")
	}
}
