package docs

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

var languages = flag.String("languages", "go", "which commands to run: some of go, curl, python, node, java")

var root string // of the project

func TestMain(m *testing.M) {
	flag.Parse()
	if err := prepare(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(m.Run())
}

// prepare builds the server and etcdctl once, before the pages, which run at the same time, would.
func prepare() (err error) {
	if root, err = checkout.Root(); err != nil {
		return err
	}
	build := exec.Command("make", "build")
	build.Dir = root
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("make build: %w\n%s", err, out)
	}
	for _, tool := range []string{"etcdctl", "etcdutl", "etcd"} {
		if _, err = proc.Peer(context.Background(), tool); err != nil {
			return err
		}
	}
	return proc.WaitInParallel()
}

// TestCommandsOfAllPages runs the commands of all pages.
func TestCommandsOfAllPages(t *testing.T) {
	total := 0
	for _, page := range pages(t) {
		commands := read(t, page)
		total += len(commands)
		t.Run(page, func(t *testing.T) {
			r := newReader(t) // before Parallel, so that no other page takes a port from the row
			t.Parallel()
			if !slices.ContainsFunc(commands, func(c command) bool { return c.text == "make run" || strings.HasSuffix(c.text, " etcd") }) {
				r.run(t, command{page: page, text: "make run", stays: true})
			}
			for _, c := range commands {
				switch {
				case c.stop:
					r.stopLast(t, c)
				case c.wanted():
					r.run(t, c)
				}
			}
			r.checkStaying(t)
		})
	}
	if total < 40 {
		t.Errorf("%d commands were found: the pages' marks are no longer recognized", total)
	}
}

// server matches commands that run a member. The next command is run after its ready line.
var server = regexp.MustCompile(`^(\w+=\S+ )*(make run|etcd|holdfast( serve)?( --.*)?)$`)

const ready = "ready to serve client requests"

// reader runs the commands of one page.
type reader struct {
	env     []string
	folder  string            // for what the page has in /var
	ports   map[string]string // by the address on the page
	staying []running         // commands until Ctrl-C
}

type running struct {
	command
	out   *proc.Output
	group *os.Process // the first of a group of processes
	ended chan struct{}
}

// stopLast types Ctrl-C in the terminal of the last command that still runs.
func (r *reader) stopLast(t *testing.T, c command) {
	t.Helper()
	if len(r.staying) == 0 {
		t.Fatalf("%s: no command runs", c)
	}
	last := r.staying[len(r.staying)-1]
	r.staying = r.staying[:len(r.staying)-1]
	if err := platform.SignalGroup(last.group, syscall.SIGINT); err != nil {
		t.Fatalf("%s: %v", last, err)
	}
	select {
	case <-last.ended:
	case <-time.After(commandTimeout):
		t.Fatalf("%s\ngoes on after Ctrl-C:\n%s", last, last.out)
	}
}

// checkStaying checks that the commands until Ctrl-C still run, and waits until they have printed what they should.
func (r *reader) checkStaying(t *testing.T) {
	t.Helper()
	for _, c := range r.staying {
		c.prints = c.later
		poll.Within(t, commandTimeout, func() error {
			if missing := r.missing(t, c.command, c.out); missing != "" {
				return fmt.Errorf("%s\nhas not printed %q, but:\n%s", c, missing, c.out)
			}
			return nil
		})
		select {
		case <-c.ended:
			t.Errorf("%s\nhas ended by itself:\n%s", c, c.out)
		default:
		}
	}
}

func newReader(t *testing.T) *reader {
	t.Helper()
	client, peer, url := proc.UnusedAddress(t), proc.UnusedAddress(t), "http://"
	ports := map[string]string{"127.0.0.1:2379": client, "10.0.0.1:2379": client, "10.0.0.1:2380": peer}
	folder := t.TempDir()
	for _, name := range []string{"lib", "tmp", "backups"} {
		if err := os.Mkdir(filepath.Join(folder, name), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return &reader{ports: ports, folder: folder, env: append(os.Environ(),
		"PATH="+filepath.Join(root, "bin")+string(filepath.ListSeparator)+os.Getenv("PATH"),
		"ETCD_DATA_DIR="+t.TempDir(),
		"ETCD_LISTEN_CLIENT_URLS="+url+client, "ETCD_ADVERTISE_CLIENT_URLS="+url+client,
		"ETCD_LISTEN_PEER_URLS="+url+peer, "ETCD_INITIAL_ADVERTISE_PEER_URLS="+url+peer,
		"ETCD_INITIAL_CLUSTER=default="+url+peer,
		"ETCDCTL_ENDPOINTS="+url+client, "HOLDFAST_ENDPOINTS="+url+client, "ENDPOINTS="+url+client,
		"ETCDCTL_DIAL_TIMEOUT=1m", "ETCDCTL_COMMAND_TIMEOUT=1m", // a login hashes a password, which is slow on a busy machine
		"LOCAL_ARGS=--port "+freeRowOfPorts(t))}
}

// freeRowOfPorts returns the first of the ports that `holdfast local` takes: three times two, ten apart.
func freeRowOfPorts(t *testing.T) string {
	for first, last, n := "", 0, 0; ; {
		port, err := proc.FreePort()
		if err != nil {
			t.Fatal(err)
		}
		if port != last+1 {
			first, n = fmt.Sprint(port), 0
		}
		if last, n = port, n+1; n == 22 {
			return first
		}
	}
}

var pagePort = regexp.MustCompile(`127\.0\.0\.1:(2379|7\d\d\d)\b|\b10\.0\.0\.\d+:\d+\b`)

// onThisMachine replaces the ports of a page by free ones, its machines by this one, and /var by a folder of the test.
func (r *reader) onThisMachine(t *testing.T, text string) string {
	text = strings.ReplaceAll(text, "/var/", r.folder+"/")
	return pagePort.ReplaceAllStringFunc(text, func(address string) string {
		if r.ports[address] == "" {
			r.ports[address] = proc.UnusedAddress(t)
		}
		return r.ports[address]
	})
}

// commandTimeout bounds the time until a command ends or has printed what it should. Many are compiled first.
const commandTimeout = 3 * time.Minute

// repeatEvery keeps a repeated command below the request rates that the pages configure.
const repeatEvery = 500 * time.Millisecond

// run runs one command, and checks its output.
func (r *reader) run(t *testing.T, c command) {
	t.Helper()
	for end := time.Now().Add(commandTimeout); ; time.Sleep(repeatEvery) {
		out := r.runOnce(t, c)
		what := r.missing(t, c, out)
		if what == "" {
			return
		}
		if !c.soon || time.Now().After(end) {
			t.Fatalf("%s\nhas not printed %q, but:\n%s", c, what, out)
		}
	}
}

// runOnce returns a command's output when the command has ended or, if it stays, has printed what it should.
func (r *reader) runOnce(t *testing.T, c command) *proc.Output {
	t.Helper()
	if c.stays && server.MatchString(c.text) {
		c.prints = append(c.prints, ready)
	}
	cmd := exec.Command("bash", "-c", r.onThisMachine(t, c.text))
	cmd.Dir, cmd.Env = root, r.env
	cmd.SysProcAttr = platform.ChildAttributes(0)
	out := &proc.Output{}
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	var err error // of the end
	go func() { err = cmd.Wait(); close(ended) }()
	t.Cleanup(func() {
		_ = platform.SignalGroup(cmd.Process, syscall.SIGKILL)
		<-ended
		if t.Failed() && c.stays {
			t.Logf("%s\n%s", c, out)
		}
	})
	deadline := time.After(commandTimeout)
	for wait := true; wait; {
		select {
		case <-ended:
			wait = false
			switch {
			case c.stays:
				t.Fatalf("%s\nended by itself: %v\n%s", c, err, out)
			case (err != nil) != c.fails:
				t.Fatalf("%s\n%v\n%s", c, err, out)
			}
		case <-time.After(20 * time.Millisecond):
			wait = !c.stays || r.missing(t, c, out) != ""
		case <-deadline:
			t.Fatalf("%s\nhas not ended or not printed %q in %v, but:\n%s", c, r.missing(t, c, out), commandTimeout, out)
		}
	}
	if c.stays {
		r.staying = append(r.staying, running{c, out, cmd.Process, ended})
	}
	return out
}

// missing returns the first text that a command should print and has not printed yet, "" for none.
func (r *reader) missing(t *testing.T, c command, out *proc.Output) string {
	text := out.String()
	for _, want := range c.prints {
		if want = r.onThisMachine(t, want); !strings.Contains(text, want) {
			return want
		}
	}
	return ""
}
