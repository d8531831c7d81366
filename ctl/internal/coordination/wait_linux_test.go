package coordination

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/test/poll"
)

func TestConflictExitCode(t *testing.T) {
	f := start(t, 1)
	const cron = "lock l --no-wait -E 0 --hold-for 1h"
	f.run(cron, "exit 75").exits(75) // the command's own code
	loser := f.run(cron, "echo ran")
	loser.exits(0)
	f.run("lock l --wait 0 --conflict-exit-code 9", "true").exits(9)
	f.run("lock l -E 0", "true").exits(cli.ExitUsage)
	f.run("lock l --no-wait -E 256", "true").exits(cli.ExitUsage)

	must(f.Client().Put(t.Context(), "blocked/setting", "v"))
	blocked := f.run("lock blocked --no-wait -E 0", "true")
	blocked.prints("never expires")
	blocked.exits(exitBusy)
	if out := loser.output.String(); out != "" {
		t.Errorf("the loser printed %q", out)
	}
}

func TestWaitIsLimited(t *testing.T) {
	f := start(t, 1)
	first := f.run("lock l --wait 0", enter+"read line")
	first.entersAlone()
	began := time.Now()
	impatient := f.run("lock l --wait 0.5", enter)
	impatient.exits(exitBusy)
	if waited := time.Since(began); waited < 500*time.Millisecond {
		t.Errorf("lock gave up after %v, want 500ms or more", waited)
	}
	impatient.prints("l is taken: gave up after --wait 500ms")
	f.run("elect l v --wait 0", enter).exits(exitBusy)
	if n := must(f.Client().Get(t.Context(), "l/", clientv3.WithPrefix())).Count; n != 1 {
		t.Errorf("the queue has %d keys, want only the holder's", n)
	}
	mistaken := f.run("lock l --timeout 50s", enter)
	mistaken.prints("pass --wait 50s")
	patient := f.run("lock l --timeout 50s --wait 1h", enter)
	patient.prints("waiting behind")
	first.send("\n")
	mistaken.exits(0)
	patient.entersAlone()
	if output := patient.output.String(); strings.Contains(output, "--timeout") {
		t.Errorf("got %q, want no advice about --timeout with --wait", output)
	}
}

func TestWaitExcludesThePasswordPrompt(t *testing.T) {
	const wait = 500 * time.Millisecond
	f := start(t, 1)
	f.run("lock l", enter+"read line").entersAlone()
	p := f.atTerminal("sh", fmt.Sprintf("holdfast lock l --user u --wait %v -- true", wait))
	p.prints("Password for u")
	prompted := time.Now()
	poll.Until(t, "a prompt that has outlasted --wait", func() bool { return time.Since(prompted) > wait })
	typed := time.Now()
	p.send("secret\n")
	p.exits(exitBusy)
	if waited := time.Since(typed); waited < wait {
		t.Errorf("lock gave up %v after the password, want %v or more", waited, wait)
	}
}

// A cluster that moves to TLS has endpoints with both schemes.
func TestEachEndpointKeepsItsScheme(t *testing.T) {
	f := start(t, 1)
	f.run("lock l --endpoints https://127.0.0.1:0,http://"+f.Addr(0), "true").exits(0)
}

// A slow first request starts a check of the endpoints. With the wrong scheme, the check would cancel that request.
func TestSlowRequestIsCheckedWithEachEndpointsScheme(t *testing.T) {
	f := start(t, 3)
	f.Kill(1, 2)
	p := f.run("lock l --timeout 2s --endpoints https://127.0.0.1:0,http://"+f.Addr(0), "true")
	p.exits(cli.ExitUnavailable)
	if output := p.prints(`(?s).*within 2s.*\n`); strings.Contains(output, "without TLS") {
		t.Errorf("got %q, want no advice about the scheme", output)
	}
}

func TestContradictoryFlags(t *testing.T) {
	for args, text := range map[string]string{
		"lock l --wait 1 --no-wait -- true": "contradicts",
		"elect e v --wait 1 --no-wait":      "contradicts",
		"lock l --wait -1s -- true":         "not a duration",
		"lock l --hold-for 1m -- true":      "requires --no-wait",
		"lock l --hold-for 1m --no-wait":    "requires a command",
		"lock l --list -- true":             "pass only NAME",
		"elect e --leader --show-vacancy":   "requires --listen",
	} {
		holdfast.Expect(t, strings.Replace(args, " --", " --endpoints 127.0.0.1:0 --", 1), cli.ExitUsage, text)
	}
}

func TestWaitersAndTheListNameTheHolder(t *testing.T) {
	f := start(t, 1)
	c, ctx, host := f.Client(), t.Context(), regexp.QuoteMeta(must(os.Hostname()))
	describe := func(p *process) string { return fmt.Sprintf(`process %d on %s, started \S+Z`, p.Process.Pid, host) }
	f.run("lock l --list", "").prints("^l is free\n$")
	first := f.run("lock l", enter+"read secret")
	key, _ := first.entersAlone()
	if value := string(must(c.Get(ctx, key)).Kvs[0].Value); strings.Contains(value, "secret") {
		t.Errorf("the key's value is %q, want no command line", value)
	}
	second := f.run("lock l", "")
	second.prints("waiting behind " + key + "; the holder is " + describe(first))
	f.run("lock l --no-wait", "").prints(`not waiting behind l/\w+; the holder is ` + describe(first))
	poll.Until(t, "a queue of two", func() bool { return must(c.Get(ctx, "l/", clientv3.WithPrefix())).Count == 2 })
	must(c.Put(ctx, "l/forged", `holdfast-lock {"host":"\u001b[2J\n","pid":1}`, clientv3.WithLease(must(c.Grant(ctx, 3600)).ID)))
	f.run("lock l --list", "").prints(`^holder  ` + key + `  ` + describe(first) + `\nwaiter  l/\w+  ` + describe(second) +
		`\nwaiter  l/forged  process 1 on "\\x1b\[2J\\n", started \S+\n$`)
	f.run("lock l --list -o json", "").prints(fmt.Sprintf(`^{"position":0,"key":"%s",.*"host":"%s","pid":%d,`, key, host, first.Process.Pid))
	first.send("\n")
	second.prints(`(?m)^l/\w+\n\z`)
}

func TestHoldForOutlastsAKilledHolder(t *testing.T) {
	f := start(t, 1)
	c, ctx := f.Client(), t.Context()
	p := f.run("lock l --no-wait --hold-for 1h", enter+"read line")
	key, _ := p.entersAlone()
	waiter := f.run("lock l", enter)
	waiter.prints("waiting behind")
	f.run("lock l --list", "").prints(`^holder .*held until.*\nwaiter .*\n$`)
	p.signal(syscall.SIGKILL)
	must(c.Revoke(ctx, clientv3.LeaseID(must(c.Get(ctx, key)).Kvs[0].Lease))) // stands for the expiry
	again := f.run("lock l --no-wait --hold-for 1h", enter)
	hold := again.prints(`behind (l/\w+); .*held until`)
	again.exits(exitBusy)
	if leases := must(c.Leases(ctx)).Leases; len(leases) != 2 {
		t.Errorf("the leases are %v, want only those of the hold and the waiter", leases)
	}
	must(c.Delete(ctx, hold))
	waiter.entersAlone()
}

func TestHoldForNeedsAStartedCommand(t *testing.T) {
	f := start(t, 1)
	must(0, os.WriteFile(filepath.Join(f.dir, "broken"), []byte{0}, 0o700))
	f.run("lock l --no-wait --hold-for 1h -- ./broken", "").exits(cli.ExitNotExecutable)
	f.run("lock l --no-wait --hold-for 1h", "exit 7").exits(7)
	f.run("lock l --no-wait", "true").exits(exitBusy)
}

func TestHoldForEnds(t *testing.T) {
	f := start(t, 1)
	began := time.Now()
	f.run("lock l --no-wait --hold-for 2500ms", "true").exits(0)
	f.run("lock l", enter).entersAlone()
	if held := time.Since(began); held < 2500*time.Millisecond {
		t.Errorf("the lock was free after %v, want 2.5s or more", held)
	}
	f.run("lock outlasted --no-wait --hold-for 1ns", "true").exits(0)
	f.run("lock outlasted --no-wait", "true").exits(0)
}

func TestListenReportsAVacancyOnRequest(t *testing.T) {
	f := start(t, 1)
	plain, text, json := f.run("elect e --listen", ""), f.run("elect e --listen --show-vacancy", ""), f.run("elect e --listen --show-vacancy -o json", "")
	text.prints(`^\n\n$`)
	json.prints(`^{"vacant":true}\n$`)
	candidate := f.run("elect e a", "")
	for _, p := range []*process{plain, text, json} {
		p.prints(`e/\w+`)
	}
	candidate.signal(syscall.SIGTERM)
	text.prints(`^\n\ne/\w+\na\n\n\n$`)
	json.prints(`^{"vacant":true}\n{"key":.*}\n{"vacant":true}\n$`)
	must(0, concurrency.NewElection(must(concurrency.NewSession(f.Client())), "e").Campaign(t.Context(), ""))
	text.prints(`^\n\ne/\w+\na\n\n\ne/\w+\n""\n$`)
	plain.prints(`^e/\w+\na\ne/\w+\n""\n$`)
}
