package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// webArgument makes the test binary run webServer.
const webArgument = "run-web-server"

func init() {
	if len(os.Args) == 2 && os.Args[1] == webArgument {
		fmt.Println("web:", webServer())
		os.Exit(3)
	}
	if len(os.Args) == 2 && os.Args[1] == drainArgument {
		drainingServer()
		os.Exit(0)
	}
}

// webServer serves $GREETING until SIGTERM. Just before it opens and closes its port, the server asks the store whether
// the key web/a exists. It opens the port only after a read of the pipe "gate", and exits only after a second read.
func webServer() error {
	alone, err := syscall.Open("instance", syscall.O_CREAT, 0o600)
	if err != nil || syscall.Flock(alone, syscall.LOCK_EX|syscall.LOCK_NB) != nil {
		return errors.New("two instances overlap")
	}
	stop, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	store, err := clientv3.New(clientv3.Config{Endpoints: []string{os.Getenv("SURVIVOR")}})
	if err != nil {
		return err
	}
	report := func(event string) {
		resp, err := store.Get(context.Background(), "web/a")
		fmt.Printf("%s %s: error %v, listed %v\n", os.Getenv("GREETING"), event, err, err == nil && resp.Count > 0)
	}
	_ = os.WriteFile("pid", fmt.Append(nil, os.Getpid()), 0o600) // the test reads the file
	fmt.Println(os.Getenv("GREETING"), "starts")
	_, _ = os.ReadFile("gate")
	report("opens")
	port, err := net.Listen("tcp", os.Getenv("ADDRESS"))
	if err != nil {
		return err
	}
	go http.Serve(port, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, os.Getenv("GREETING"), " ", os.Getenv("NAME"))
	}))
	<-stop.Done()
	report("closes")
	port.Close()
	_, _ = os.ReadFile("gate")
	return errors.New("stopped")
}

// webService is webServer under register --check and env --restart.
type webService struct {
	*shellJob
	t            *testing.T
	store        *clientv3.Client
	dir, address string
}

func (s *webService) openGate() {
	poll.Until(s.t, "a reader of the gate", func() bool {
		gate, err := os.OpenFile(filepath.Join(s.dir, "gate"), os.O_WRONLY|syscall.O_NONBLOCK, 0)
		return err == nil && gate.Close() == nil
	})
}

func (s *webService) awaitListed(want bool) {
	s.t.Helper()
	poll.Within(s.t, poll.Limit, func() error {
		if resp, err := s.store.Get(patient(s.t), "web/a"); err != nil || (resp.Count > 0) != want {
			return fmt.Errorf("got %v, %v; want listed %v:\n%s", resp, err, want, &s.out)
		}
		return nil
	})
}

// starts lets a new instance open its port after a failed check, and requires the response of that instance.
func (s *webService) starts(greeting, name string) {
	s.t.Helper()
	s.prints(s.t, greeting+" starts")
	checks := func() int64 { return must(os.Stat(filepath.Join(s.dir, "checks")))(s.t).Size() }
	before := checks()
	poll.Until(s.t, "a whole check", func() bool { return checks() >= before+2 })
	s.openGate()
	s.prints(s.t, greeting+" opens: error <nil>, listed false")
	s.awaitListed(true)
	resp := must(http.Get("http://" + s.address))(s.t)
	defer resp.Body.Close()
	if got := string(must(io.ReadAll(resp.Body))(s.t)); got != greeting+" "+name {
		s.t.Fatalf("the server responds %q", got)
	}
}

func (s *webService) stops(greeting string) {
	s.t.Helper()
	s.prints(s.t, greeting+" closes: error <nil>, listed false")
	s.openGate()
}

func (s *webService) signalServer(signal syscall.Signal) {
	pid := must(strconv.Atoi(strings.TrimSpace(string(must(os.ReadFile(filepath.Join(s.dir, "pid")))(s.t)))))(s.t)
	must(0, syscall.Kill(pid, signal))(s.t)
}

func (s *webService) configure(greeting, name string) {
	must(s.store.Txn(patient(s.t)).Then(clientv3.OpPut("/shared/greeting", greeting), clientv3.OpPut("/app/name", name)).Commit())(s.t)
}

func TestServiceIsListedOnlyWhileItServes(t *testing.T) {
	t.Parallel()
	needsHoldfastCommands(t)
	const (
		register = `"$H" register web/a "$ADDRESS" --ttl 1h --check-interval 0.2 --check 'echo >>checks; curl -fsS --noproxy "*" "$ADDRESS"' -- `
		env      = `"$H" env /shared/ /app/ --restart --kill-after 0 -- `
	)
	const script = `bash -c 'exec 3>a 4>a 5>a 6>a 7>a 8>a 9>a 10>a 11>a 12>a; exec "$@"' script `
	for name, wrappers := range map[string]string{"register first": register + env, "env first": env + register, "script": register + script + env} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := startCluster(t, 3)
			leader := leaderOf(t, cluster)
			survivor := cluster.Members[0]
			if survivor == leader {
				survivor = cluster.Members[1]
			}
			s := &webService{t: t, store: connect(t, survivor.ClientURL), dir: t.TempDir(), address: proc.UnusedAddress(t)}
			must(0, syscall.Mkfifo(filepath.Join(s.dir, "gate"), 0o600))(t)
			s.configure("hello", "ann")
			s.shellJob = startJob(t, s.dir, `: >checks; exec `+wrappers+`"$WEB" `+webArgument, false, "WEB="+must(os.Executable())(t),
				"ADDRESS="+s.address, "SURVIVOR="+survivor.ClientURL, "HOLDFAST_ENDPOINTS="+leader.ClientURL+","+survivor.ClientURL)
			s.starts("hello", "ann")

			s.configure("bonjour", "bob")
			s.stops("hello")
			s.starts("bonjour", "bob")

			s.signalServer(syscall.SIGSTOP)
			s.awaitListed(false)
			s.prints(t, "no result within 5s")
			s.signalServer(syscall.SIGCONT)
			s.awaitListed(true)

			listing := must(s.store.Get(patient(t), "web/a"))(t).Kvs[0]
			must(0, leader.Kill())(t)
			poll.Until(t, "a new leader", func() bool { _, err := s.store.Put(patient(t), "other", ""); return err == nil })
			if now := must(s.store.Get(patient(t), "web/a"))(t).Kvs; len(now) == 0 || now[0].ModRevision != listing.ModRevision {
				t.Errorf("after the election, %v has become %v", listing, now)
			}
			s.configure("hola", "eva")
			s.stops("bonjour")
			s.starts("hola", "eva")

			must(0, s.cmd.Process.Signal(syscall.SIGTERM))(t)
			s.stops("hola")
			s.exits(t, 3)
			s.awaitListed(false)
			if out := s.out.String(); strings.Count(out, " starts") != 3 || strings.Contains(out, "overlap") {
				t.Errorf("want three instances in turn:\n%s", out)
			}
		})
	}
}

// Each instance reads the terminal, which then sends Ctrl-C to that instance alone.
func TestServiceAtATerminal(t *testing.T) {
	t.Parallel()
	needsHoldfastCommands(t)
	const register, env = `"$H" register web/a here --ttl 1h -- `, `"$H" env /app/ --restart -- `
	const program = `sh -c 'trap "echo draining; read line; exit" INT; echo "$NAME reads"; read line; echo "$NAME got $line"; while :; do sleep .1; done'`
	for name, wrappers := range map[string]string{"register first": register + env, "env first": env + register} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := startCluster(t, 1).Members[0].ClientURL
			s := &webService{t: t, store: connect(t, url)}
			for _, name := range []string{"ann", "bob"} {
				s.configure("", name)
				if s.shellJob == nil {
					s.shellJob = startJob(t, t.TempDir(), "set -m; "+wrappers+program+"; echo next step", true, "HOLDFAST_ENDPOINTS="+url)
				}
				s.prints(t, name+" reads")
				must(s.keyboard.WriteString("text\n"))(t)
				s.prints(t, name+" got text")
				s.awaitListed(true)
			}
			must(s.keyboard.WriteString("\x03"))(t)
			s.prints(t, "draining")
			s.awaitListed(false)
			must(s.keyboard.WriteString("\n"))(t)
			poll.Until(t, "the exit", s.exited.Load)
			if out := s.out.String(); strings.Count(out, " reads") != 2 || strings.Contains(out, "next step") {
				t.Errorf("want two instances, and the end of the script:\n%s", out)
			}
		})
	}
}

func TestSocketActivationReachesTheCommand(t *testing.T) {
	t.Parallel()
	needsHoldfastCommands(t)
	url, dir := startCluster(t, 1).Members[0].ClientURL, t.TempDir()
	s := &webService{t: t, store: connect(t, url)}
	const register, env = `"$H" register web/a here -- `, `"$H" env /app/ --restart -- `
	const systemd = `echo socket >file; export LISTEN_FDS=1 LISTEN_PID=$$ LISTEN_PIDFDID=7 WATCHDOG_PID=$$; exec 3<file; exec `
	const program = `sh -c 'echo "$0: $((LISTEN_PID - $$)) $((WATCHDOG_PID - $$)) ${LISTEN_PIDFDID-none} $LISTEN_FDS $(cat /dev/fd/3)"; exec sleep 3600' name`
	const activated = "name: 0 0 none 1 socket"
	for _, wrappers := range []string{register, env, register + env, env + register, `"$H" elect e v -- `} {
		s.configure("", "ann")
		j := startJob(t, dir, systemd+wrappers+program, false, "HOLDFAST_ENDPOINTS="+url)
		j.prints(t, activated)
		if strings.Contains(wrappers, env) {
			s.configure("", "bob")
			poll.Until(t, "the second instance", func() bool { return strings.Count(j.out.String(), activated) == 2 })
		}
		must(0, j.cmd.Process.Signal(syscall.SIGTERM))(t)
		j.exits(t, 143)
	}

	foreign := startJob(t, dir, `LISTEN_PID=1 WATCHDOG_PID=$$ exec `+register+`sh -c 'echo "owner $LISTEN_PID."'`, false, "HOLDFAST_ENDPOINTS="+url)
	foreign.prints(t, "owner 1.")
	broken := startJob(t, dir, `echo text >tool; chmod +x tool; `+systemd+register+`./tool`, false, "HOLDFAST_ENDPOINTS="+url)
	broken.prints(t, `doesn't begin with "#!"`)
	broken.exits(t, 126)
}

// gracefulServer drains at SIGQUIT until the file "hold" is gone, and aborts at SIGTERM, as nginx does.
const gracefulServer = `sh -c 'trap "echo draining \$NAME; while [ -e hold ]; do sleep .1; done; echo drained \$NAME; exit 0" QUIT
echo "serving $NAME"; while :; do sleep .1 & wait $!; done'`

func TestStopSignal(t *testing.T) {
	t.Parallel()
	needsHoldfastCommands(t)
	const register, env = `"$H" register web/a here -- `, `"$H" env /app/ --restart --kill-after 0 --stop-signal sigquit -- `
	for name, c := range map[string]struct {
		wrappers string
		stop     syscall.Signal
	}{
		"SIGTERM":   {register + env, syscall.SIGTERM},
		"SIGQUIT":   {register + env, syscall.SIGQUIT},
		"env first": {env + register, syscall.SIGTERM},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url, dir := startCluster(t, 1).Members[0].ClientURL, t.TempDir()
			s := &webService{t: t, store: connect(t, url)}
			s.configure("", "ann")
			s.shellJob = startJob(t, dir, `exec `+c.wrappers+gracefulServer, false, "HOLDFAST_ENDPOINTS="+url)
			s.prints(t, "serving ann")
			s.configure("", "bob")
			s.prints(t, "drained ann")
			s.prints(t, "serving bob")
			s.awaitListed(true)
			must(0, os.WriteFile(filepath.Join(dir, "hold"), nil, 0o600))(t)
			must(0, s.cmd.Process.Signal(c.stop))(t)
			s.prints(t, "draining bob")
			s.awaitListed(false)
			must(0, os.Remove(filepath.Join(dir, "hold")))(t)
			s.prints(t, "drained bob")
			s.exits(t, 0)
		})
	}
}

// Without --stop-signal, SIGQUIT still ends the service: a restart neither aborts the drain nor follows it.
func TestSIGQUITPreventsARestart(t *testing.T) {
	t.Parallel()
	needsHoldfastCommands(t)
	for _, order := range []string{"signal first", "change first"} {
		t.Run(order, func(t *testing.T) {
			t.Parallel()
			url, dir := startCluster(t, 1).Members[0].ClientURL, t.TempDir()
			s := &webService{t: t, store: connect(t, url)}
			s.configure("", "ann")
			server := gracefulServer
			if order == "change first" {
				server = strings.Replace(server, "QUIT", "TERM", 1)
			}
			j := startJob(t, dir, `: >hold; exec "$H" env /app/ --restart --kill-after 0 -- `+server, false, "HOLDFAST_ENDPOINTS="+url)
			j.prints(t, "serving ann")
			steps := []func(){
				func() { must(0, j.cmd.Process.Signal(syscall.SIGQUIT))(t) },
				func() { s.configure("", "bob") },
			}
			if order == "change first" {
				slices.Reverse(steps)
			}
			steps[0]()
			j.prints(t, "draining ann")
			steps[1]()
			// env repeats a refusal only after it has accepted the keys in between, and so has seen the change.
			poll.Until(t, "a second refusal", func() bool {
				if must(s.store.Delete(patient(t), "/app/1st"))(t).Deleted == 0 {
					must(s.store.Put(patient(t), "/app/1st", ""))(t)
				}
				return strings.Count(j.out.String(), "1st is not the name") >= 2
			})
			must(0, os.Remove(filepath.Join(dir, "hold")))(t)
			j.prints(t, "drained ann")
			j.exits(t, 0)
		})
	}
}

// At a terminal, the command's SIGINT could be mistaken for Ctrl-C.
func TestRestartBySIGINTAtATerminal(t *testing.T) {
	t.Parallel()
	needsHoldfastCommands(t)
	url := startCluster(t, 1).Members[0].ClientURL
	s := &webService{t: t, store: connect(t, url)}
	s.configure("", "ann")
	const script = `set -m; "$H" env /app/ --restart --stop-signal INT -- sh -c 'read line; echo "serving $NAME"; exec sleep 3600'; true`
	j := startJob(t, t.TempDir(), script, true, "HOLDFAST_ENDPOINTS="+url)
	must(j.keyboard.WriteString("first\nsecond\n"))(t)
	j.prints(t, "serving ann")
	s.configure("", "bob")
	j.prints(t, "serving bob")
}

func TestSplaySpreadsRestarts(t *testing.T) {
	t.Parallel()
	needsHoldfastCommands(t)
	url := startCluster(t, 1).Members[0].ClientURL
	s := &webService{t: t, store: connect(t, url)}
	s.configure("", "ann")
	instance := func(splay string) *shellJob {
		j := startJob(t, t.TempDir(), `exec "$H" env /app/ --restart --splay `+splay+` -- sh -c 'echo "serving $NAME"; exec sleep 3600'`, false, "HOLDFAST_ENDPOINTS="+url)
		j.prints(t, "serving ann")
		return j
	}
	late, soon := []*shellJob{instance("10000d"), instance("10000d")}, instance("1s")
	s.configure("", "bob")
	soon.prints(t, "serving bob")
	delays := map[string]bool{}
	for _, j := range late {
		j.prints(t, "(--splay)")
		delays[regexp.MustCompile(`waiting \S+`).FindString(j.out.String())] = true
		must(0, j.cmd.Process.Signal(syscall.SIGTERM))(t) // a stop doesn't wait
		j.exits(t, 143)
		if strings.Contains(j.out.String(), "restarting") {
			t.Errorf("the instance didn't wait:\n%s", &j.out)
		}
	}
	if len(delays) != len(late) {
		t.Errorf("the instances chose the delays %v", delays)
	}
}

// drainArgument makes the test binary run drainingServer.
const drainArgument = "run-draining-server"

// drainingServer reports each SIGTERM. After the first, the server drains for a second, in which a wrapper that doesn't
// wait would exit, and a second signal would arrive. The drain lasts until the file "hold" is gone.
func drainingServer() {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGTERM)
	fmt.Println("serving", os.Getenv("NAME"))
	<-signals
	fmt.Println("draining")
	for held := true; held; time.Sleep(time.Second) {
		held = syscall.Access("hold", 0) == nil
	}
	fmt.Println("drained with", len(signals), "more signals")
}

func TestServiceBelowAShellDrainsUndisturbed(t *testing.T) {
	t.Parallel()
	needsHoldfastCommands(t)
	const register, env = `"$H" register web/a here -- `, `"$H" env /app/ --restart -- `
	for name, wrappers := range map[string]string{"env": env, "register first": register + env, "env first": env + register} {
		for _, when := range []string{"after", "during"} {
			t.Run(name+", stop "+when+" a restart", func(t *testing.T) {
				t.Parallel()
				url, dir := startCluster(t, 1).Members[0].ClientURL, t.TempDir()
				s := &webService{t: t, store: connect(t, url), dir: dir}
				s.configure("", "ann")
				j := startJob(t, dir, `: >hold; `+wrappers+`sh -c '"$WEB" `+drainArgument+`; true' & echo $! >pid; wait $!; echo exited`,
					false, "WEB="+must(os.Executable())(t), "HOLDFAST_ENDPOINTS="+url)
				j.prints(t, "serving ann")
				s.configure("", "bob")
				j.prints(t, "draining")
				want := "draining\ndrained with 0 more signals\n"
				if when == "during" {
					s.signalServer(syscall.SIGTERM)
				}
				must(0, os.Remove(filepath.Join(dir, "hold")))(t)
				if when == "after" {
					j.prints(t, "serving bob")
					s.signalServer(syscall.SIGTERM)
					want += "serving bob\n" + want
				}
				j.prints(t, "exited")
				got := regexp.MustCompile(`(?m)^(drain|serving|exited).*\n`).FindAllString(j.out.String(), -1)
				if strings.Join(got, "") != "serving ann\n"+want+"exited\n" {
					t.Errorf("want each drain to end undisturbed, and before the exit:\n%s", &j.out)
				}
			})
		}
	}
}
