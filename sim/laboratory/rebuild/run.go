package rebuild

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/base/procusage"
	"github.com/holdfast-db/holdfast/sim/laboratory/runlimit"
)

// Runner is the file name of a build of RunnerPackage. Each call starts a process, so that no run affects another.
type Runner string

// Run selects the name of a lab's unit check, the text of a scenario, or else a seed with the permitted faults,
// separated by commas.
type Run struct {
	Unit   string `json:"unit,omitempty"`
	Text   string `json:"text,omitempty"`
	Seed   uint64 `json:"seed,omitempty"`
	Faults string `json:"faults,omitempty"`
}

// Outcome is the result of a Run.
type Outcome struct {
	Verdict string // the name of a sim.Class
	Check   string
	Reason  string
	Events  uint64
	At      int64 // the simulated time of the failure, µs
	// Output is the end of the process's standard output and error.
	Output string `json:"-"`
}

// Aborted is the error for a process that ended without a result.
type Aborted struct {
	// Limit is set if the process exceeded a limit. Otherwise it exited, or the Go runtime ended it.
	Limit  bool
	Reason string
	Stacks string
	Output string
}

func (e *Aborted) Error() string { return e.Reason }

// The CPU time of one process. A hint repeats a run many times.
const (
	judgeCPU = 20 * time.Second
	filmCPU  = time.Minute
	hintCPU  = 10 * time.Minute
	// elapsedFactor bounds the elapsed time, for a process that sleeps or whose watchdog doesn't run.
	elapsedFactor = 60
)

// memoryMax applies to a process whose context has no budget.
const memoryMax = 1 << 30

// Judge simulates a run.
func (r Runner) Judge(ctx context.Context, run Run) (o Outcome, err error) {
	o.Output, err = r.call(ctx, "judge", judgeCPU, run, &o)
	return o, err
}

// Film answers an explore.Request with an explore.Answer.
func (r Runner) Film(ctx context.Context, request, answer any) error {
	_, err := r.call(ctx, "film", filmCPU, request, answer)
	return err
}

// Stage answers a stage.Job with a stage.Outcome, and returns the end of the process's output.
func (r Runner) Stage(ctx context.Context, job, outcome any) (output string, err error) {
	return r.call(ctx, "stage", judgeCPU, job, outcome)
}

// Store is Stage for a store.Job.
func (r Runner) Store(ctx context.Context, job, outcome any) (output string, err error) {
	return r.call(ctx, "store", judgeCPU, job, outcome)
}

// Service is Stage for a cluster.Job.
func (r Runner) Service(ctx context.Context, job, outcome any) (output string, err error) {
	return r.call(ctx, "service", judgeCPU, job, outcome)
}

// Hint says in words which faults a failing seed needs.
func (r Runner) Hint(ctx context.Context, run Run) (text string, err error) {
	_, err = r.call(ctx, "hint", hintCPU, run, &text)
	return text, err
}

// Response is the content of the runner's result file.
type Response struct {
	Value any
	Error string
}

// call runs one job. The result travels in a file, because the simulated code may print.
func (r Runner) call(ctx context.Context, job string, cpu time.Duration, request, value any) (output string, err error) {
	input, err := json.Marshal(request)
	if err != nil {
		return "", err
	}
	dir, err := os.MkdirTemp(filepath.Dir(string(r)), "run-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	result, report := filepath.Join(dir, "result"), filepath.Join(dir, "report")
	limited, cancel := context.WithTimeout(ctx, elapsedFactor*cpu)
	defer cancel()
	var printed tail
	budget := cmp.Or(runlimit.BudgetOf(ctx), &runlimit.Budget{Memory: memoryMax})
	c := exec.CommandContext(limited, string(r), job, result)
	c.Dir, c.Stdin, c.Stdout, c.Stderr = dir, bytes.NewReader(input), &printed, &printed
	c.Env = append(c.Environ(), runlimit.Environment(report, cpu, budget.Memory)...)
	c.Env = append(c.Env, CrashEnvironment())
	c.SysProcAttr, c.WaitDelay = platform.ChildAttributes(syscall.SIGKILL), 10*time.Second
	if err := c.Start(); err != nil {
		return "", err
	}
	platform.Adopt(c.Process)
	outOfMemory := waitWithin(c, budget.Memory+budget.Memory/8)
	output = printed.String()
	if ctx.Err() != nil {
		return output, ctx.Err()
	}
	if text, err := os.ReadFile(report); err == nil || outOfMemory {
		reason, stacks, _ := strings.Cut(string(text), "\n")
		if memory := runlimit.MemoryReason(budget.Memory); outOfMemory || reason == memory {
			reason = memory
			budget.OutOfMemory.Store(true)
		}
		return output, &Aborted{Limit: true, Reason: reason, Stacks: stacks, Output: output}
	}
	response := Response{Value: value}
	if text, err := os.ReadFile(result); err != nil || json.Unmarshal(text, &response) != nil {
		if limited.Err() != nil {
			return output, &Aborted{Limit: true, Reason: fmt.Sprintf("the run did not finish within %v", elapsedFactor*cpu), Output: output}
		}
		return output, exited(c.ProcessState, output)
	}
	if response.Error != "" {
		return output, errors.New(response.Error)
	}
	return output, nil
}

// waitWithin waits for a process, and kills the process if its resident memory exceeds a limit. The process's own watchdog
// gives a stack, but can be late: the Go runtime suspends that watchdog while a collection waits for a large copy.
func waitWithin(c *exec.Cmd, memory int64) (killed bool) {
	exited := make(chan error, 1)
	go func() { exited <- c.Wait() }()
	for {
		select {
		case <-exited: // the files and ProcessState tell how the process ended
			return killed
		case <-time.After(procusage.Interval):
			if u, err := procusage.Of(c.Process.Pid); err == nil && u.RSSBytes > memory && !killed {
				killed = c.Process.Kill() == nil
			}
		}
	}
}

// exited describes a process that ended early, with the Go runtime's message if there is one.
func exited(state *os.ProcessState, output string) *Aborted {
	for _, mark := range []string{"fatal error: ", "panic: "} {
		if i := strings.LastIndex("\n"+output, "\n"+mark); i >= 0 {
			reason, stacks, _ := strings.Cut(output[i:], "\n")
			crash := ParseCrash(stacks)
			if crash.Seed != "" {
				reason += " (seed " + crash.Seed + ")"
			}
			if crash.Recursion != "" {
				reason += "; look for endless recursion"
			}
			printed, _, _ := strings.Cut(output[:i], "runtime: goroutine stack exceeds ")
			return &Aborted{Reason: reason, Stacks: stacks, Output: printed}
		}
	}
	return &Aborted{Reason: fmt.Sprintf("the process ended before the run did (%v)", state), Output: output}
}

// tailBytes has room for the Go runtime's report of a stack overflow.
const tailBytes = 64 << 10

// tail keeps the last tailBytes that are written to it.
type tail struct{ text []byte }

func (t *tail) Write(p []byte) (int, error) {
	if t.text = append(t.text, p...); len(t.text) > 2*tailBytes {
		t.text = append(t.text[:0], t.text[len(t.text)-tailBytes:]...)
	}
	return len(p), nil
}

func (t *tail) String() string { return string(t.text[max(0, len(t.text)-tailBytes):]) }
