package coordination

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/faultnet"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// programVariable makes the test binary run its arguments as holdfast does. Its value is the path of the binary.
const programVariable = "COORDINATION_TEST_PROGRAM"

func TestMain(m *testing.M) {
	if os.Getenv(programVariable) == "" {
		if signal.Ignored(syscall.SIGHUP) { // under nohup; children inherit an ignored signal, but not a handler
			signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
		}
		must(0, proc.WaitInParallel())
		os.Exit(m.Run())
	}
	uptime = uptimeWithSuspends
	root := holdfast.Root()
	root.SetArgs(os.Args[1:])
	if err := root.Execute(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(cli.ExitCode(err))
	}
}

// fixture is a cluster, and a working directory for commands.
type fixture struct {
	*servertest.Cluster
	t   *testing.T
	dir string
}

func start(t *testing.T, members int) fixture {
	t.Parallel()
	return fixture{servertest.Start(t, members, func(c *server.Config) { c.BcryptCost, c.AuthTokenTTL = 4, 1 }), t, t.TempDir()}
}

// proxy returns an address of a member, and a function that silently stops its traffic, as if the member were paused.
func (f fixture) proxy(member int) (address string, cut func()) {
	network, d := faultnet.NewProxies(), faultnet.Direction{From: 1, To: 0}
	f.t.Cleanup(network.Close)
	address = must(network.Add(d.To, f.Addr(member), func(*net.TCPConn) int { return d.From }))
	return address, func() { network.SetCut(true, false, d, d.Reverse()) }
}

type process struct {
	*exec.Cmd
	t      *testing.T
	input  *os.File // closed at the end of the test
	output proc.Output
	exited atomic.Bool
}

// run starts holdfast, with a shell script as its COMMAND unless the script is empty.
func (f fixture) run(args, script string) *process {
	cmd := exec.Command(must(os.Executable()), strings.Fields(args)...)
	if script != "" {
		cmd.Args = append(cmd.Args, "--", "sh", "-c", script)
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	near, far := connection()
	return f.launch(cmd, near, far)
}

func connection() (near, far *os.File) {
	ends := must(unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0))
	must(0, unix.SetNonblock(ends[0], true)) // so that Close interrupts a read
	return os.NewFile(uintptr(ends[0]), "test"), os.NewFile(uintptr(ends[1]), "command")
}

// launch starts cmd with the far end of a connection as its standard streams.
func (f fixture) launch(cmd *exec.Cmd, near, far *os.File) *process {
	defer far.Close()
	p := &process{Cmd: cmd, t: f.t, input: near}
	cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr = f.dir, far, far, far
	cmd.Env = append(os.Environ(), programVariable+"="+must(os.Executable()),
		"HOLDFAST_ENDPOINTS="+strings.Join(f.Endpoints(), ","), "HOLDFAST_COMMAND_TIMEOUT=1m")
	must(0, cmd.Start())
	go io.Copy(&p.output, near)
	go func() { _ = cmd.Wait(); p.exited.Store(true) }()
	f.t.Cleanup(func() {
		_ = cmd.Process.Kill()
		near.Close()
		if f.t.Failed() {
			f.t.Logf("%q:\n%s", cmd.Args[1:], &p.output)
		}
	})
	return p
}

// prints waits for output that matches pattern, and returns the last group of the match.
func (p *process) prints(pattern string) string {
	p.t.Helper()
	var match []string
	re := regexp.MustCompile(pattern)
	poll.Until(p.t, pattern, func() bool { match = re.FindStringSubmatch(p.output.String()); return match != nil })
	return match[len(match)-1]
}

func (p *process) exits(want int) {
	p.t.Helper()
	poll.Until(p.t, "the exit", p.exited.Load)
	if p.ProcessState.ExitCode() != want {
		p.t.Fatalf("%v, want exit code %d", p.ProcessState, want)
	}
}

func (p *process) send(text string)        { must(p.input.WriteString(text)) }
func (p *process) signal(s syscall.Signal) { must(0, p.Process.Signal(s)) }
