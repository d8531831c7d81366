package examples

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// basics starts one command of the program that docs/clients.md shows.
type basics func(t *testing.T, args ...string) *program

func (c *cluster) basics(language string) basics {
	return func(t *testing.T, args ...string) *program {
		t.Helper()
		switch language {
		case "go":
			return c.goProgram(t, "basics", args...)
		case "java":
			return c.javaProgram(t, "Basics", args...)
		}
		return scripts[language](t, c, "basics", args...)
	}
}

// TestBasics runs each section of docs/clients.md in each language, and checks the store with a client of its own.
func TestBasics(t *testing.T) {
	for _, language := range []string{"go", "java", "python", "curl"} {
		t.Run(language, func(t *testing.T) {
			need(t, language)
			t.Parallel()
			c := start(t)
			run := c.basics(language)
			t.Run("put and get", func(t *testing.T) { checkPutAndGet(t, c, run) })
			t.Run("create", func(t *testing.T) { checkCreate(t, c, run) })
			t.Run("increment", func(t *testing.T) { checkIncrement(t, c, run) })
			t.Run("register", func(t *testing.T) { checkRegister(t, c, run) })
			t.Run("list", func(t *testing.T) { checkList(t, c, run) })
			t.Run("watch", func(t *testing.T) { checkWatch(t, c, run) })
		})
	}
}

// expect waits until the program has succeeded, and compares its output.
func (p *program) expect(want string) {
	p.t.Helper()
	if got := p.succeed(); got != want {
		p.t.Errorf("%s printed %q, not %q", strings.Join(p.cmd.Args, " "), got, want)
	}
}

// expectFailure waits until the program has ended, which it must do with a nonzero exit code and the reason in its output.
func (p *program) expectFailure(reason string) {
	p.t.Helper()
	code := p.wait()
	if code == 0 || !strings.Contains(p.out.String(), reason) {
		p.t.Errorf("the program exited with %d; want a failure with %q", code, reason)
	}
}

// only returns a key that must exist.
func (c *cluster) only(t *testing.T, key string) *kv {
	t.Helper()
	kvs := c.get(t, key).Kvs
	if len(kvs) != 1 {
		t.Fatalf("%d keys begin with %s, want 1", len(kvs), key)
	}
	return kvs[0]
}

func checkPutAndGet(t *testing.T, c *cluster, run basics) {
	const value = `say "hello" twice`
	run(t, "get", "greeting").expect("absent\n")
	put := run(t, "put", "greeting", value)
	put.succeed()
	revision := c.only(t, "greeting").ModRevision
	put.expect(fmt.Sprintf("revision %d\n", revision))
	c.put(t, "other", "raises the store's revision")
	run(t, "get", "greeting").expect(fmt.Sprintf("%s at revision %d\n", value, revision))
}

func checkCreate(t *testing.T, c *cluster, run basics) {
	run(t, "create", "owner", "first").expect("created: true\n")
	run(t, "create", "owner", "second").expect("created: false\n")
	if got := c.everyChange(t, "owner"); !slices.Equal(got, []string{"first"}) {
		t.Errorf("the key had the values %q", got)
	}
}

// checkIncrement runs two programs against one counter. A lost update would write the same value twice.
func checkIncrement(t *testing.T, c *cluster, run basics) {
	const times = 10
	a, b := run(t, "increment", "counter", strconv.Itoa(times)), run(t, "increment", "counter", strconv.Itoa(times))
	a.expect("")
	b.expect("")
	var want []string
	for count := range 2 * times {
		want = append(want, strconv.Itoa(count+1))
	}
	if got := c.everyChange(t, "counter"); !slices.Equal(got, want) {
		t.Errorf("the counter had the values %q", got)
	}
}

func checkRegister(t *testing.T, c *cluster, run basics) {
	p := run(t, "register", "worker", "alive")
	poll.Until(t, "the key", func() bool { return len(c.get(t, "worker").Kvs) == 1 })
	lease := clientv3.LeaseID(c.only(t, "worker").Lease)
	lowest := int64(10)
	poll.Until(t, "a renewal to raise the remaining TTL", func() bool {
		r, err := c.TimeToLive(patient(t), lease)
		if err != nil || r.TTL < 0 {
			t.Fatalf("the lease: %v, %v", r, err)
		}
		lowest = min(lowest, r.TTL)
		return r.TTL > lowest+1
	})
	if _, err := c.Revoke(patient(t), lease); err != nil {
		t.Fatal(err)
	}
	p.expectFailure("the lease is lost")
}

// checkList reads three pages while transactions change the first and the last key together. Only pages of one revision
// show the same value in both.
func checkList(t *testing.T, c *cluster, run basics) {
	const keys = 250
	key := func(i int) string { return fmt.Sprintf("pages/%03d", i) }
	commit := func(ops ...clientv3.Op) {
		if _, err := c.Txn(patient(t)).Then(ops...).Commit(); err != nil {
			t.Fatal(err)
		}
	}
	ops := []clientv3.Op{clientv3.OpPut("pages", "before the prefix"), clientv3.OpPut("pages0", "after the prefix")}
	for i := range keys {
		ops = append(ops, clientv3.OpPut(key(i), "0"))
	}
	for part := range slices.Chunk(ops, 100) {
		commit(part...)
	}
	p := run(t, "list", "pages/")
	for round := 1; !p.ended() && round < 100_000; round++ {
		commit(clientv3.OpPut(key(0), strconv.Itoa(round)), clientv3.OpPut(key(keys-1), strconv.Itoa(round)))
	}
	first, _, _ := strings.Cut(strings.TrimPrefix(p.succeed(), key(0)+" "), "\n")
	want := key(0) + " " + first + "\n"
	for i := 1; i < keys-1; i++ {
		want += key(i) + " 0\n"
	}
	p.expect(want + key(keys-1) + " " + first + "\n")
}

// putOnce is like put, but causes only one event even if an attempt takes effect after its timeout.
func (c *cluster) putOnce(t *testing.T, key, value string) {
	t.Helper()
	c.retry(t, func(ctx context.Context) error {
		_, err := c.Txn(ctx).If(clientv3.Compare(clientv3.Value(key), "=", value)).Else(clientv3.OpPut(key, value)).Commit()
		return err
	})
}

// checkWatch breaks the watch's connection twice. The program must resume the first time, and read the keys again the
// second time, because its missed changes are compacted.
func checkWatch(t *testing.T, c *cluster, run basics) {
	c.putOnce(t, "app/a", "1")
	p := run(t, "watch", "app/")
	p.awaitOutput("PUT app/a 1\n")
	c.putOnce(t, "app/b", "2")
	p.awaitOutput("PUT app/b 2\n")
	c.whileSuspended(t, p, func() { c.putOnce(t, "app/c", "3"); c.remove(t, "app/a") })
	p.awaitOutput("DELETE app/a")
	c.whileSuspended(t, p, func() { c.remove(t, "app/b"); c.putOnce(t, "app/c", "4"); c.compactAll(t) })
	p.awaitOutput("PUT app/c 4\n")
	c.putOnce(t, "app/d", "5")
	p.awaitOutput("PUT app/d 5\n")

	var got []string
	for _, line := range p.out.lines() {
		if kind, _, _ := strings.Cut(line, " "); kind == "RESET" || kind == "PUT" || kind == "DELETE" {
			got = append(got, strings.TrimSpace(line))
		}
	}
	want := []string{"RESET", "PUT app/a 1", "PUT app/b 2", "PUT app/c 3", "DELETE app/a", "RESET", "PUT app/c 4", "PUT app/d 5"}
	if !slices.Equal(got, want) {
		t.Errorf("the watch printed %q, not %q", got, want)
	}
}
