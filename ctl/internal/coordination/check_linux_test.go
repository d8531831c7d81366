package coordination

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// checked has the flags for a check that runs the file "check".
const checked = " --ttl 1h --check sh<check --check-interval 0.05 "

// setCheck replaces the script of the check.
func (f fixture) setCheck(script string) {
	must(0, os.WriteFile(filepath.Join(f.dir, "next"), []byte(script), 0o600))
	must(0, os.Rename(filepath.Join(f.dir, "next"), filepath.Join(f.dir, "check")))
}

func TestKeyFollowsTheCheck(t *testing.T) {
	f := start(t, 1)
	c := f.Client()
	for _, script := range []string{service, ""} {
		must(c.Put(t.Context(), "k", "predecessor", clientv3.WithLease(must(c.Grant(t.Context(), 3600)).ID)))
		f.setCheck("echo not yet >&2; exit 4")
		p := f.run("register k v"+checked, script)
		p.prints("exit status 4: not yet")
		f.awaitValue(c, "predecessor")
		for range 2 {
			f.setCheck("true")
			f.awaitValue(c, "v")
			f.setCheck("false")
			f.awaitValue(c, "")
		}
		p.signal(syscall.SIGKILL)
		p.exits(-1)
	}
}

// Each check waits for its exit code on a pipe, so the test decides the result of every check.
func TestKeyOutlastsFewerFailuresThanTheLimit(t *testing.T) {
	f := start(t, 1)
	c := f.Client()
	must(0, syscall.Mkfifo(filepath.Join(f.dir, "results"), 0o600))
	results := must(os.OpenFile(filepath.Join(f.dir, "results"), os.O_RDWR, 0))
	defer results.Close()
	f.setCheck("read code name <results; echo $name; exit $code")
	p := f.run("register k v --check-failures 3 --check-timeout 1h"+checked, service)
	must(results.WriteString("0\n"))
	f.awaitValue(c, "v")
	written := f.registered(c).ModRevision
	must(results.WriteString("1 a\n1 b\n0\n1 c\n1 d\n"))
	p.prints("(?s)status 1: a.*status 1: b.*status 1: c.*status 1: d")
	if kv := f.registered(c); kv.GetModRevision() != written || strings.Contains(p.output.String(), "not registered") {
		t.Fatalf("after two failures in a row, the key is %v", kv)
	}
	must(results.WriteString("1 e\n"))
	p.prints("not registered.*status 1: e")
	f.awaitValue(c, "")
}

func TestOutputOfAFailedCheckIsLogged(t *testing.T) {
	f := start(t, 1)
	f.setCheck(`echo CRITICAL; echo disk >&2; printf 'is\033full'; exit 2`)
	p := f.run("register k v --check-timeout 1h"+checked, "")
	p.prints(`exit status 2: CRITICAL disk is\\x1bfull`)
	f.setCheck("seq 100000; exit 1")
	p.prints(`exit status 1: \.\.\.[0-9 ]{400,500} 100000\)`)

	f.setCheck("echo connecting; sleep 3600")
	f.run("register k v --check-timeout 1"+checked, "").prints("no result within 1s: connecting")
}

// The children of a check hold a file lock, which the next check must find free. timeout leaves the process group.
func TestHungCheckIsKilledWithItsChildren(t *testing.T) {
	f := start(t, 1)
	c := f.Client()
	f.setCheck("true")
	p := f.run("register k v --check-timeout 1"+checked, service)
	f.awaitValue(c, "v")
	f.setCheck("exec 9>file; flock -n 9 || echo overlap >>log; echo ran >>log; sleep 3600 & timeout 60 sleep 60 | cat")
	f.awaitValue(c, "")
	p.prints("no result within 1s")
	var log []byte
	poll.Until(t, "three checks", func() bool {
		log, _ = os.ReadFile(filepath.Join(f.dir, "log"))
		return strings.Count(string(log), "ran") >= 3
	})
	if strings.Contains(string(log), "overlap") {
		t.Errorf("the checks wrote:\n%s", log)
	}
	f.setCheck("true")
	f.awaitValue(c, "v")
	p.send("7\n")
	p.exits(7)
}

func TestCheckFailsDuringAnOutage(t *testing.T) {
	f := start(t, 1)
	f.setCheck("true")
	p := f.run("register k v"+checked, service)
	f.awaitValue(f.Client(), "v")
	f.Kill(0)
	f.setCheck("false")
	p.prints("the check has failed")
	f.Restart(0)
	f.awaitValue(f.Client(), "")
}

func TestCheckedRegistrationNeedsPermissionAtTheStart(t *testing.T) {
	f := start(t, 1)
	c, ctx := f.Client(), t.Context()
	for _, name := range []string{"root", "reader"} {
		must(c.UserAdd(ctx, name, "pw"))
		must(c.RoleAdd(ctx, name))
		must(c.UserGrantRole(ctx, name, name))
	}
	must(c.RoleGrantPermission(ctx, "reader", "k", "", clientv3.PermissionType(clientv3.PermRead)))
	must(c.AuthEnable(ctx))
	p := f.run("register k v --user reader:pw --check false", service)
	p.prints("permission denied")
	p.exits(cli.ExitNo)
}

func TestStopWithdrawsTheKeyFirst(t *testing.T) {
	f := start(t, 1)
	c := f.Client()
	const draining = `trap 'echo draining; read code; exit $code' TERM INT QUIT; echo serving; while :; do sleep .1 & wait $!; done`
	for _, s := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGQUIT} {
		p := f.run("register k v --ttl 1h", draining)
		p.prints("serving")
		p.signal(s)
		p.prints("draining")
		f.awaitValue(c, "")
		p.send("3\n")
		p.exits(3)
	}

	p := f.run("register k v --ttl 1h", draining)
	p.prints("serving")
	f.Kill(0)
	p.signal(syscall.SIGTERM)
	p.prints("draining") // an outage only delays the signal
	f.Restart(0)
	f.awaitValue(f.Client(), "")
}
