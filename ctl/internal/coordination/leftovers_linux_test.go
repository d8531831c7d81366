package coordination

import (
	"os"
	"os/exec"
	"syscall"
	"testing"
)

// filter leaves a process behind that finishes after one line of input.
const filter = `exec 8<&0; (head -n 1 <&8 | sed s/^/filtered-/) & `

func TestLockWaitsForRemainingProcesses(t *testing.T) {
	f := start(t, 1)
	p := f.run("lock l", filter)
	p.prints(`waiting up to 1m0s \(--kill-after\) for its remaining processes: .*head \(\d+\)`)
	f.run("lock l --no-wait", "true").exits(exitBusy)
	p.send("data\n")
	p.prints("filtered-data")
	p.exits(0)
}

func TestOnlyALocksDaemonOutlivesItsJob(t *testing.T) {
	f := start(t, 1)
	const echo = `sh -c 'read a <&8; echo "got $a"' &`
	step, daemon := f.run("lock a", "exec 8<&0; timeout 1h "+echo), f.run("lock b", "exec 8<&0; setsid "+echo)
	f.run("elect c v", "exec 8<&0; setsid "+echo).exits(exitLeftovers)
	step.prints(`remaining processes: .*timeout \(\d+\)`)
	daemon.exits(0)
	for _, p := range []*process{step, daemon} {
		p.send("data\n")
		p.prints("got data")
		p.exits(0)
	}
}

// The shell's earlier child becomes a child of elect, but is no part of the job. Nor is a group that it creates later.
func TestEarlierChildIsLeftAlone(t *testing.T) {
	f := start(t, 1)
	script := `exec 8<&0; mkfifo left started created
setsid sh -c ': >left; : <started; timeout 1h sh -c ": >created; exec cat <&8"; :' &
: <left; exec "$0" elect e v -- sh -c ': >started; : <created'`
	near, far := connection()
	p := f.launch(exec.Command("sh", "-c", script, must(os.Executable())), near, far)
	p.exits(0)
	p.send("alive\n")
	p.prints("alive")
}

func TestStoppedProcessesAreNoSuccess(t *testing.T) {
	f := start(t, 1)
	limited := f.run("lock a --kill-after 100ms", filter)
	signaled := f.run("lock b --kill-after 0", filter)
	lost := f.run("lock c --kill-after 0", `echo "holding $ETCD_LOCK_KEY."; `+filter)
	limited.prints("work may be incomplete")
	limited.exits(exitLeftovers)
	signaled.prints("waiting without a limit")
	signaled.signal(syscall.SIGTERM)
	signaled.exits(143)
	lost.prints("waiting without a limit")
	must(f.Client().Delete(t.Context(), lost.prints(`holding (\S+)\.`)))
	lost.exits(exitLost)
}

func TestElectWaitsOnlyAfterAnEndingSignal(t *testing.T) {
	f := start(t, 1)
	// The service needs one line of input to shut down, and its wrapper exits at once.
	const service = `exec 8<&0; (trap '' TERM HUP; echo started; read a <&8; echo "saved $a") & wait`
	terminated, hungUp := f.run("elect a v --kill-after 0", service), f.run("elect b v --kill-after 0", service)
	crashed := f.run("elect c v --kill-after 0", `exec 8<&0; trap '' HUP; cat <&8 & trap 'exit 9' HUP; echo started; wait`)
	for p, s := range map[*process]syscall.Signal{terminated: syscall.SIGTERM, hungUp: syscall.SIGHUP} {
		p.prints("started")
		p.signal(s)
	}
	crashed.prints("started")
	crashed.signal(syscall.SIGHUP) // a failed reload
	for p, code := range map[*process]int{terminated: 143, hungUp: 129} {
		p.prints("waiting without a limit")
		p.send("state\n")
		p.prints("saved state")
		p.exits(code)
	}
	crashed.exits(9)
}
