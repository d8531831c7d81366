package coordination

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// service exits with the code in its next line of input.
const service = `echo serving; read code; exit $code`

// registered returns the key k, or nil.
func (f fixture) registered(c *clientv3.Client) *mvccpb.KeyValue {
	return must(getFirst("k")(f.t.Context(), c))
}

func (f fixture) awaitValue(c *clientv3.Client, value string) {
	f.t.Helper()
	poll.Until(f.t, "the value "+value, func() bool { return string(f.registered(c).GetValue()) == value })
}

func TestRegistrationLastsAsLongAsTheCommand(t *testing.T) {
	f := start(t, 1)
	c := f.Client()
	p := f.run("register k v --ttl 1h", service)
	p.prints("serving")
	must(c.Revoke(t.Context(), clientv3.LeaseID(f.registered(c).Lease)))
	f.awaitValue(c, "v")
	must(c.Delete(t.Context(), "k"))
	f.awaitValue(c, "v")
	p.send("7\n")
	p.exits(7)
	if kv, leases := f.registered(c), must(c.Leases(t.Context())).Leases; kv != nil || len(leases) > 0 {
		t.Errorf("after the exit: the key %v and the leases %v", kv, leases)
	}

	for script, code := range map[string]int{"": 0, service: 143, `trap "exit 3" TERM; echo serving; while sleep 0.1; do :; done`: 3} {
		p := f.run("register k v --ttl 1h", script)
		p.prints("registered k")
		if script != "" {
			p.prints("serving")
		}
		p.signal(syscall.SIGTERM)
		p.exits(code)
		if kv := f.registered(c); kv != nil {
			t.Errorf("%q: %v remains after SIGTERM", script, kv)
		}
	}
}

func TestHelperThatIgnoresSIGTERMDelaysTheExitOnlyForAWhile(t *testing.T) {
	f := start(t, 1)
	p := f.run("register k v --ttl 1h", `exec 8<&0; (trap '' TERM; echo serving; exec cat <&8) & wait`)
	p.prints("serving")
	p.signal(syscall.SIGTERM)
	f.suspend(restlessFile, "")
	p.prints("exiting without them")
	p.exits(143)
	p.send("the helper continues\n")
	p.prints("the helper continues")
}

func TestSIGQUITWithoutACommandDeletesTheKey(t *testing.T) {
	f := start(t, 1)
	p := f.run("register k v --ttl 1h", "")
	p.prints("registered k")
	p.signal(syscall.SIGQUIT)
	p.exits(0)
	f.awaitValue(f.Client(), "")
}

func TestCommandThatOutlastsSIGQUITIsRegisteredAgain(t *testing.T) {
	f := start(t, 1)
	c := f.Client()
	p := f.run("register k v --ttl 1h", `trap 'echo threads' QUIT; echo serving; while :; do sleep .1 & wait $!; done`)
	p.prints("serving")
	p.signal(syscall.SIGQUIT)
	p.prints("threads")
	f.awaitValue(c, "")
	f.suspend(suspendedFile, "2m")
	f.awaitValue(c, "v")
}

func TestRegisterWaitsForAServerWhoseShellDiedOfSIGQUIT(t *testing.T) {
	f := start(t, 1)
	p := f.run("register k v --ttl 1h", `ulimit -c 0; sh -c 'trap "" QUIT; echo serving; read line'; true`)
	p.prints("serving")
	p.signal(syscall.SIGQUIT)
	f.suspend(restlessFile, "")
	p.prints("exiting without them")
	p.exits(131)
}

func TestOldInstanceLeavesItsSuccessorAlone(t *testing.T) {
	f := start(t, 1)
	c := f.Client()
	first := f.run("register k first --ttl 1h", service)
	first.prints("serving")
	old := f.run("register k old --ttl 2", service)
	old.prints("serving")
	first.prints("another instance has the key")
	first.send("0\n")
	first.exits(0)
	f.awaitValue(c, "old")

	old.signal(syscall.SIGSTOP)
	f.awaitValue(c, "")
	next := f.run("register k next --ttl 1h", service)
	next.prints("serving")
	written := f.registered(c).ModRevision
	old.signal(syscall.SIGCONT)
	old.prints("(?s)has expired.*another instance has the key")
	if kv := f.registered(c); kv.GetModRevision() != written {
		t.Fatalf("the successor's key became %v", kv)
	}
	next.send("0\n")
	f.awaitValue(c, "old")

	last := f.run("register k last --ttl 1h", service)
	last.prints("serving")
	written = f.registered(c).ModRevision
	old.send("5\n") // the command has survived the loss of the lease
	old.exits(5)
	if kv := f.registered(c); kv.GetModRevision() != written {
		t.Errorf("after the old instance's exit, the successor's key is %v", kv)
	}
}

// The instances never hold the key one directly after the other, and each gets a new lease.
func TestNewerInstanceRegainsItsKey(t *testing.T) {
	f := start(t, 1)
	c := f.Client()
	suspend := func(p *process) {
		p.prints("serving")
		p.signal(syscall.SIGSTOP)
		poll.Until(t, "the stop", func() bool {
			return strings.Contains(string(must(os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.Process.Pid)))), ") T ")
		})
		must(c.Revoke(t.Context(), clientv3.LeaseID(f.registered(c).Lease)))
	}
	old := f.run("register k old --ttl 1h", service)
	suspend(old)
	next := f.run("register k next --ttl 1h", service)
	suspend(next)
	old.signal(syscall.SIGCONT)
	f.awaitValue(c, "old")
	next.signal(syscall.SIGCONT)
	old.prints("another instance has the key")
	f.awaitValue(c, "next")
}

func TestReplacedClientFillsOnlyAVacancy(t *testing.T) {
	f := start(t, 1)
	c, ctx := f.Client(), t.Context()
	client := clientv3.OpPut("k", "client", clientv3.WithLease(must(c.Grant(ctx, 3600)).ID))
	must(c.Do(ctx, client))
	p := f.run("register k v --ttl 1h", service)
	p.prints("serving")
	poll.Until(t, "a vacancy that the client fills", func() bool {
		must(c.Delete(ctx, "k"))
		return must(c.Txn(ctx).If(clientv3.Compare(clientv3.Version("k"), "=", 0)).Then(client).Commit()).Succeeded
	})
	f.awaitValue(c, "v")
	must(c.Do(ctx, client))
	p.prints("another instance has the key")
}

func TestReloadSparesTheWorkers(t *testing.T) {
	f := start(t, 1)
	const worker = `exec 8<&0; cat <&8 & `
	for _, command := range []string{"register k v", "elect e v"} {
		p := f.run(command, worker+`for s in HUP USR1 USR2; do trap "echo got $s" $s; done; echo serving; while :; do sleep .1 & wait $!; done`)
		p.prints("serving")
		for name, s := range map[string]syscall.Signal{"HUP": syscall.SIGHUP, "USR1": syscall.SIGUSR1, "USR2": syscall.SIGUSR2} {
			p.signal(s)
			p.prints("got " + name)
		}
		p.send("request\n")
		p.prints("request")
	}
	script := f.run("lock l --kill-after 0", worker+"echo waiting; wait")
	script.prints("waiting")
	script.signal(syscall.SIGHUP)
	script.exits(129) // the signal that has killed the script also ends its child
}

func TestFirstRegistrationFails(t *testing.T) {
	f := start(t, 1)
	c := f.Client()
	neverStarts := func(args string, code int) {
		p := f.run(args, service)
		p.exits(code)
		if strings.Contains(p.output.String(), "serving") {
			t.Errorf("%s started the command", args)
		}
	}
	must(c.Put(t.Context(), "k", "permanent"))
	neverStarts("register k v --start-anyway", cli.ExitNo)
	neverStarts("register k v --check true", cli.ExitNo)
	neverStarts("register k v --check=", cli.ExitUsage)
	neverStarts("register k v --check-interval 1", cli.ExitUsage)
	neverStarts("register k v --check-failures 2", cli.ExitUsage)
	neverStarts("register k v --check true --check-failures 0", cli.ExitUsage)
	neverStarts("register k v --check true --check-timeout 0", cli.ExitUsage)
	f.awaitValue(c, "permanent")
	must(c.Delete(t.Context(), "k"))

	f.Kill(0)
	neverStarts("register k v --timeout 300ms", cli.ExitUnavailable)
	p := f.run("register k v --start-anyway --timeout 2s", service)
	p.prints("serving")
	f.Restart(0)
	f.awaitValue(f.Client(), "v")
}

func TestStartAnywayOnAFullCluster(t *testing.T) {
	f := start(t, 1)
	c := f.Client()
	alarm := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE}
	must(pb.NewMaintenanceClient(c.ActiveConnection()).Alarm(t.Context(), alarm))
	f.run("register k v", service).exits(cli.ExitNo)
	f.run("register k v --start-anyway", service).prints("serving")
	must(c.AlarmDisarm(t.Context(), &clientv3.AlarmMember{}))
	f.awaitValue(c, "v")
}
