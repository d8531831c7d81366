package rebuild

import (
	"context"
	"errors"
	"regexp"
	"sync"
	"syscall"

	"github.com/holdfast-db/holdfast/internal/base/platform"
)

// SimulatorPackage is a program with only the command `holdfast sim`.
const SimulatorPackage = "./sim/simcmd/internal/simulator"

// MutantError means that a mutant is unknown, or can't be simulated.
type MutantError struct{ Reason string }

func (e *MutantError) Error() string { return e.Reason }

// refusal matches the output of `go run` if sim/mutants exits with its code for a MutantError.
var refusal = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?m)^mutants: (.*?)\r?\nexit status 64\z`) })

// Mutants runs the command sim/mutants, which has the list of mutants, and returns its output. The command is in
// its own process group, so the caller must end ctx at Ctrl-C.
func (t *Tree) Mutants(ctx context.Context, args ...string) (string, error) {
	dir, err := t.Dir()
	if err != nil {
		return "", err
	}
	c := goCommand(ctx, dir, "off", append([]string{"run", "./sim/mutants"}, args...)...)
	// The command starts another go command, whose compilers would outlive a signal to the first process alone.
	c.SysProcAttr = platform.ChildAttributes(syscall.SIGKILL)
	c.Cancel = func() error { return platform.SignalGroup(c.Process, syscall.SIGINT) }
	out, err := outputOf(ctx, c)
	if failed := new(GoError); errors.As(err, &failed) {
		if m := refusal().FindStringSubmatch(failed.Output); m != nil {
			return "", &MutantError{m[1]}
		}
	}
	return string(out), err
}

// BuildMutant compiles RunnerPackage or SimulatorPackage with a mutant, into the file program.
func (t *Tree) BuildMutant(ctx context.Context, bug, pkg, program string) error {
	_, err := t.Mutants(ctx, "-bug="+bug, "-package", pkg, "-build", program)
	return err
}
