package examples

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// program is one run of an example.
type program struct {
	t    *testing.T
	cmd  *exec.Cmd
	out  *output
	done chan struct{} // closed when it has ended
}

// output is a program's captured output.
type output struct{ proc.Output }

// lines returns the complete lines printed so far.
func (o *output) lines() []string {
	text := o.String()
	if i := strings.LastIndexByte(text, '\n'); i >= 0 {
		return strings.Split(text[:i], "\n")
	}
	return nil
}

// goProgram starts a Go example.
func (c *cluster) goProgram(t *testing.T, name string, args ...string) *program {
	t.Helper()
	return c.launch(t, exec.Command(filepath.Join(built, name), c.withEndpoints(args)...))
}

// withEndpoints puts the flag for the endpoints behind the subcommand, if there is one.
func (c *cluster) withEndpoints(args []string) []string {
	if len(args) == 0 || strings.HasPrefix(args[0], "-") {
		return append([]string{c.endpoints()}, args...)
	}
	return append([]string{args[0], c.endpoints()}, args[1:]...)
}

// launch starts a program with the variables that lead to the cluster.
func (c *cluster) launch(t *testing.T, cmd *exec.Cmd) *program {
	t.Helper()
	cmd.Env = append(os.Environ(), "ENDPOINTS="+strings.Join(c.Cluster.Endpoints(), ","))
	cmd.Env = append(cmd.Env, c.env...)
	return launch(t, cmd)
}

// with returns the cluster with more variables for its programs.
func (c *cluster) with(env ...string) *cluster {
	return &cluster{Cluster: c.Cluster, Client: c.Client, env: slices.Concat(c.env, env)}
}

func launch(t *testing.T, cmd *exec.Cmd) *program {
	t.Helper()
	p := &program{t: t, cmd: cmd, out: &output{}, done: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = p.out, p.out
	cmd.SysProcAttr = platform.ChildAttributes(0)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { _ = cmd.Wait(); close(p.done) }()
	t.Cleanup(func() {
		p.kill()
		if t.Failed() {
			t.Logf("%s printed:\n%s", strings.Join(cmd.Args, " "), p.out)
		}
	})
	return p
}

// kill sends SIGKILL to the program and its child processes.
func (p *program) kill() {
	_ = platform.SignalGroup(p.cmd.Process, syscall.SIGKILL)
	<-p.done
}

// killAlone sends SIGKILL to the program only; its child processes go on.
func (p *program) killAlone() {
	_ = p.cmd.Process.Kill()
	<-p.done
}

// stop sends SIGINT to the program, and waits until it ends.
func (p *program) stop() {
	p.t.Helper()
	if err := p.cmd.Process.Signal(os.Interrupt); err != nil {
		p.t.Fatal(err)
	}
	p.wait()
}

// terminate sends SIGTERM to the program, and waits until it ends.
func (p *program) terminate() {
	p.t.Helper()
	if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		p.t.Fatal(err)
	}
	p.wait()
}

// ended reports whether the program has ended.
func (p *program) ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// wait returns the program's exit code when it has ended by itself.
func (p *program) wait() int {
	p.t.Helper()
	const within = 3 * time.Minute // Maven may need two on an overloaded machine
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	select {
	case <-p.done:
		return p.cmd.ProcessState.ExitCode()
	case <-ctx.Done():
		p.t.Fatalf("%s has not ended in %v; it printed:\n%s", p.cmd.Args[0], within, p.out)
		return -1
	}
}

// succeed waits until the program ends, which it must do with exit code 0, and returns its output.
func (p *program) succeed() string {
	p.t.Helper()
	if code := p.wait(); code != 0 {
		p.t.Fatalf("%s ended with %d:\n%s", strings.Join(p.cmd.Args, " "), code, p.out)
	}
	return p.out.String()
}

// awaitOutput waits for words in the program's output.
func (p *program) awaitOutput(words string) {
	p.t.Helper()
	poll.Within(p.t, poll.Limit, func() error {
		if out := p.out.String(); !strings.Contains(out, words) {
			return fmt.Errorf("%s has not printed %q, but:\n%s", p.cmd.Args[0], words, out)
		}
		return nil
	})
}

// matching returns the rest of each line that begins with the prefix.
func (p *program) matching(prefix string) (rest []string) {
	for _, line := range p.out.lines() {
		if r, ok := strings.CutPrefix(line, prefix); ok {
			rest = append(rest, r)
		}
	}
	return rest
}
