package runner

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

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/internal/base/pki/testca"
	"github.com/holdfast-db/holdfast/internal/testbed/faultnet"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

const (
	machines = 6 // available to a procedure
	// patience bounds the wait for a request or for service. It is 30 election timeouts.
	patience = 30 * time.Second
	// restartLimit is the default of Member.RestartLimit.
	restartLimit = 3
)

// Trial is one run of a procedure on one server. Steps name machines by number; machine 1 has the directory n1, with
// the data directory n1/data. A step that fails abandons the procedure with a stepError.
type Trial struct {
	Context      context.Context
	Server       string
	Bin          Programs
	Dir          string
	Patience     time.Duration
	Env          []string      // of the members; set before the first step
	Pool         *proc.Cluster // all machines; start them only with Start
	members      []*Member
	Network      *faultnet.Proxies
	CA           *testca.CA // nil until InstallCertificates
	httpProxies  []*http.Server
	Logs         map[string]string // the files that Close saves, by source
	RootPassword string            // if not empty, requests log in as root
	written      int               // number of keys so far
}

// Member is a machine with the flags of its next start.
type Member struct {
	*proc.Member
	number       int
	flags        map[string]string
	ID           uint64
	*Ledger           // of the cluster that the member belongs to
	expected     bool // the member should run and serve
	Restarts     int  // by the supervisor, since the last start
	RestartLimit int  // bounds Restarts
}

type stepError struct{ error }

func NewTrial(ctx context.Context, server string, bin Programs, dir string) *Trial {
	return &Trial{Context: ctx, Server: server, Bin: bin, Dir: dir, Patience: patience, Network: faultnet.NewProxies(),
		Logs: map[string]string{}}
}

// Try runs steps, and returns the error of the step that failed, if any.
func (t *Trial) Try(steps func()) (err error) {
	defer func() {
		switch failure := recover().(type) {
		case nil:
		case stepError:
			err = failure.error
		default:
			panic(failure)
		}
	}()
	if t.Pool == nil {
		t.provision()
	}
	steps()
	return nil
}

// Must abandons the steps that Try runs if err is not nil.
func (t *Trial) Must(step string, err error) {
	if err != nil {
		panic(stepError{fmt.Errorf("%s: %w", step, err)})
	}
}

// Binary returns the path of the trial's server.
func (t *Trial) Binary() string {
	return map[string]string{Holdfast: t.Bin.Holdfast, Previous: t.Bin.Previous, Etcd: t.Bin.Etcd}[t.Server]
}

func (t *Trial) provision() {
	pool, err := proc.New(proc.Options{Binary: t.Binary(), Members: machines, Dir: t.Dir, Env: t.Env})
	t.Must("provision", err)
	t.Pool = pool
	shared := &Ledger{}
	for i, m := range pool.Members {
		t.Logs[m.Name] = m.LogPath
		t.members = append(t.members, &Member{Member: m, number: i + 1, Ledger: shared, RestartLimit: restartLimit, flags: map[string]string{
			"name": m.Name, "data-dir": m.DataDir, "initial-cluster-token": "first",
			"listen-client-urls": m.ClientURL, "advertise-client-urls": m.ClientURL,
			"listen-peer-urls": m.PeerURL, "initial-advertise-peer-urls": m.PeerURL,
		}})
	}
}

// Close kills the members, and saves the logs below the directory logs unless that is empty.
func (t *Trial) Close(logs, name string) (err error) {
	if t.Pool != nil {
		err = t.Pool.KillAll()
		t.Pool.ReleasePorts()
	}
	t.Network.Close()
	t.CloseHTTPProxies()
	for source, path := range t.Logs {
		if text, unread := os.ReadFile(path); logs != "" && unread == nil {
			file := filepath.Join(logs, fmt.Sprintf("%s.%s.%s.log", name, t.Server, source))
			err = errors.Join(err, os.MkdirAll(logs, 0o755), os.WriteFile(file, text, 0o644))
		}
	}
	return err
}

func (t *Trial) Member(n int) *Member { return t.members[n-1] }

// Expected returns the numbers of the members that should serve.
func (t *Trial) Expected() (ns []int) {
	for _, m := range t.members {
		if m.expected {
			ns = append(ns, m.number)
		}
	}
	return ns
}

// Set changes a flag for the next start of these members. An empty value removes the flag.
func (t *Trial) Set(flag, value string, ns ...int) {
	for _, n := range ns {
		t.Member(n).flags[flag] = value
	}
}

// args returns these flags of the member as arguments, or all its flags if none is named.
func (m *Member) args(flags ...string) (args []string) {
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

// Identity returns the arguments that restore and import take.
func (m *Member) Identity() []string {
	return m.args("name", "data-dir", "initial-advertise-peer-urls", "initial-cluster", "initial-cluster-token")
}

func (t *Trial) ClientURL(n int) string { return t.Member(n).flags["advertise-client-urls"] }

func (t *Trial) PeerURL(n int) string { return t.Member(n).flags["initial-advertise-peer-urls"] }

// SetPeerURL makes a member listen at url and advertise it from its next start. The cluster is not told.
func (t *Trial) SetPeerURL(n int, url string) {
	t.Set("listen-peer-urls", url, n)
	t.Set("initial-advertise-peer-urls", url, n)
}

// NewURL returns a URL that belongs to this process and has no listener.
func (t *Trial) NewURL() string {
	port, err := proc.FreePort()
	t.Must("reserve a port", err)
	return fmt.Sprint("http://127.0.0.1:", port)
}

// Configure makes these members list exactly each other in --initial-cluster.
func (t *Trial) Configure(ns ...int) {
	var list []string
	for _, n := range ns {
		list = append(list, t.Member(n).flags["name"]+"="+t.PeerURL(n))
	}
	t.Set("initial-cluster", strings.Join(list, ","), ns...)
}

// Boot starts a new cluster, makes its first member the leader, and writes keys.
func (t *Trial) Boot(ns ...int) {
	t.Configure(ns...)
	t.Start(ns...)
	t.Await(ns...)
	t.MoveLeader(ns[0])
	t.Write(ns[0], Kept)
	t.Pause(time.Second) // operators' clusters have finished the background work of their first start
}

func (t *Trial) Start(ns ...int) {
	for _, n := range ns {
		m := t.Member(n)
		m.expected, m.Restarts = true, 0
		t.Must("start "+m.Name, errors.Join(m.launch(), t.Network.Up(n)))
	}
}

func (m *Member) launch() error {
	return m.StartCommand(func(cmd *exec.Cmd) { cmd.Args = append(cmd.Args[:1], m.args()...) })
}

// Stop sends SIGTERM to one member after the other. Like systemd, it kills a member that doesn't exit.
func (t *Trial) Stop(ns ...int) {
	t.end(ns, func(m *Member) error { return m.Stop(10 * time.Second) })
}

func (t *Trial) Kill(ns ...int) { t.end(ns, (*Member).Kill) }

func (t *Trial) end(ns []int, signal func(*Member) error) {
	for _, n := range ns {
		m := t.Member(n)
		err := signal(m)
		if m.Running() {
			t.Must("stop "+m.Name, err)
		}
		m.expected = false
		t.Network.Down(n)
	}
}

// Restart restarts one member after the other, and waits until each serves.
func (t *Trial) Restart(ns ...int) {
	for _, n := range ns {
		t.Stop(n)
		t.Start(n)
		t.Await(n)
	}
}

// Ignore leaves members running, but excludes them from the verdict.
func (t *Trial) Ignore(ns ...int) {
	for _, n := range ns {
		t.Member(n).expected = false
	}
}

func (t *Trial) Wipe(ns ...int) {
	for _, n := range ns {
		t.Must("wipe", t.Member(n).Wipe())
	}
}

// Pause lets time pass as a part of the procedure. Steps that wait for a condition use Await or Retry.
func (t *Trial) Pause(d time.Duration) {
	if !ctxtime.Sleep(t.Context, d) {
		t.Must("pause", t.Context.Err())
	}
}

// Shell runs a formatted command line in the trial's directory.
func (t *Trial) Shell(format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	t.Must(line, t.execute("sh", "-ec", line))
}

// Command runs a program with a subcommand in the trial's directory.
func (t *Trial) Command(program string, args ...string) {
	t.Must(filepath.Base(program)+" "+args[0], t.execute(program, args...))
}

func (t *Trial) execute(program string, args ...string) error {
	ctx, cancel := context.WithTimeout(t.Context, patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Env = t.Dir, []string{"PATH=" + os.Getenv("PATH")}
	if text, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, lastLine(text, func(string) bool { return true }))
	}
	return nil
}
