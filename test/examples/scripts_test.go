package examples

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// script is an example that is not compiled.
type script func(t *testing.T, c *cluster, name string, args ...string) *program

var scripts = map[string]script{"python": python, "node": node, "curl": curl}

// venv makes a Python environment with the examples' packages, once.
var venv = sync.OnceValues(func() (string, error) {
	dir := filepath.Join(built, "venv")
	if out, err := exec.Command("python3", "-m", "venv", dir).CombinedOutput(); err != nil {
		return "", fmt.Errorf("python3 -m venv: %w\n%s", err, out)
	}
	pip := exec.Command(filepath.Join(dir, "bin", "pip"), "install", "-q", "-r", filepath.Join(root, "examples", "python", "requirements.txt"))
	if out, err := pip.CombinedOutput(); err != nil {
		return "", fmt.Errorf("pip: %w\n%s", err, out)
	}
	return dir, nil
})

func python(t *testing.T, c *cluster, name string, args ...string) *program {
	t.Helper()
	dir, err := venv()
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(root, "examples", "python", name+".py")
	return c.launch(t, exec.Command(filepath.Join(dir, "bin", "python"), append([]string{file, c.endpoints()}, args...)...))
}

// modules installs the Node examples' packages from the lock file, once.
var modules = sync.OnceValue(func() error {
	npm := exec.Command("npm", "ci", "--no-audit", "--no-fund", "--silent")
	npm.Dir = filepath.Join(root, "examples", "node")
	if out, err := npm.CombinedOutput(); err != nil {
		return fmt.Errorf("npm ci: %w\n%s", err, out)
	}
	return nil
})

func node(t *testing.T, c *cluster, name string, args ...string) *program {
	t.Helper()
	if err := modules(); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(root, "examples", "node", name+".mjs")
	return c.launch(t, exec.Command("node", append([]string{file, c.endpoints()}, args...)...))
}

func curl(t *testing.T, c *cluster, name string, args ...string) *program {
	t.Helper()
	return c.launch(t, exec.Command(filepath.Join(root, "examples", "curl", name+".sh"), args...))
}

// TestDiscoveryDropsDeadServices, in every scripting language: services start, one stops, one is killed, and the leader
// is killed.
func TestDiscoveryDropsDeadServices(t *testing.T) {
	for _, language := range []string{"curl", "python", "node"} {
		t.Run(language, func(t *testing.T) {
			need(t, language)
			t.Parallel()
			c := start(t)
			run := scripts[language]
			services := map[string]*program{}
			add := func(address string) {
				services[address] = run(t, c, "discovery", "register", "web", address)
				services[address].awaitOutput("registered services/web/" + address)
			}
			add("10.0.0.1:80")
			watcher := run(t, c, "discovery", "watch", "web")
			watcher.awaitOutput("there: ")
			add("10.0.0.2:80")
			add("10.0.0.3:80")
			watcher.awaitOutput("there: services/web/10.0.0.3:80")
			c.killLeader(t)
			if text := watcher.out.String(); strings.Contains(text, "gone: ") {
				t.Errorf("the leader's death took a service away:\n%s", text)
			}
			stops, dies := services["10.0.0.2:80"], services["10.0.0.3:80"]
			stops.terminate()
			stops.awaitOutput("signed off")
			watcher.awaitOutput("gone: services/web/10.0.0.2:80")
			dies.kill()
			watcher.awaitOutput("gone: services/web/10.0.0.3:80")
			if out := run(t, c, "discovery", "list", "web").succeed(); strings.TrimSpace(out) != "10.0.0.1:80" {
				t.Errorf("listed: %q", out)
			}
		})
	}
}

// TestLockCountsEachNumberOnce, in every scripting language: three processes take turns with the lock while the leader
// is killed. Each number is counted once, and later holders have larger tokens.
func TestLockCountsEachNumberOnce(t *testing.T) {
	for _, language := range []string{"curl", "python", "node"} {
		t.Run(language, func(t *testing.T) {
			need(t, language)
			t.Parallel()
			c := start(t)
			const turns = 6
			var workers []*program
			for _, name := range []string{"a", "b", "c"} {
				args := []string{name, strconv.Itoa(turns)}
				if language == "python" {
					args = []string{"--name", name, "--turns", strconv.Itoa(turns)}
				}
				workers = append(workers, scripts[language](t, c, "lock", args...))
			}
			poll.Until(t, "a process to count", func() bool { return len(c.everyChange(t, "jobs/"+language+"-counter")) > 1 })
			c.killLeader(t)
			tokens := map[int]int{} // by counted number
			for _, w := range workers {
				w.succeed()
				for _, line := range w.out.lines() {
					var name string
					var number, token int
					if _, err := fmt.Sscanf(line, "%s counted %d with token %d", &name, &number, &token); err == nil {
						tokens[number] = token
					}
				}
			}
			values := c.everyChange(t, "jobs/"+language+"-counter")
			for i, v := range values {
				if v != strconv.Itoa(i+1) {
					t.Fatalf("change %d of the counter is %s", i+1, v)
				}
				if i > 0 && tokens[i+1] <= tokens[i] {
					t.Errorf("number %d was counted with token %d, the one before with %d", i+1, tokens[i+1], tokens[i])
				}
			}
			if len(values) != 3*turns || len(tokens) != 3*turns {
				t.Errorf("counted to %d, reported %d, not %d", len(values), len(tokens), 3*turns)
			}
		})
	}
}

// TestPausedLockHolderCannotWrite, in every language but Go: a process that is paused while it holds the lock loses it,
// and its write is refused. Go's lock example checks tokens elsewhere.
func TestPausedLockHolderCannotWrite(t *testing.T) {
	programs := map[string]func(t *testing.T, c *cluster, name, turns string, stall int) *program{
		"curl": func(t *testing.T, c *cluster, name, turns string, stall int) *program {
			cmd := exec.Command(filepath.Join(root, "examples", "curl", "lock.sh"), name, turns)
			cmd.Env = append(os.Environ(), "ENDPOINTS="+strings.Join(c.Cluster.Endpoints(), ","), "TTL=2", fmt.Sprint("STALL=", stall))
			return launch(t, cmd)
		},
		"python": func(t *testing.T, c *cluster, name, turns string, stall int) *program {
			return python(t, c, "lock", "--name", name, "--turns", turns, "--ttl", "2", "--stall", fmt.Sprint(stall))
		},
		"node": func(t *testing.T, c *cluster, name, turns string, stall int) *program {
			return node(t, c, "lock", name, turns, fmt.Sprint("--stall=", stall))
		},
		"java": func(t *testing.T, c *cluster, name, turns string, stall int) *program {
			return c.javaProgram(t, "LockedCounter", name, turns, fmt.Sprint(stall))
		},
	}
	for language, run := range programs {
		t.Run(language, func(t *testing.T) {
			need(t, language)
			t.Parallel()
			c := start(t)
			sleeper := run(t, c, "sleeper", "1", 8)
			poll.Until(t, "the sleeper to acquire the lock", func() bool { return len(c.get(t, "locks/"+language).Kvs) == 1 })
			run(t, c, "other", "1", 0).succeed()
			out := sleeper.succeed()
			if !strings.Contains(out, "sleeper lost its turn") || !strings.Contains(out, "sleeper counted 2") {
				t.Errorf("the sleeper said:\n%s", out)
			}
		})
	}
}

// A waiter whose lease ends must take a new lease, and wait again.
func TestCurlLockOutlivesItsLease(t *testing.T) {
	need(t, "curl")
	t.Parallel()
	c := start(t)
	if _, err := c.Put(patient(t), "locks/curl/holder", ""); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(filepath.Join(root, "examples", "curl", "lock.sh"), "waiter", "1")
	cmd.Env = append(os.Environ(), "ENDPOINTS="+strings.Join(c.Cluster.Endpoints(), ","), "TTL=600")
	waiter := launch(t, cmd)
	var lease int64
	poll.Until(t, "the waiter's key", func() bool {
		for _, kv := range c.get(t, "locks/curl/").Kvs {
			lease = max(lease, kv.Lease)
		}
		return lease != 0
	})
	if _, err := c.Revoke(patient(t), clientv3.LeaseID(lease)); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Delete(patient(t), "locks/curl/holder"); err != nil {
		t.Fatal(err)
	}
	if out := waiter.succeed(); !strings.Contains(out, "waiter counted 1") {
		t.Errorf("the waiter said:\n%s", out)
	}
}
