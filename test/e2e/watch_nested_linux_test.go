package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

func (f watchFixture) write(name, text string) {
	must(0, os.WriteFile(filepath.Join(f.dir, name), []byte(text), 0o600))(f.t)
}

func TestLostElectionEndsNestedWorkers(t *testing.T) {
	f := newWatchFixture(t)
	f.write("daemon", `sleep 600 & echo $! >$1`)
	f.write("slow", `trap "" TERM; sleep 600 & echo $! >$1; wait`)
	for name, command := range map[string]string{
		"finished-run": `"$H" watch k -- sh daemon`,
		"current-run":  `"$H" watch k -- sh slow`,
		"two-watches":  `"$H" watch k -- "$H" watch k -- sh daemon`,
		"no-variables": `env -u ETCD_LOCK_KEY -u ETCD_LOCK_REV "$H" watch k -- sh daemon`,
		"timeout":      `"$H" watch k -- timeout 600 sh slow`,
		"watch-lock":   `"$H" watch k -- "$H" lock a -- sh slow`,
		"lock-watch":   `"$H" lock b -- "$H" watch k -- sh daemon`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := watchFixture{t, f.member, f.dir}
			j := f.start(`exec "$H" elect `+name+` me --ttl 600 -- `+command+" "+name, false)
			worker := f.process(name)
			must(connect(t, f.member.ClientURL).Delete(patient(t), name+"/", clientv3.WithPrefix()))(t)
			j.exits(t, 76)
			poll.Until(t, "the end of the worker", func() bool { return !worker() })
		})
	}
}

func TestWatchUnderALockStopsOnlyTheCurrentRun(t *testing.T) {
	f := newWatchFixture(t)
	f.write("apply", `if grep -q first; then sleep 600 & echo $! >daemon; exit; fi
		(sleep 600 & echo $! >orphan)
		env -i sh -c 'trap "" TERM; echo $$ >stubborn; exec sleep 600' &
		trap "sleep .2 && echo cleaned; exit" TERM; echo $$ >run; wait`)
	j := f.start(`exec "$H" lock l --ttl 600 -- sh -c '"$H" watch k -- sh apply &
		until [ -e stop ]; do sleep .1; done; kill $!; wait $!; echo "exit code $?"; exec sleep 600'`, false)
	daemon := f.process("daemon")
	f.put("k", "second")
	orphan := f.process("orphan")
	stubborn := f.process("stubborn")
	f.process("run")
	f.write("stop", "")
	j.prints(t, "cleaned")
	j.prints(t, "exit code 0")
	poll.Until(t, "the end of the run's processes", func() bool { return !orphan() && !stubborn() })
	if !daemon() {
		t.Error("the daemon of the first run has ended")
	}
}

func TestWatchUnderALockDoesNotRepeatSIGTERM(t *testing.T) {
	f := newWatchFixture(t)
	f.write("apply", `trap "trap - TERM; sleep 1 && echo cleaned; exit" TERM; echo ready; while :; do sleep .1; done`)
	j := f.start(`exec "$H" lock l --ttl 600 -- "$H" watch k -- sh apply`, false)
	j.prints(t, "ready")
	must(0, j.cmd.Process.Signal(syscall.SIGTERM))(t)
	j.exits(t, 0)
	j.prints(t, "cleaned")
	if strings.Contains(j.out.String(), "the command failed") {
		t.Errorf("a stop was reported as a failure:\n%s", &j.out)
	}
}

func TestKilledGroupOfWatchTakesTheRunAlong(t *testing.T) {
	f := newWatchFixture(t)
	f.put("k", strings.Repeat("x", 1<<20)) // watch must keep running to deliver this input
	j := f.start(`exec "$H" watch k -- sh -c 'cat >/dev/null; sleep 600 & echo $! >child; wait'`, false)
	child := f.process("child")
	must(0, syscall.Kill(-j.cmd.Process.Pid, syscall.SIGKILL))(t)
	poll.Until(t, "the end of the child", func() bool { return !child() })
}
