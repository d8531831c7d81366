package examples

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

func javaFolder() string { return filepath.Join(root, "examples", "java") }

// classpath compiles the Java examples, once, and returns the class path to run them with.
var classpath = sync.OnceValues(func() (string, error) {
	dir := javaFolder()
	file := filepath.Join(built, "classpath")
	mvn := exec.Command("mvn", "-q", "-B", "compile", "dependency:build-classpath", "-Dmdep.outputFile="+file)
	mvn.Dir = dir
	if out, err := mvn.CombinedOutput(); err != nil {
		return "", fmt.Errorf("mvn: %w\n%s", err, out)
	}
	libraries, err := os.ReadFile(file)
	return filepath.Join(dir, "target", "classes") + ":" + strings.TrimSpace(string(libraries)), err
})

// javaProgram starts an example; its arguments follow the endpoints.
func (c *cluster) javaProgram(t *testing.T, class string, args ...string) *program {
	t.Helper()
	path, err := classpath()
	if err != nil {
		t.Fatal(err)
	}
	endpoints := strings.Join(c.Cluster.Endpoints(), ",")
	return c.launch(t, exec.Command("java", append([]string{"-XX:TieredStopAtLevel=1", "-cp", path, "dev.holdfast.examples." + class, endpoints}, args...)...))
}

// TestJavaPrintsWhatTheReadmeShows: Maven runs two of the programs, and they print what the README shows.
func TestJavaPrintsWhatTheReadmeShows(t *testing.T) {
	need(t, "java")
	c := start(t)
	if _, err := classpath(); err != nil {
		t.Fatal(err)
	}
	for class, want := range map[string]string{
		"EtcdConfigManagement":    "Value: localhost:3306\n",
		"EtcdServiceRegistration": "Service registered successfully\n",
	} {
		mvn := exec.Command("mvn", "-q", "-B", "compile", "exec:java", "-Dexec.mainClass=dev.holdfast.examples."+class,
			"-Dexec.args="+c.Cluster.Endpoints()[0])
		mvn.Dir = javaFolder()
		if out := strings.ReplaceAll(launch(t, mvn).succeed(), "\x1b[0m", ""); out != want { // Maven resets the colour
			t.Errorf("%s printed %q, not %q", class, out, want)
		}
	}
	poll.Until(t, "the registration to expire", func() bool { return len(c.get(t, "services/service1").Kvs) == 0 })
}

// TestJavaNeverSendsCanceledPut: a put that the program has given up stays unsent when the member responds at last.
func TestJavaNeverSendsCanceledPut(t *testing.T) {
	need(t, "java")
	t.Parallel()
	path, err := classpath()
	check(t, err)
	classes := t.TempDir()
	launch(t, exec.Command("javac", "-cp", path, "-d", classes, filepath.Join("testdata", "CanceledPut.java"))).succeed()
	secure, dir := startSecure(t)
	for _, c := range []*cluster{start(t), secure.with("TLS_DIR=" + filepath.Join(dir, "app"))} {
		member := c.Members[0]
		check(t, member.Pause()) // the kernel accepts the connection, so the client stays in its handshake
		program := c.launch(t, exec.Command("java", "-XX:TieredStopAtLevel=1", "-cp", path+":"+classes, "dev.holdfast.examples.CanceledPut", member.ClientURL))
		program.awaitOutput("gave up")
		check(t, member.Resume())
		program.succeed()
		if kvs := c.get(t, "/app/").Kvs; len(kvs) != 1 || string(kvs[0].Key) != "/app/later" {
			t.Errorf("through %s, the cluster has %v", member.ClientURL, kvs)
		}
	}
}

// TestJavaServicesDropDeadInstances: a watcher prints instances that start, stop and are killed, and none goes because
// the leader was killed.
func TestJavaServicesDropDeadInstances(t *testing.T) {
	need(t, "java")
	t.Parallel()
	c := start(t)
	watcher := c.javaProgram(t, "ServiceWatcher")
	watcher.awaitOutput("Services: {")
	stays := c.javaProgram(t, "ServiceInstance", "web", "10.0.0.1:80")
	stops := c.javaProgram(t, "ServiceInstance", "web", "10.0.0.2:80")
	dies := c.javaProgram(t, "ServiceInstance", "web", "10.0.0.3:80")
	for _, a := range []string{"10.0.0.1:80", "10.0.0.2:80", "10.0.0.3:80"} {
		watcher.awaitOutput("There: services/web/" + a)
	}
	c.killLeader(t)
	if text := watcher.out.String(); strings.Contains(text, "Gone:") {
		t.Errorf("the leader's death took an instance away:\n%s", text)
	}
	stops.terminate()
	if c.get(t, "services/web/10.0.0.2:80").Count > 0 {
		t.Error("an instance exited and left its key until the lease expires")
	}
	watcher.awaitOutput("Gone: services/web/10.0.0.2:80")
	dies.kill()
	watcher.awaitOutput("Gone: services/web/10.0.0.3:80")
	if kvs := c.get(t, "services/web/").Kvs; len(kvs) != 1 || string(kvs[0].Value) != "10.0.0.1:80" {
		t.Errorf("left: %v", kvs)
	}
	if !strings.Contains(stops.out.String(), "Signed off") {
		t.Errorf("it did not sign off:\n%s", stops.out)
	}
	stays.terminate()
}

// TestJavaLockCountsEachNumberOnce: three processes take turns with the lock while the leader is killed, and count each
// number once.
func TestJavaLockCountsEachNumberOnce(t *testing.T) {
	need(t, "java")
	t.Parallel()
	c := start(t)
	const turns = 8
	var workers []*program
	for _, name := range []string{"a", "b", "c"} {
		workers = append(workers, c.javaProgram(t, "LockedCounter", name, strconv.Itoa(turns)))
	}
	workers[0].awaitOutput("a counted")
	c.killLeader(t)
	for _, w := range workers {
		w.succeed()
	}
	values := c.everyChange(t, "jobs/java-counter")
	for i, v := range values {
		if v != strconv.Itoa(i+1) {
			t.Fatalf("change %d of the counter is %s", i+1, v)
		}
	}
	if len(values) != 3*turns {
		t.Errorf("counted to %d, not %d", len(values), 3*turns)
	}
}

// TestJavaElectionHasOneLeaderAtATime: the leader counts; another one follows when it stops, and when it is killed.
// Every number is counted once, by one leader at a time.
func TestJavaElectionHasOneLeaderAtATime(t *testing.T) {
	need(t, "java")
	t.Parallel()
	c := start(t)
	candidates := map[string]*program{}
	for _, name := range []string{"a", "b", "c"} {
		candidates[name] = c.javaProgram(t, "LeaderElection", name)
	}
	leads := func(not ...string) (leader string) {
		t.Helper()
		poll.Until(t, "a candidate to lead", func() bool {
			for name, p := range candidates {
				if n := strings.Count(p.out.String(), " leads since"); n > strings.Count(p.out.String(), " leads no more") && !slices.Contains(not, name) {
					leader = name
				}
			}
			return leader != ""
		})
		return leader
	}
	first := leads()
	c.killLeader(t)
	candidates[first].terminate()
	second := leads(first)
	candidates[second].kill()
	third := leads(first, second)
	for _, who := range []string{first, second} {
		if !strings.Contains(candidates[who].out.String(), who+" leads since") {
			t.Errorf("%s has not led:\n%s", who, candidates[who].out)
		}
	}
	if third == first || third == second {
		t.Errorf("%s leads again", third)
	}
	before := len(c.everyChange(t, "jobs/java-elected"))
	poll.Until(t, "the third process to count", func() bool { return len(c.everyChange(t, "jobs/java-elected")) > before+5 })
	for i, value := range c.everyChange(t, "jobs/java-elected") {
		if value != strconv.Itoa(i+1) {
			t.Fatalf("change %d of the counter is %s", i+1, value)
		}
	}
}

// TestJavaTransferKeepsTheSum: the sum of all accounts stays the same.
func TestJavaTransferKeepsTheSum(t *testing.T) {
	need(t, "java")
	t.Parallel()
	c := start(t)
	var runs []*program
	for range 3 {
		runs = append(runs, c.javaProgram(t, "Transfer", "60"))
	}
	poll.Until(t, "transfers", func() bool { return c.get(t, "java-transfers/").Count > 10 })
	c.killLeader(t)
	done := 0
	for _, r := range runs {
		r.succeed()
		n, err := strconv.Atoi(strings.Join(r.matching("Transfers: "), ""))
		if err != nil {
			t.Fatalf("%v:\n%s", err, r.out)
		}
		done += n
	}
	sum := 0
	for _, kv := range c.get(t, "java-accounts/").Kvs {
		n, err := strconv.Atoi(string(kv.Value))
		if err != nil || n < 0 {
			t.Errorf("%s = %s", kv.Key, kv.Value)
		}
		sum += n
	}
	if receipts := c.get(t, "java-transfers/").Count; sum != 400 || int(receipts) != done {
		t.Errorf("sum %d, receipts %d, reported %d", sum, receipts, done)
	}
}
