// Package external runs a consensus protocol that is written in any language. The program exchanges JSON lines with the
// simulator on stdin and stdout; docs/lab/external.md is the specification.
//
//	program.go   the manifest, the build, and the idle processes
//	process.go   one process: its pipes and its stderr
//	limits.go    the time and memory of a process, and the stack of a process that hangs
//	session.go   the use of a process by one run or search, and the faults of a program
//	node.go      the calls of a consensus.Node as lines
//	features.go  the optional methods of that Node
//	reply.go     the parser of replies
//	dialog.go    the use of a process for other calls, in the labs "store" and "service"
//	canonical.go the one text of equal messages and records
package external

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/base/textfile"
	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/laboratory/remote"
)

// ManifestFile says how to build and run the program in its directory.
const ManifestFile = "protocol.json"

type manifest struct {
	Build []string `json:"build"`
	Run   []string `json:"run"`
	Lab   string   `json:"lab"`
}

// IsProgram reports whether a directory has a manifest.
func IsProgram(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, ManifestFile))
	return err == nil
}

// InvalidError means that a program can't be used because of its own files: its manifest, its build or its first reply.
type InvalidError struct{ Text string }

func (e *InvalidError) Error() string { return e.Text }

// Program is a directory with a manifest. Each concurrent run has a process of its own, which later runs use again.
type Program struct {
	dir     string
	command []string
	hello   hello

	mu      sync.Mutex
	running map[*process]bool // nil after Close
	idle    []*process
}

// Open builds the program and starts its first process. The caller must call Close.
func Open(ctx context.Context, dir string) (*Program, error) {
	m, err := readManifest(filepath.Join(dir, ManifestFile))
	if err != nil {
		return nil, err
	}
	if len(m.Build) > 0 {
		if err := build(ctx, dir, m.Build); err != nil {
			return nil, err
		}
	}
	p := &Program{dir: dir, command: m.Run, running: map[*process]bool{}}
	first, hello, err := p.start(ctx)
	if err != nil {
		return nil, cmp.Or(ctx.Err(), err)
	}
	p.hello, p.idle = hello, []*process{first}
	return p, nil
}

func readManifest(name string) (m manifest, err error) {
	data, err := os.ReadFile(name)
	if err != nil {
		return m, err
	}
	text, err := textfile.Decode(data)
	if err == nil {
		err = decodeStrictly([]byte(text), &m)
	}
	if err == nil && len(m.Run) == 0 {
		err = errors.New(`"run" is missing or empty`)
	}
	if err != nil {
		return m, &InvalidError{fmt.Sprintf(`%s: %v; write each command as a list of words, as in {"build": ["javac", "Raft.java"], "run": ["java", "Raft"]}`, name, err)}
	}
	return m, nil
}

// command returns a command whose whole process group ends with ctx.
func command(ctx context.Context, dir string, words []string) *exec.Cmd {
	c := exec.CommandContext(ctx, words[0], words[1:]...)
	c.Dir, c.SysProcAttr = dir, platform.ChildAttributes(syscall.SIGKILL)
	c.Cancel = func() error { return platform.SignalGroup(c.Process, syscall.SIGKILL) }
	// Python would order a set of strings differently in each process, so a seed would not repeat in the next command.
	c.Env = append(c.Environ(), "PYTHONHASHSEED=0")
	c.Env = append(c.Env, "NODE_OPTIONS=--trace-sigint "+os.Getenv("NODE_OPTIONS")) // see stackSignal
	// Java would let its garbage grow with the machine's memory. The user's options come later, and so take precedence.
	c.Env = append(c.Env, "JDK_JAVA_OPTIONS=-XX:MaxNewSize=32m "+os.Getenv("JDK_JAVA_OPTIONS"))
	return c
}

func startCommand(c *exec.Cmd) error {
	if err := c.Start(); err != nil {
		return fmt.Errorf("%w; install that program, or correct \"build\" or \"run\" in %s", err, filepath.Join(c.Dir, ManifestFile))
	}
	platform.Adopt(c.Process)
	return nil
}

const buildTimeMax = 10 * time.Minute

func build(ctx context.Context, dir string, words []string) error {
	limited, cancel := context.WithTimeout(ctx, buildTimeMax)
	defer cancel()
	var output head
	c := command(limited, dir, words)
	c.Stdout, c.Stderr, c.WaitDelay = &output, &output, time.Second
	if err := startCommand(c); err != nil {
		return err
	}
	err := c.Wait()
	_ = c.Cancel() // ends the children that the build has left behind
	switch {
	case ctx.Err() != nil || c.ProcessState.Success():
		return ctx.Err()
	case limited.Err() != nil:
		err = fmt.Errorf("it did not end within %v", buildTimeMax)
	}
	return &InvalidError{strings.TrimSpace(fmt.Sprintf("the build %q failed: %v\n%s", strings.Join(words, " "), err, printable(string(output))))}
}

// head keeps the beginning of a build's output, which has the first error.
type head []byte

func (h *head) Write(p []byte) (int, error) {
	const bytesMax = 32 << 10
	*h = append(*h, p[:min(len(p), bytesMax-len(*h))]...)
	return len(p), nil
}

// Protocol returns the program as a protocol. Its runs fail once ctx has ended.
func (p *Program) Protocol(ctx context.Context) consensus.Protocol {
	h := &p.hello
	return consensus.Protocol{
		Name: h.Name, Params: h.Params, NotRaft: h.NotRaft, Majorities: h.Majorities,
		New: func() consensus.Node { return withFeatures(&node{program: p, ctx: ctx}) },
	}
}

var errClosed = errors.New("the command was interrupted")

// startTimeMax allows for a runtime that compiles the program at every start.
const startTimeMax = time.Minute

// start starts a process, and exchanges the first lines.
func (p *Program) start(ctx context.Context) (_ *process, h hello, err error) {
	proc, err := startProcess(p.dir, p.command)
	if err != nil {
		return nil, h, err
	}
	p.mu.Lock()
	closed := p.running == nil
	if !closed {
		p.running[proc] = true
	}
	p.mu.Unlock()
	if closed {
		proc.close()
		return nil, h, errClosed
	}
	s := &session{program: p, process: proc, ctx: ctx, limit: startTimeMax}
	s.input = []byte(remote.Hello)
	s.exchange(func(line []byte) error { return h.parse(line) })
	if s.fault != nil {
		p.end(proc)
		return nil, h, &InvalidError{s.fault.Text}
	}
	return proc, h, nil
}

// acquire returns an idle process, or else a new process.
func (p *Program) acquire(ctx context.Context) (proc *process, err error) {
	p.mu.Lock()
	if last := len(p.idle) - 1; last >= 0 {
		proc, p.idle = p.idle[last], p.idle[:last]
	}
	p.mu.Unlock()
	if proc == nil {
		proc, _, err = p.start(ctx)
	}
	return proc, err
}

func (p *Program) release(proc *process) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.running[proc] && proc.stopping.Load() == nil {
		p.idle = append(p.idle, proc)
	}
}

func (p *Program) end(proc *process) {
	proc.close()
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.running, proc)
}

// EndIdle ends the processes that no run uses, which frees their memory.
func (p *Program) EndIdle() {
	p.mu.Lock()
	idle := p.idle
	p.idle = nil
	p.mu.Unlock()
	for _, proc := range idle {
		p.end(proc)
	}
}

// Close ends all processes, and their children.
func (p *Program) Close() {
	p.mu.Lock()
	running := slices.Collect(maps.Keys(p.running))
	p.running, p.idle = nil, nil
	p.mu.Unlock()
	for _, proc := range running {
		proc.close()
	}
}
