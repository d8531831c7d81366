package cli

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"
)

// EndSignals returns the signals that stop a command gracefully. SIGHUP is left out if the process started with it
// ignored, as under nohup, because subscribing to the signal would undo that.
func EndSignals() []os.Signal {
	signals := []os.Signal{syscall.SIGTERM, syscall.SIGINT}
	if !signal.Ignored(syscall.SIGHUP) {
		signals = append(signals, syscall.SIGHUP)
	}
	return signals
}

// SurviveClosedOutput keeps a service running after the reader of its standard output or error has exited. Writes
// then fail instead.
func SurviveClosedOutput() { signal.Ignore(syscall.SIGPIPE) }

// UntilSignal returns a context that is canceled by any of EndSignals.
func UntilSignal(parent context.Context) (context.Context, context.CancelFunc) {
	return signal.NotifyContext(parent, EndSignals()...)
}

// CommandContext is the command's context; tests start commands without one.
func CommandContext(c *cobra.Command) context.Context {
	if ctx := c.Context(); ctx != nil {
		return ctx
	}
	return context.Background()
}
