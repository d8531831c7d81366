package main

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/sim/laboratory/active"
	"github.com/holdfast-db/holdfast/sim/laboratory/runlimit"
)

const (
	memoryMax = 2 << 30
	// controlCPUMax limits a run without a mutant. With a mutant, a run gets slowdownMax times as long as its control
	// took, plus cpuMargin.
	controlCPUMax = 5 * time.Minute
	slowdownMax   = 10
	cpuMargin     = 3 * time.Second
)

// program is the simulators or a package's tests, compiled with the sample's mutants. Each of its runs is a process of its own,
// so that a run that panics, loops or corrupts memory affects no other run.
type program struct {
	binary  string
	pkg     string // the package whose tests the program runs; "" for the simulators
	runs    []string
	journal *journal
}

// execution is the outcome of one run, with or without a mutant.
type execution struct {
	Run     string        `json:"run"`
	Mutant  int           `json:"mutant,omitempty"`
	Failure string        `json:"failure,omitempty"` // "" if the run passed
	CPU     time.Duration `json:"cpu"`
	// Reach has an element for each mutant that a control has reached: 1 + log₂ of the number of times.
	Reach map[int]int `json:"reach,omitempty"`
}

// newSimulators compiles the player. Its runs are the corpus, the scenarios and some seeds of each mode.
func newSimulators(o *overlay, seeds int) (*program, error) {
	binary, err := o.compile(home+"/player", "build")
	if err != nil {
		return nil, err
	}
	return newProgram(binary, "", "-list", fmt.Sprint(seeds))
}

// newTests compiles a package's tests. Each test, example and fuzz target that matches the pattern is a run.
func newTests(o *overlay, pkg, pattern string) (*program, error) {
	binary, err := o.compile(pkg, "test", "-c", "-vet=off")
	if err != nil {
		return nil, err
	}
	return newProgram(binary, pkg, "-test.list", pattern)
}

func newProgram(binary, pkg string, listArgs ...string) (*program, error) {
	list, err := output(binary, listArgs...)
	if err != nil {
		return nil, err
	}
	code, err := os.ReadFile(binary)
	if err != nil {
		return nil, err
	}
	j, err := openJournal(binary+".ndjson", fmt.Sprintf("%x", sha256.Sum256(code)))
	runs := filter(strings.Split(list, "\n"), func(run string) bool { return run != "" && !strings.HasPrefix(run, "Benchmark") })
	return &program{binary: binary, pkg: pkg, runs: runs, journal: j}, err
}

func (p *program) subject() string {
	if p.pkg == "" {
		return "the simulators"
	}
	return "the tests of " + p.pkg
}

// control executes a run without a mutant, and records the mutants that the run reaches.
func (p *program) control(run string) (execution, error) {
	return p.journal.once(run, 0, func() (execution, error) { return p.execute(run, 0, controlCPUMax) })
}

// mutated repeats a control's run with a mutant.
func (p *program) mutated(control execution, m *mutant) (execution, error) {
	return p.journal.once(control.Run, m.number, func() (execution, error) {
		return p.execute(control.Run, m.number, slowdownMax*control.CPU+cpuMargin)
	})
}

func (p *program) execute(run string, mutant int, cpuMax time.Duration) (execution, error) {
	e := execution{Run: run, Mutant: mutant}
	dir, err := os.MkdirTemp("", "holdfast-mutant-")
	if err != nil {
		return e, err
	}
	defer os.RemoveAll(dir)
	c := p.command(run, dir)
	limitFile := filepath.Join(dir, "limit")
	c.Env = append(c.Env, runlimit.Environment(limitFile, cpuMax, memoryMax)...)
	c.Env = append(c.Env, fmt.Sprint(active.MutantVariable, "=", mutant))
	reachFile := filepath.Join(dir, "reach")
	if mutant == 0 {
		c.Env = append(c.Env, active.ReachVariable+"="+reachFile)
	}
	if err := os.WriteFile(reachFile, nil, 0o600); err != nil {
		return e, err
	}
	out, err := c.CombinedOutput()
	var exit *exec.ExitError
	if errors.As(err, &exit) && exit.Exited() { // a signal, such as an interrupt, is no verdict
		limit, _ := os.ReadFile(limitFile) // the file exists only if a limit was exceeded
		e.Failure = cmp.Or(summarize(limit), summarize(out), exit.Error())
	} else if err != nil {
		return e, fmt.Errorf("%s: %w", c, err)
	}
	e.CPU = c.ProcessState.UserTime() + c.ProcessState.SystemTime()
	e.Reach, err = readReach(reachFile)
	return e, err
}

func (p *program) command(run, temporary string) *exec.Cmd {
	c := exec.Command(p.binary, "--", run)
	settings := []string{"GOMAXPROCS=1"}
	if p.pkg != "" {
		c = exec.Command(p.binary, "-test.failfast", "-test.run", "^"+run+"$")
		c.Dir = p.pkg
		settings = []string{"TMPDIR=" + temporary, "RAPID_SEED=1", "RAPID_NOFAILFILE=true", "RAPID_SHRINKTIME=1ms"}
	}
	c.Env = append(c.Environ(), settings...)
	return c
}

// details matches the time and the values in a simulator's failure, and the duration in a test's failure.
var details = regexp.MustCompile(`( at [0-9.]+s)?: .*| \([0-9.]+s\)$`)

// summarize returns the name of the check, test or limit on the first line of a failed run's output.
func summarize(out []byte) string {
	line, _, _ := bytes.Cut(bytes.TrimSpace(out), []byte("\n"))
	text := string(line)
	for _, class := range []string{"crashed: ", "unsafe: ", "stuck: ", "--- FAIL: "} {
		text = strings.TrimPrefix(text, class)
	}
	return details.ReplaceAllString(text, "")
}

func readReach(name string) (map[int]int, error) {
	b, err := os.ReadFile(name)
	reach := map[int]int{}
	for ; len(b) >= 2; b = b[2:] {
		reach[int(b[0])|int(b[1])<<8]++
	}
	return reach, err
}
