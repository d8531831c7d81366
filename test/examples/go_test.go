package examples

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// TestGoConfigKeepsEveryVersion: two writers write at the same time while the leader is killed. Every version is in the
// store once, and a reader printed each, in order.
func TestGoConfigKeepsEveryVersion(t *testing.T) {
	need(t, "go")
	t.Parallel()
	c := start(t)
	c.goProgram(t, "config", "set", "db", "start").succeed()
	reader := c.goProgram(t, "config", "watch", "db")
	reader.awaitOutput("db = start")

	const each = 12
	done := make(chan bool)
	for w := range 2 {
		go func() {
			defer func() { done <- true }()
			for i := range each {
				c.goProgram(t, "config", "set", "db", fmt.Sprintf("writer%d-%02d", w, i), "--note", "test").succeed()
			}
		}()
	}
	reader.awaitOutput("db = writer")
	c.killLeader(t)
	<-done
	<-done

	history := c.goProgram(t, "config", "history", "db").succeed()
	rows := strings.Split(strings.TrimSpace(history), "\n")[1:]
	if len(rows) != 1+2*each {
		t.Fatalf("%d versions, %d were written:\n%s", len(rows), 1+2*each, history)
	}
	var want []string
	for i, row := range rows {
		fields := strings.Fields(row)
		if fields[0] != strconv.Itoa(i+1) {
			t.Errorf("row %d: %s", i+1, row)
		}
		want = append(want, fields[1])
	}
	poll.Until(t, "the reader to print the last version", func() bool { return len(reader.matching("db = ")) >= len(want) })
	if got := reader.matching("db = "); !slices.Equal(got, want) {
		t.Errorf("the reader saw\n%q, the history is\n%q", got, want)
	}

	out := c.goProgram(t, "config", "rollback", "db", "1").succeed()
	if want := fmt.Sprintf("db is at version %d\n", len(rows)+1); out != want {
		t.Errorf("rollback printed %q, not %q", out, want)
	}
	if out := c.goProgram(t, "config", "get", "db").succeed(); out != "start\n" {
		t.Errorf("after the rollback: %q", out)
	}
	for _, bad := range [][]string{{"rollback", "db", "99"}, {"rollback", "db", "x"}, {"get", "none"}, {"history", "none"}} {
		p := c.goProgram(t, "config", bad...)
		if code := p.wait(); code != 1 || !strings.HasPrefix(p.out.String(), "config: ") {
			t.Errorf("%v: exit code %d, %s", bad, code, p.out)
		}
	}
}

// TestGoDiscoveryDropsDeadServers: a server that stops leaves the list at once, and one that is killed after its lease.
// A change of leader removes none.
func TestGoDiscoveryDropsDeadServers(t *testing.T) {
	need(t, "go")
	t.Parallel()
	c := start(t)
	var servers []*program
	var addresses []string
	for range 3 {
		p := c.goProgram(t, "discovery", "serve", "--ttl", "3")
		p.awaitOutput("registered services/greeter/")
		servers, addresses = append(servers, p), append(addresses, p.matching("serving on ")[0])
	}
	caller := c.goProgram(t, "discovery", "call", "--every", "20ms")
	for _, a := range addresses {
		caller.awaitOutput("answered by " + a)
	}

	c.killLeader(t)
	if got := c.goProgram(t, "discovery", "list").succeed(); len(strings.Fields(got)) != 3 {
		t.Errorf("after the leader's death these are left:\n%s", got)
	}

	servers[0].stop() // removes its own key
	if got := c.goProgram(t, "discovery", "list").succeed(); strings.Contains(got, addresses[0]) {
		t.Errorf("%s has stopped and is still listed:\n%s", addresses[0], got)
	}
	servers[1].kill() // its key stays until the lease ends
	poll.Until(t, "the dead server's lease to expire", func() bool { return len(c.get(t, "services/greeter/").Kvs) == 1 })

	// Calls go to the servers in turn, so a dead server that stayed in use would interrupt every series.
	before, series := len(caller.out.lines()), strings.Repeat("answered by "+addresses[2]+"\n", 21)
	poll.Until(t, "the last server to handle all calls", func() bool {
		return strings.Contains(strings.Join(caller.out.lines()[before:], "\n"), series)
	})
}

// TestGoLockTokensNeverFall: while the leader and holders of the lock are killed, the tokens of accepted writes never
// fall, and the write of a holder that slept too long is refused.
func TestGoLockTokensNeverFall(t *testing.T) {
	need(t, "go")
	t.Parallel()
	c := start(t)
	resource := c.goProgram(t, "lock", "resource", "--listen", "127.0.0.1:0")
	resource.awaitOutput("resource on http")
	url := resource.matching("resource on ")[0]
	work := func(name string, more ...string) *program {
		return c.goProgram(t, "lock", append([]string{"work", "--resource", url, "--name", name, "--ttl", "2", "--hold", "30ms"}, more...)...)
	}
	sleeper := work("sleeper", "--stall", "5s", "--rounds", "1")
	sleeper.awaitOutput("falls asleep")
	signal(t, sleeper, platform.SIGSTOP) // it must not wake up before a later holder has written
	a, b := work("a", "--rounds", "15"), work("b", "--rounds", "15")
	killed := work("killed", "--rounds", "0")
	a.awaitOutput("a/2 written")
	signal(t, sleeper, platform.SIGCONT)
	killed.kill()
	c.killLeader(t)
	a.succeed()
	b.succeed()
	sleeper.awaitOutput("refused by the resource")

	last, holder := 0, ""
	for _, line := range resource.matching("written: ") {
		who, token, _ := strings.Cut(line, " token ")
		n, err := strconv.Atoi(token)
		if err != nil || n < last || n == last && who != holder {
			t.Errorf("%q after token %d of %s", line, last, holder)
		}
		last, holder = n, who
	}
	for _, who := range []string{"a", "b"} {
		for i := 1; i <= 15; i++ {
			resource.awaitOutput(fmt.Sprintf("written: %s/%d ", who, i))
		}
	}
	sleeper.kill() // it would repeat its round until it succeeds
}

// TestGoElectionHasOneLeaderAtATime: of three candidates, one resigns, one is paused until another leads, and one is
// killed. Every number is counted once, by the candidate that led at that revision.
func TestGoElectionHasOneLeaderAtATime(t *testing.T) {
	need(t, "go")
	t.Parallel()
	c := start(t)
	candidates := map[string]*program{}
	run := func(name string, more ...string) {
		candidates[name] = c.goProgram(t, "election", append([]string{"run", "--name", name, "--ttl", "2", "--every", "20ms"}, more...)...)
	}
	watcher := c.goProgram(t, "election", "watch")
	run("sleeper", "--stall", "6s")
	candidates["sleeper"].awaitOutput("sleeper falls asleep")
	signal(t, candidates["sleeper"], platform.SIGSTOP) // it must not wake up before another leads
	for _, name := range []string{"a", "b", "c"} {
		run(name)
	}
	leader := func() string {
		kvs := c.get(t, "elections/counter/").Kvs
		slices.SortFunc(kvs, func(x, y *kv) int { return int(x.CreateRevision - y.CreateRevision) })
		if len(kvs) == 0 {
			return ""
		}
		return string(kvs[0].Value)
	}
	// The watcher prints only the leaders that it meets, so each one stays until it has been printed.
	announced := func() (name string) {
		t.Helper()
		poll.Until(t, "the watcher to print the leader", func() bool {
			name = leader()
			return name != "" && len(watcher.matching("leader: "+name+" ")) > 0
		})
		return name
	}
	counts := func(n int) {
		t.Helper()
		before := len(c.everyChange(t, "jobs/counter"))
		poll.Until(t, "the counter to advance", func() bool { return len(c.everyChange(t, "jobs/counter")) >= before+n })
	}
	counts(10)
	signal(t, candidates["sleeper"], platform.SIGCONT)
	candidates["sleeper"].awaitOutput("sleeper leads no more: another leads")
	candidates["sleeper"].kill()
	c.killLeader(t)
	counts(10)

	first := announced()
	began := time.Now()
	candidates[first].stop()
	poll.Until(t, "another leader", func() bool { l := leader(); return l != "" && l != first })
	t.Logf("handed over in %v", time.Since(began).Round(time.Millisecond))
	counts(10)

	second := announced()
	candidates[second].kill()
	poll.Until(t, "the third leader", func() bool { l := leader(); return l != "" && l != second })
	counts(10)
	announced()

	checkLed(t, c)
}

// checkLed checks that the candidate that led at that revision made each change of the counter.
func checkLed(t *testing.T, c *cluster) {
	t.Helper()
	now := c.get(t, "jobs/counter").Kvs[0]
	there := map[string]*kv{}
	changes := c.Watch(patient(t), "", clientv3.WithPrefix(), clientv3.WithRev(1))
	for n := 0; n < int(now.Version); {
		r, ok := <-changes
		if !ok || r.Err() != nil {
			t.Fatalf("after %d changes: %v", n, r.Err())
		}
		for _, e := range r.Events {
			key := string(e.Kv.Key)
			switch {
			case key == "jobs/counter":
				n++
				oldest := ""
				for k, kv := range there {
					if oldest == "" || kv.CreateRevision < there[oldest].CreateRevision {
						oldest = k
					}
				}
				if oldest == "" || string(e.Kv.Value) != fmt.Sprintf("%d by %s", n, there[oldest].Value) {
					t.Fatalf("change %d of the counter is %q; candidates: %v", n, e.Kv.Value, there)
				}
			case e.Type == clientv3.EventTypeDelete:
				delete(there, key)
			default:
				there[key] = e.Kv
			}
		}
	}
}

// TestGoReloadWithoutRestart: the server loads every change, refuses an invalid one, and never restarts.
func TestGoReloadWithoutRestart(t *testing.T) {
	need(t, "go")
	t.Parallel()
	c := start(t)
	server := c.goProgram(t, "reload", "--listen", "127.0.0.1:0")
	server.awaitOutput("serving on http")
	url := server.matching("serving on ")[0]
	is := func() (s reloadStatus) { fetchJSON(t, url+"/config", &s); return s }

	const changes = 20
	for i := 1; i <= changes; i++ {
		value := fmt.Sprintf(`{"greeting": "number %d", "maxPerSecond": 50}`, i)
		if i == 7 {
			value = `{"greeting": "", "maxPerSecond": 50}`
		}
		c.goProgram(t, "config", "set", "web", value).succeed()
		if i == 1 { // the server sees only the newest of the changes before its first read
			poll.Until(t, "the first change", func() bool { return is().Seen > 0 })
		}
		if i == 10 {
			c.killLeader(t)
		}
	}
	poll.Until(t, "all changes", func() bool { return is().Seen >= changes })
	if s := is(); s.Seen != changes || s.Refused != 1 || s.Problem != "" || s.Settings.Greeting != "number 20" {
		t.Errorf("%+v", s)
	}
	if got := fetch(t, url); got != "number 20\n" {
		t.Errorf("greeted with %q", got)
	}
	c.goProgram(t, "config", "set", "web", `{"greting": "typo"}`).succeed()
	poll.Until(t, "the refusal of a misspelled name", func() bool { return strings.Contains(is().Problem, "greting") })
	c.goProgram(t, "config", "rollback", "web", "3").succeed()
	poll.Until(t, "the rollback to take effect", func() bool { s := is(); return s.Settings.Greeting == "number 3" && s.Problem == "" })
}

// TestGoSchedulerRunsEachTaskOnce: of three workers one is killed, and the leader, too. Every task has a result, and no
// two runs of a task overlap.
func TestGoSchedulerRunsEachTaskOnce(t *testing.T) {
	need(t, "go")
	t.Parallel()
	c := start(t)
	record := filepath.Join(t.TempDir(), "runs")
	script := fmt.Sprintf(`echo $TASK_ID $TASK_FENCE begin $(date +%%s%%N) >> %[1]s; sleep 0.4; echo $TASK_ID $TASK_FENCE end $(date +%%s%%N) >> %[1]s`, record)
	workers := map[string]*program{}
	// The runs of a worker that loses its lease while it lives may overlap with others, so only b has a short lease.
	for name, ttl := range map[string]string{"a": "10", "b": "2", "c": "10"} {
		workers[name] = c.goProgram(t, "scheduler", "worker", "--name", name, "--ttl", ttl, "--at-once", "2")
	}
	const once = 16
	for i := range once {
		c.goProgram(t, "scheduler", "add", fmt.Sprintf("task%02d", i), "--in", fmt.Sprintf("%dms", 150*i), "--", "sh", "-c", script).succeed()
	}
	c.goProgram(t, "scheduler", "add", "beat", "--every", "500ms", "--", "sh", "-c", script).succeed()
	if p := c.goProgram(t, "scheduler", "add", "beat", "--", "true"); p.wait() != 1 {
		t.Errorf("a task was added twice: %s", p.out)
	}

	poll.Until(t, "worker b to run a task", func() bool { return len(c.held(t, "b")) > 0 })
	killed := time.Now()
	workers["b"].killAlone()
	c.killLeader(t)
	results := func(prefix string) int { return len(c.get(t, "results/"+prefix).Kvs) }
	poll.Until(t, "the results of all tasks", func() bool { return results("task") == once })
	beats := results("beat/")
	poll.Until(t, "more runs of the periodic task", func() bool { return results("beat/") >= beats+3 })
	c.goProgram(t, "scheduler", "remove", "beat").succeed()
	checkOddTasks(t, c)
	if left := c.get(t, "tasks/"); len(left.Kvs) != 0 {
		t.Errorf("%d tasks are left", len(left.Kvs))
	}
	if out := c.goProgram(t, "scheduler", "results", "task00").succeed(); !strings.Contains(out, "run 1 by ") {
		t.Errorf("results: %q", out)
	}
	workers["a"].stop()
	workers["c"].stop()
	checkRuns(t, record, killed)
}

// checkOddTasks checks that an id can't be used again before its task is removed, that a task with more output than the
// store accepts has a result, and that a task that is removed while it runs doesn't block the next one with its id.
func checkOddTasks(t *testing.T, c *cluster) {
	t.Helper()
	add := func(id, script string) *program {
		return c.goProgram(t, "scheduler", "add", id, "--", "sh", "-c", script)
	}
	if p := add("task01", "true"); p.wait() != 1 {
		t.Errorf("a task whose results are there was added again: %s", p.out)
	}
	add("long", "head -c 3000000 /dev/zero | tr '\\0' x; echo the end").succeed()
	poll.Until(t, "a result with a long output", func() bool { return len(c.get(t, "results/long/").Kvs) == 1 })
	if out := c.goProgram(t, "scheduler", "results", "long").succeed(); len(out) > 100_000 || !strings.Contains(out, "the end") {
		t.Errorf("a long output was kept as %d bytes", len(out))
	}
	gate := filepath.Join(t.TempDir(), "gate")
	add("twice", fmt.Sprintf("until [ -e %q ]; do sleep 0.05; done", gate)).succeed()
	poll.Until(t, "the task to run", func() bool { return len(c.get(t, "claims/twice").Kvs) == 1 })
	c.goProgram(t, "scheduler", "remove", "twice").succeed()
	add("twice", "echo again").succeed()
	if err := os.WriteFile(gate, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the second task to run", func() bool { return len(c.get(t, "results/twice/").Kvs) == 1 })
	if out := c.goProgram(t, "scheduler", "results", "twice").succeed(); !strings.Contains(out, "again") {
		t.Errorf("the second one: %q", out)
	}
}

// held returns the tasks that a worker has claimed.
func (c *cluster) held(t *testing.T, worker string) (ids []string) {
	for _, kv := range c.get(t, "claims/").Kvs {
		if string(kv.Value) == worker {
			ids = append(ids, string(kv.Key))
		}
	}
	return ids
}

// checkRuns looks for two runs of one task that overlap. A run without an end belonged to the killed worker, and ended
// with it at the latest.
func checkRuns(t *testing.T, record string, killed time.Time) {
	data, err := os.ReadFile(record)
	if err != nil {
		t.Fatal(err)
	}
	type run struct{ begin, end int64 }
	runs := map[string][]*run{}
	open := map[string]*run{}
	for line := range strings.Lines(string(data)) {
		f := strings.Fields(line)
		at, err := strconv.ParseInt(f[3], 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		key := f[0] + " " + f[1]
		if f[2] == "begin" {
			open[key] = &run{begin: at, end: killed.UnixNano()}
			runs[f[0]] = append(runs[f[0]], open[key])
			continue
		}
		open[key].end = at
	}
	for id, all := range runs {
		slices.SortFunc(all, func(a, b *run) int { return int(a.begin - b.begin) })
		for i := 1; i < len(all); i++ {
			if all[i].begin < all[i-1].end {
				t.Errorf("%s: run %d began %v before the one before it had ended", id, i+1, time.Duration(all[i-1].end-all[i].begin))
			}
		}
	}
	if len(runs) < 17 {
		t.Errorf("%d tasks have run", len(runs))
	}
}

// TestGoTransferKeepsTheSum: the sum of all accounts stays the same, and each transfer that was reported as done has
// one receipt.
func TestGoTransferKeepsTheSum(t *testing.T) {
	need(t, "go")
	t.Parallel()
	c := start(t)
	c.goProgram(t, "transfer", "open", "--accounts", "6", "--each", "100").succeed()
	p := c.goProgram(t, "transfer", "run", "--accounts", "6", "--transfers", "1500", "--clients", "12")
	poll.Until(t, "transfers", func() bool { return c.get(t, "transfers/").Count > 50 })
	c.killLeader(t)
	var done, poor, again int
	if _, err := fmt.Sscanf(p.succeed(), "done %d, refused for lack of money %d, repeated attempts %d", &done, &poor, &again); err != nil {
		t.Fatalf("%v: %s", err, p.out)
	}
	if done+poor != 1500 || again == 0 {
		t.Errorf("no contention, or not all were tried: %s", p.out)
	}
	want := fmt.Sprintf("accounts 6, sum 600, lowest %s, transfers %d\n", "%d", done)
	out := c.goProgram(t, "transfer", "check").succeed()
	var lowest int
	if _, err := fmt.Sscanf(out, want, &lowest); err != nil || lowest < 0 {
		t.Errorf("%q, not %q (%v)", out, want, err)
	}
}

// TestGoExamplesOwnTests runs the Go examples' own tests, which need no cluster.
func TestGoExamplesOwnTests(t *testing.T) {
	need(t, "go")
	t.Parallel()
	test := exec.Command("go", "test", "./...")
	test.Dir = filepath.Join(root, "examples", "go")
	if out, err := test.CombinedOutput(); err != nil {
		t.Errorf("go test: %v\n%s", err, out)
	}
}
