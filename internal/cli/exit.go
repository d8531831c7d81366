package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Exit codes; 64 and up are those of BSD's sysexits.h.
const (
	ExitNo          = 1
	ExitUsage       = 64
	ExitData        = 65
	ExitUnavailable = 69
	ExitDisk        = 74
	ExitConfig      = 78
)

// The exit codes of a shell for a command that can't start.
const (
	ExitNotExecutable = 126
	ExitNoCommand     = 127
)

// ExitError is an error with the process's exit code.
type ExitError struct {
	Code int
	err  error
}

func (e *ExitError) Error() string { return e.err.Error() }
func (e *ExitError) Unwrap() error { return e.err }

// ExitWith attaches an exit code to err. It returns nil if err is nil.
func ExitWith(code int, err error) error {
	if err == nil {
		return nil
	}
	return &ExitError{code, err}
}

// ErrSilent marks an exit code that needs no message.
var ErrSilent = errors.New("nonzero exit code")

// ExitSilently passes on the exit code of a child process or a signal. It returns nil for 0.
func ExitSilently(code int) error {
	if code == 0 {
		return nil
	}
	return ExitWith(code, ErrSilent)
}

// Run adapts f to cobra and gives each of its errors an exit code. Errors without
// one come from cobra itself, and are about the command line.
func Run(f func(cmd *cobra.Command, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		err := f(cmd, args)
		var known *ExitError
		if err == nil || errors.As(err, &known) {
			return err
		}
		return ExitWith(codeOf(err), err)
	}
}

// ExactArgs requires n arguments; its error includes the usage line.
func ExactArgs(n int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == n {
			return nil
		}
		return fmt.Errorf("wrong number of arguments (got %d, want %d); usage: %s", len(args), n, cmd.UseLine())
	}
}

// ExitCode is the process's exit code after err.
func ExitCode(err error) int {
	if known, ok := errors.AsType[*ExitError](err); ok {
		return known.Code
	}
	return ExitUsage
}

// codeOf returns the exit code for a client's error.
func codeOf(err error) int {
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return ExitUnavailable
	case status.Code(err) == codes.Unavailable, status.Code(err) == codes.DeadlineExceeded:
		return ExitUnavailable
	default:
		return ExitNo
	}
}
