package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// watchFixture is a member on which k is "first", and a working directory.
type watchFixture struct {
	t      *testing.T
	member *proc.Member
	dir    string
}

func newWatchFixture(t *testing.T) watchFixture {
	t.Parallel()
	needsHoldfastCommands(t)
	f := watchFixture{t, startCluster(t, 1).Members[0], t.TempDir()}
	f.put("k", "first")
	return f
}

func (f watchFixture) put(key, value string) {
	must(connect(f.t, f.member.ClientURL).Put(patient(f.t), key, value))(f.t)
}

func (f watchFixture) start(script string, terminal bool) *shellJob {
	return startJob(f.t, f.dir, script, terminal, "HOLDFAST_ENDPOINTS="+f.member.ClientURL)
}

// process waits for a file with a process ID. The result reports whether that process runs.
func (f watchFixture) process(file string) (runs func() bool) {
	var pid int
	poll.Within(f.t, poll.Limit, func() error {
		data, _ := os.ReadFile(filepath.Join(f.dir, file))
		_, err := fmt.Sscan(string(data), &pid)
		return err
	})
	p := must(os.FindProcess(pid))(f.t)
	f.t.Cleanup(func() { _ = p.Kill() })
	return func() bool {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		return err == nil && !strings.Contains(string(stat), ") Z ")
	}
}

func TestWatchCommandStopsOnlyTheCurrentRun(t *testing.T) {
	f := newWatchFixture(t)
	j := f.start(`exec "$H" watch k -- bash -c 'if grep -q first; then sleep 600 & echo $! >daemon; exit; fi
		(trap "" TERM; echo $BASHPID >stubborn; exec sleep 600) &
		(trap "sleep .2; echo cleaned; exit" TERM; sleep 600 & echo $BASHPID >orderly; wait) & wait'`, false)
	daemon := f.process("daemon")
	f.put("k", "second")
	stubborn, orderly := f.process("stubborn"), f.process("orderly")
	must(0, j.cmd.Process.Signal(syscall.SIGTERM))(t)
	j.exits(t, 0)
	j.prints(t, "cleaned")
	poll.Until(t, "the end of the run's processes", func() bool { return !stubborn() && !orderly() })
	if !daemon() {
		t.Error("the daemon of the first run has ended")
	}
}

func TestWatchCommandStopsItsRunAfterSIGQUIT(t *testing.T) {
	f := newWatchFixture(t)
	j := f.start(`exec "$H" watch k -- sh -c 'sleep 600 & echo $! >child; wait'`, false)
	child := f.process("child")
	must(0, j.cmd.Process.Signal(syscall.SIGQUIT))(t)
	j.exits(t, 1)
	poll.Until(t, "the end of the child", func() bool { return !child() })
}

func TestWatchCommandAtATerminal(t *testing.T) {
	for name, c := range map[string]struct{ outer, inner, read string }{
		"unused":      {"", "", "a=$v"},
		"read":        {"", "", "read a </dev/tty"},
		"password":    {"", "", "{ stty -echo; read a; stty echo; } </dev/tty"},
		"job control": {"set -m; ", "", "read a </dev/tty"},
		"timeout":     {"", "timeout --foreground 1h ", "read a </dev/tty"},
		"around lock": {"", `"$H" lock l -- `, "read a </dev/tty"},
		"inside lock": {`"$H" lock l -- `, "", "read a </dev/tty"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newWatchFixture(t)
			j := f.start(c.outer+`"$H" watch k -- `+c.inner+`sh -c 'v=$(cat); `+c.read+`; echo "got $a"
				[ $v = first ] || { sleep 600 & echo $! >child; wait; }'; touch next-step`, true)
			must(j.keyboard.WriteString("first\nsecond\n"))(t)
			j.prints(t, "got first")
			f.put("k", "second")
			j.prints(t, "got second")
			child := f.process("child")
			must(j.keyboard.WriteString("\x03"))(t)
			poll.Until(t, "the end of the script and the child", func() bool { return j.exited.Load() && !child() })
			if _, err := os.Stat(filepath.Join(f.dir, "next-step")); err == nil {
				t.Errorf("the script continued after Ctrl-C:\n%s", &j.out)
			}
		})
	}
}

func TestWatchCommandRepeatsAfterAnOutageOnlyWithRetry(t *testing.T) {
	f := newWatchFixture(t)
	const command = ` -- sh -c 'echo "run $(cat)"; until [ -e gate ]; do sleep .05; done; v=$("$H" get k) && echo "read $v"'`
	once, retried := f.start(`exec "$H" watch k`+command, false), f.start(`exec "$H" watch k --retry`+command, false)
	once.prints(t, "run first")
	retried.prints(t, "run first")
	must(0, f.member.Kill())(t)
	once.prints(t, "retrying")
	must(0, os.WriteFile(filepath.Join(f.dir, "gate"), nil, 0o600))(t)
	once.prints(t, "the command failed")
	retried.prints(t, "the command failed")
	must(0, f.member.Restart(patient(t)))(t)
	once.prints(t, "connected again")
	retried.prints(t, "read first")
	f.put("k", "second")
	once.prints(t, "read second")
	if strings.Count(once.out.String(), "run first") != 1 {
		t.Errorf("the failed run was repeated without --retry:\n%s", &once.out)
	}
}

func TestIdleWatchResumesAfterACompactionAndAGracefulStop(t *testing.T) {
	f := newWatchFixture(t)
	j := f.start(`exec "$H" watch k --revision 1`, false)
	j.prints(t, "first")
	c := connect(t, f.member.ClientURL)
	f.put("other", "1")
	must(c.Compact(patient(t), must(c.Put(patient(t), "other", "2"))(t).Header.Revision))(t)
	must(0, f.member.Stop(poll.Limit))(t)
	must(0, f.member.Restart(patient(t)))(t)
	f.put("k", "second")
	j.prints(t, "second")
}

func TestWatchCommandDownloadsOnlyChanges(t *testing.T) {
	const large = 1 << 20
	f := newWatchFixture(t)
	f.put("k/large", strings.Repeat("x", large))
	f.put("k", "first")
	j := f.start(`exec "$H" watch k --prefix -- sh -c 'echo $HOLDFAST_WATCH_COUNT keys'`, false)
	j.prints(t, "2 keys")
	before := j.bytesRead(t)
	for n := 3; n < 6; n++ {
		f.put("k", "first")
		f.put(fmt.Sprint("k/", n), "v")
		j.prints(t, fmt.Sprint(n, " keys"))
	}
	if got := j.bytesRead(t) - before; got >= large {
		t.Errorf("six small puts made watch read %d bytes", got)
	}
}

func TestWatchOutlastsACompactionBehindASlowReader(t *testing.T) {
	const events, size = 24, 1 << 20 // more than gRPC's largest window
	f := newWatchFixture(t)
	j := f.start(`exec "$H" watch k --revision 1 > >(head -n1; until [ -e gate ] || ! kill -0 $$; do sleep .1; done
		echo "$(grep -c -m`+fmt.Sprint(events)+` PUT) events")`, false)
	j.prints(t, "first")
	c := connect(t, f.member.ClientURL)
	var revision int64
	for i := range events {
		revision = must(c.Put(patient(t), "k", strings.Repeat("x", size)))(t).Header.Revision
		poll.Until(t, "watch to receive the event", func() bool { return j.bytesRead(t) > (i+1)*size })
	}
	must(c.Compact(patient(t), revision))(t)
	f.write("gate", "")
	j.prints(t, fmt.Sprint(events, " events"))
}

func (j *shellJob) bytesRead(t *testing.T) (n int) {
	must(fmt.Sscanf(string(must(os.ReadFile(fmt.Sprintf("/proc/%d/io", j.cmd.Process.Pid)))(t)), "rchar: %d", &n))(t)
	return n
}
