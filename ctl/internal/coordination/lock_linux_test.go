package coordination

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/server/api/v3lockpb"
)

// The oracle for mutual exclusion is a file lock, which the kernel releases when the last process that inherited the
// descriptor has exited.
const (
	enter = `exec 9>oracle; flock -n 9 && state=alone || state=overlapping; echo "entered $state with $ETCD_LOCK_KEY at $ETCD_LOCK_REV."; `
	// orphan leaves a grandchild that ignores SIGTERM, and runs until the end of the test.
	orphan   = `exec 8<&0; (trap '' TERM; cat <&8 &); `
	stubborn = enter + orphan + `trap 'echo ignored TERM' TERM; cat <&8 & echo armed; wait; trap '' TERM; cat`
	// strays starts a step in another process group, and a step in another session.
	strays = `exec 8<&0; step='echo left; exec cat <&8'; timeout 1h sh -c "$step" & setsid sh -c "$step" & `
)

func (p *process) entersAlone() (key string, token int64) {
	p.t.Helper()
	if state := p.prints(`entered (\w+) `); state != "alone" {
		p.t.Fatal("two commands overlap")
	}
	return p.prints(`with (\S+) `), must(strconv.ParseInt(p.prints(`at (\d+)\.`), 10, 64))
}

func TestCommandsNeverOverlap(t *testing.T) {
	t.Parallel()
	takeOver := func(f fixture, command, first, second string, fault func()) (old *process) {
		old = f.run(command+" --ttl 6 --endpoints "+first, stubborn)
		old.prints("armed")
		next := f.run(command+" --ttl 60 --endpoints "+second, enter)
		next.prints("waiting behind")
		fault()
		_, before := old.entersAlone()
		if _, after := next.entersAlone(); after <= before {
			f.t.Errorf("token %d follows token %d", after, before)
		}
		old.prints("ignored TERM")
		return old
	}
	t.Run("silent member", func(t *testing.T) {
		f := start(t, 1)
		address, cut := f.proxy(0)
		takeOver(f, "lock l", address, f.Addr(0), cut)
	})
	t.Run("partitioned leader", func(t *testing.T) {
		f := start(t, 3)
		leader := f.Leader()
		old := takeOver(f, "elect e v", f.Addr(leader), f.Addr((leader+1)%3), func() { f.Partition(leader) })
		f.Heal()
		old.exits(exitLost)
	})
	t.Run("silent member during the wait for a leftover process", func(t *testing.T) {
		f := start(t, 1)
		address, cut := f.proxy(0)
		old := f.run("lock l --ttl 6 --kill-after 0 --endpoints "+address, enter+orphan)
		old.prints("waiting without a limit")
		cut()
		f.run("lock l --ttl 60", enter).entersAlone()
	})
	t.Run("silent member, and steps outside the group", func(t *testing.T) {
		f := start(t, 1)
		address, cut := f.proxy(0)
		old := f.run("lock l --ttl 6 --endpoints "+address, enter+strays+"wait")
		old.prints("(?s)left.*left")
		cut()
		f.run("lock l --ttl 60", enter).entersAlone()
	})
	for name, s := range map[string]syscall.Signal{"killed holder": syscall.SIGKILL, "terminated holder": syscall.SIGTERM} {
		t.Run(name, func(t *testing.T) {
			f := start(t, 1)
			old := f.run("lock l --ttl 6 --kill-after 0", enter+strays+"cat <&8 & echo armed; wait")
			old.prints("armed")
			old.prints("(?s)left.*left")
			old.signal(s)
			f.run("lock l --ttl 60", enter).entersAlone()
		})
	}
	for name, job := range map[string]string{"step": "%s; :", "orphan": "(setsid %s &); cat", "nested lock": `"$` + programVariable + `" lock inner -- sh -c "(%s &); cat"; :`} {
		t.Run("killed holder, and no environment: "+name, func(t *testing.T) {
			f := start(t, 1)
			must(0, os.WriteFile(filepath.Join(f.dir, "step"), []byte("echo left; exec cat <&8"), 0o600))
			old := f.run("lock l --ttl 6", enter+"exec 8<&0; "+fmt.Sprintf(job, "env -i timeout 1h sh step"))
			old.prints("left")
			old.signal(syscall.SIGKILL)
			f.run("lock l --ttl 60", enter).entersAlone()
		})
	}
	t.Run("leftover process", func(t *testing.T) {
		f := start(t, 1)
		first := f.run("lock l --kill-after 0.1", enter+orphan+"exit 7")
		first.entersAlone()
		f.run("lock l", enter).entersAlone()
		first.exits(7)
	})
}

func TestSignalsAndExitCodes(t *testing.T) {
	f := start(t, 1)
	first := f.run("lock l --ttl 1h", `trap 'echo got USR1' USR1; trap 'echo got TERM' TERM; `+enter+`for i in 1 2 3 4; do read code && exit $code; done`)
	first.entersAlone()
	first.signal(syscall.SIGUSR1)
	first.signal(syscall.SIGTERM)
	waiter := f.run("lock l --ttl 1h", enter)
	waiter.prints("waiting behind")
	waiter.signal(syscall.SIGTERM)
	waiter.exits(143)
	f.run("lock l --ttl 1h --no-wait", enter).exits(exitBusy)
	f.run("lock l -- ./missing", "").exits(127)
	first.send("42\n")
	first.prints("got USR1")
	first.prints("got TERM")
	first.exits(42)
	f.run("lock l --no-wait", "kill -KILL $$").exits(137)
	f.run("lock l --endpoints "+proc.UnusedAddress(t), enter).exits(cli.ExitUnavailable)
}

func TestRevokedLeaseAndDeletedKey(t *testing.T) {
	f := start(t, 1)
	c, ctx := f.Client(), t.Context()
	for _, remove := range []func(*mvccpb.KeyValue){
		func(kv *mvccpb.KeyValue) { must(c.Delete(ctx, string(kv.Key))) },
		func(kv *mvccpb.KeyValue) { must(c.Revoke(ctx, clientv3.LeaseID(kv.Lease))) },
	} {
		first := f.run("lock l --ttl 1h", stubborn)
		first.entersAlone()
		waiter := f.run("lock l --ttl 1h", enter)
		waiter.prints("waiting behind")
		for _, p := range []*process{waiter, first} {
			remove(must(c.Get(ctx, "l/", clientv3.WithLastCreate()...)).Kvs[0])
			p.exits(exitLost)
		}
	}
}

// Tokens expire after a second, and the fault lasts for longer than the TTL.
func TestLockSurvivesFaultsAndTokenExpiry(t *testing.T) {
	f := start(t, 3)
	c, ctx := f.Client(), t.Context()
	clock := must(c.Grant(ctx, 10)).ID
	must(c.UserAdd(ctx, "root", "secret"))
	must(c.UserGrantRole(ctx, "root", "root"))
	must(c.AuthEnable(ctx))
	address, cut := f.proxy(0)
	lock := "lock l --user root:secret --endpoints " + address + "," + strings.Join(f.Endpoints(), ",")
	first := f.run(lock, enter+"read line")
	first.entersAlone()
	waiter := f.run(lock, enter)
	waiter.prints("waiting behind")
	cut()
	for member := range 3 {
		f.Stop(member)
		f.Restart(member)
	}
	f.Kill(f.Leader())
	root := must(clientv3.New(clientv3.Config{Endpoints: f.Endpoints(f.Leader()), Username: "root", Password: "secret"}))
	defer root.Close()
	poll.Until(t, "the expiry of a lease with the same TTL", func() bool {
		resp, err := root.TimeToLive(ctx, clock)
		return err == nil && resp.TTL < 0
	})
	first.send("\n")
	first.exits(0)
	waiter.entersAlone()
	waiter.exits(0)
}

func TestLockIsSharedWithTheRecipeAndTheService(t *testing.T) {
	f := start(t, 1)
	c, ctx := f.Client(), t.Context()
	service := v3lockpb.NewLockClient(c.ActiveConnection())
	held := must(service.Lock(ctx, &v3lockpb.LockRequest{Name: []byte("l")}))
	p := f.run("lock l", enter+"read line")
	p.prints("waiting behind " + string(held.Key))
	must(service.Unlock(ctx, &v3lockpb.UnlockRequest{Key: held.Key}))
	key, token := p.entersAlone()
	if kvs := must(c.Get(ctx, key)).Kvs; len(kvs) != 1 || key != fmt.Sprintf("l/%x", kvs[0].Lease) {
		t.Errorf("ETCD_LOCK_KEY is %s: %v", key, kvs)
	}
	mutex := concurrency.NewMutex(must(concurrency.NewSession(c)), "l")
	if err := mutex.TryLock(ctx); !errors.Is(err, concurrency.ErrLocked) {
		t.Fatal(err)
	}
	p.send("\n")
	must(0, mutex.Lock(ctx))
	if held.Header.Revision >= token || token >= mutex.Header().Revision {
		t.Errorf("tokens %d, %d and %d don't increase", held.Header.Revision, token, mutex.Header().Revision)
	}
	f.run("lock l --no-wait", enter).exits(exitBusy)
}

// Each holder exits after the next contender has joined, so the last candidates never see a lock in the queue.
func TestLocksAndElectionsKeepOrderAndRisingTokens(t *testing.T) {
	const lock, elect, waiters = "lock n", "elect n v", 3
	f := start(t, 1)
	var queue []*process
	var key string
	var last int64
	next := func() {
		var token int64
		if key, token = queue[0].entersAlone(); token <= last {
			t.Errorf("%q: token %d follows token %d", queue[0].Args[1:3], token, last)
		}
		last = token
	}
	for i, command := range []string{lock, lock, elect, lock, elect, elect, elect, elect, elect, elect, elect, elect, elect, elect, elect, elect} {
		queue = append(queue, f.run(command, enter+"read line"))
		poll.Until(t, "the contender's key", func() bool {
			return must(f.Client().Get(t.Context(), "n/", clientv3.WithPrefix())).Count == int64(len(queue))
		})
		if i >= waiters {
			next()
			queue[0].send("\n")
			queue[0].exits(0)
			queue = queue[1:]
		}
	}
	next()
	if created := must(f.Client().Get(t.Context(), key)).Kvs[0].CreateRevision; last != created {
		t.Errorf("long after the last lock, the token is %d; want the create revision %d, as in the libraries", last, created)
	}
}

// The test stands for a leader that dies after it has rewritten only the first waiter's key.
func TestLeaderCompletesTheRewriting(t *testing.T) {
	f := start(t, 1)
	c, ctx := f.Client(), t.Context()
	var queue []*process
	for _, progress := range []string{"started", "waiting behind", "waiting behind"} {
		p := f.run("elect n v", enter+"echo started; read line")
		p.prints(progress)
		queue = append(queue, p)
	}
	must(rewrite(must(getQueue("n", 0)(ctx, c)).Kvs[1])(ctx, c))
	queue[0].send("\n")
	_, earlier := queue[1].entersAlone()
	queue[1].send("\n")
	if _, later := queue[2].entersAlone(); later <= earlier {
		t.Errorf("token %d follows token %d", later, earlier)
	}
}

func TestElectionBesideRegistrations(t *testing.T) {
	f := start(t, 1)
	lease := must(f.Client().Grant(t.Context(), 3600)).ID
	must(f.Client().Put(t.Context(), fmt.Sprintf("/svc/web/%x", lease), "10.0.0.1:80", clientv3.WithLease(lease)))
	f.run("elect /svc/web/leader me", "").prints("\nme\n")
	observer := f.run("elect /svc/web/leader --leader", "")
	observer.prints("\nme\n")
	observer.exits(0)
}

func TestElectionAboveAnotherIsRefused(t *testing.T) {
	f := start(t, 1)
	f.run("elect db/eu v", "").prints("\nv\n")
	for _, args := range []string{"db v", "db --leader", "db --listen"} {
		p := f.run("elect "+args, "")
		p.prints("the name db/eu is in use")
		p.exits(cli.ExitData)
	}
	f.run("elect db/us v", "true").exits(0)
	f.run("lock app", "").prints("app/")
	f.run("elect app/web v", "true").exits(0)
	f.run("lock jobs/a", "").prints("jobs/a/")
	f.run("elect jobs --leader", "").exits(cli.ExitData)
	must(f.Client().Put(t.Context(), "config/port", "80"))
	for _, args := range []string{"config --leader", "config v"} {
		p := f.run("elect "+args, "")
		p.prints("config/port, which has no lease")
		p.exits(cli.ExitData)
	}
}

func TestElectionIsSharedWithTheRecipe(t *testing.T) {
	f := start(t, 1)
	ctx := t.Context()
	f.run("elect e --leader", "").exits(cli.ExitNo)
	observer := f.run("elect e --listen", "")
	election := concurrency.NewElection(must(concurrency.NewSession(f.Client())), "e")
	must(0, election.Campaign(ctx, "library"))
	observer.prints("library")
	p := f.run("elect e shell -o json", "")
	p.prints("waiting behind " + election.Key())
	must(0, election.Resign(ctx))
	leader := must(election.Leader(ctx)).Kvs[0]
	p.prints(fmt.Sprintf(`"key":"%s","value":"shell","revision":%d}`, leader.Key, leader.CreateRevision))
	observer.prints(`^e/\w+\nlibrary\ne/\w+\nshell\n$`)
	p.signal(syscall.SIGINT)
	p.exits(0)
	if _, err := election.Leader(ctx); !errors.Is(err, concurrency.ErrElectionNoLeader) {
		t.Errorf("after the resignation: %v", err)
	}
}
