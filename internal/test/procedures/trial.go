package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/faultnet"
	"github.com/holdfast-db/holdfast/internal/pki/testca"
	"github.com/holdfast-db/holdfast/internal/proc"
)

const (
	machines = 6 // available to a procedure
	// patience bounds the wait for a request or for service. It is 30 election timeouts.
	patience = 30 * time.Second
	// refusalPatience replaces patience while Holdfast is expected to refuse.
	refusalPatience = 12 * time.Second
	// restartLimit is how often the supervisor restarts a member that exits.
	restartLimit = 3
)

// trial is one run of a procedure on one server. Steps name machines by number; machine 1 has the directory n1, with
// the data directory n1/data. A step that fails abandons the procedure with a stepError.
type trial struct {
	ctx         context.Context
	server      string
	bin         programs
	dir         string
	patience    time.Duration
	pool        *proc.Cluster
	members     []*member
	network     *faultnet.Proxies
	ca          *testca.CA // nil until installCertificates
	httpProxies []*http.Server
	written     int // number of keys so far
}

// member is a machine with the flags of its next start.
type member struct {
	*proc.Member
	number   int
	flags    map[string]string
	id       uint64
	keys     *keys // of the cluster that the member belongs to
	expected bool  // the member should run and serve
	restarts int   // by the supervisor, since the last start
}

type stepError struct{ error }

func newTrial(ctx context.Context, server string, bin programs, dir string) *trial {
	return &trial{ctx: ctx, server: server, bin: bin, dir: dir, patience: patience, network: faultnet.NewProxies()}
}

// run performs the procedure, and the way out if Holdfast refuses as its exception permits.
func (t *trial) run(p procedure) *outcome {
	excepted := p.exception != nil && t.server == holdfast
	out := t.perform(func(t *trial) {
		t.provision()
		p.steps(t)
		if excepted {
			t.patience = refusalPatience
		}
	})
	if excepted && !out.serves() {
		t.patience = patience
		out.WayOut = t.perform(p.wayOut)
	}
	return out
}

func (t *trial) perform(steps func(*trial)) (out *outcome) {
	out = &outcome{}
	began := time.Now()
	defer func() {
		switch failure := recover().(type) {
		case nil:
		case stepError:
			out.FailedStep = failure.Error()
			out.Members = t.probeRead(t.expected())
		default:
			panic(failure)
		}
		out.Seconds = time.Since(began).Round(100 * time.Millisecond).Seconds()
	}()
	steps(t)
	out.Members = t.verdict()
	return out
}

func (t *trial) must(step string, err error) {
	if err != nil {
		panic(stepError{fmt.Errorf("%s: %w", step, err)})
	}
}

func (t *trial) provision() {
	binary := map[string]string{holdfast: t.bin.holdfast, etcd: t.bin.etcd}[t.server]
	pool, err := proc.New(proc.Options{Binary: binary, Members: machines, Dir: t.dir})
	t.must("provision", err)
	t.pool = pool
	shared := &keys{}
	for i, m := range pool.Members {
		t.members = append(t.members, &member{Member: m, number: i + 1, keys: shared, flags: map[string]string{
			"name": m.Name, "data-dir": m.DataDir, "initial-cluster-token": "first",
			"listen-client-urls": m.ClientURL, "advertise-client-urls": m.ClientURL,
			"listen-peer-urls": m.PeerURL, "initial-advertise-peer-urls": m.PeerURL,
		}})
	}
}

// close kills the members, and saves their logs below the directory logs unless that is empty.
func (t *trial) close(logs, name string) (err error) {
	if t.pool != nil {
		err = t.pool.KillAll()
		t.pool.ReleasePorts()
	}
	t.network.Close()
	t.closeHTTPProxies()
	for _, m := range t.members {
		if text, unread := os.ReadFile(m.LogPath); logs != "" && unread == nil {
			file := filepath.Join(logs, fmt.Sprintf("%s.%s.%s.log", name, t.server, m.Name))
			err = errors.Join(err, os.MkdirAll(logs, 0o755), os.WriteFile(file, text, 0o644))
		}
	}
	return err
}

func (t *trial) member(n int) *member { return t.members[n-1] }

// expected returns the numbers of the members that should serve.
func (t *trial) expected() (ns []int) {
	for _, m := range t.members {
		if m.expected {
			ns = append(ns, m.number)
		}
	}
	return ns
}

// set changes a flag for the next start of these members. An empty value removes the flag.
func (t *trial) set(flag, value string, ns ...int) {
	for _, n := range ns {
		t.member(n).flags[flag] = value
	}
}

// args returns these flags of the member as arguments, or all its flags if none is named.
func (m *member) args(flags ...string) (args []string) {
	if len(flags) == 0 {
		flags = slices.Sorted(maps.Keys(m.flags))
	}
	for _, flag := range flags {
		if value := m.flags[flag]; value != "" {
			args = append(args, "--"+flag+"="+value)
		}
	}
	return args
}

// identity returns the arguments that restore and import take.
func (m *member) identity() []string {
	return m.args("name", "data-dir", "initial-advertise-peer-urls", "initial-cluster", "initial-cluster-token")
}

func (t *trial) peerURL(n int) string { return t.member(n).flags["initial-advertise-peer-urls"] }

// setPeerURL makes a member listen at url and advertise it from its next start. The cluster is not told.
func (t *trial) setPeerURL(n int, url string) {
	t.set("listen-peer-urls", url, n)
	t.set("initial-advertise-peer-urls", url, n)
}

// newURL returns a URL that belongs to this process and has no listener.
func (t *trial) newURL() string {
	port, err := proc.FreePort()
	t.must("reserve a port", err)
	return fmt.Sprint("http://127.0.0.1:", port)
}

// configure makes these members list exactly each other in --initial-cluster.
func (t *trial) configure(ns ...int) {
	var list []string
	for _, n := range ns {
		list = append(list, t.member(n).flags["name"]+"="+t.peerURL(n))
	}
	t.set("initial-cluster", strings.Join(list, ","), ns...)
}

// boot starts a new cluster, makes its first member the leader, and writes keys.
func (t *trial) boot(ns ...int) {
	t.configure(ns...)
	t.start(ns...)
	t.await(ns...)
	t.moveLeader(ns[0])
	t.write(ns[0], kept)
	t.pause(time.Second) // operators' clusters have finished the background work of their first start
}

func (t *trial) start(ns ...int) {
	for _, n := range ns {
		m := t.member(n)
		m.expected, m.restarts = true, 0
		t.must("start "+m.Name, errors.Join(m.launch(), t.network.Up(n)))
	}
}

func (m *member) launch() error {
	return m.StartCommand(func(cmd *exec.Cmd) { cmd.Args = append(cmd.Args[:1], m.args()...) })
}

// stop sends SIGTERM to one member after the other. Like systemd, it kills a member that doesn't exit.
func (t *trial) stop(ns ...int) {
	t.end(ns, func(m *member) error { return m.Stop(10 * time.Second) })
}

func (t *trial) kill(ns ...int) { t.end(ns, (*member).Kill) }

func (t *trial) end(ns []int, signal func(*member) error) {
	for _, n := range ns {
		m := t.member(n)
		if err := signal(m); m.Running() {
			t.must("stop "+m.Name, err)
		}
		m.expected = false
		t.network.Down(n)
	}
}

// restart restarts one member after the other, and waits until each serves.
func (t *trial) restart(ns ...int) {
	for _, n := range ns {
		t.stop(n)
		t.start(n)
		t.await(n)
	}
}

// ignore leaves members running, but excludes them from the verdict.
func (t *trial) ignore(ns ...int) {
	for _, n := range ns {
		t.member(n).expected = false
	}
}

func (t *trial) wipe(ns ...int) {
	for _, n := range ns {
		t.must("wipe", t.member(n).Wipe())
	}
}

// pause lets time pass as a part of the procedure. Steps that wait for a condition use await or retry.
func (t *trial) pause(d time.Duration) {
	select {
	case <-time.After(d):
	case <-t.ctx.Done():
		t.must("pause", t.ctx.Err())
	}
}

// shell runs a formatted command line in the trial's directory.
func (t *trial) shell(format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	t.must(line, t.execute("sh", "-ec", line))
}

// command runs a program with a subcommand in the trial's directory.
func (t *trial) command(program string, args ...string) {
	t.must(filepath.Base(program)+" "+args[0], t.execute(program, args...))
}

func (t *trial) execute(program string, args ...string) error {
	ctx, cancel := context.WithTimeout(t.ctx, patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Env = t.dir, []string{"PATH=" + os.Getenv("PATH")}
	if text, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, lastLine(text, func(string) bool { return true }))
	}
	return nil
}
