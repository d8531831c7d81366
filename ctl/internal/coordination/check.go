package coordination

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// check is the health check of a registered service.
type check struct {
	script            string // "" without a check
	interval, timeout duration
	failuresMax       int        // the number of failures in a row that deletes the key
	killed            chan error // signals the exit of a killed check, which a hung file system can delay; otherwise nil
}

func (c *check) bind(cmd *cobra.Command) {
	c.interval.Duration = 2 * time.Second
	c.timeout.Duration = 5 * time.Second
	cmd.Flags().StringVar(&c.script, "check", "", "keep the key only while this shell `COMMAND` succeeds")
	cmd.Flags().Var(&c.interval, "check-interval", "pause between two checks")
	cmd.Flags().Var(&c.timeout, "check-timeout", "time after which a check is killed, and counts as failed")
	cmd.Flags().IntVar(&c.failuresMax, "check-failures", 1, "number of failed checks in a row that deletes the key")
}

func (c *check) checkFlags(cmd *cobra.Command) error {
	switch given := cmd.Flags().Changed("check") || cmd.Flags().Changed("check-failures") || c.interval.given || c.timeout.given; {
	case given && strings.TrimSpace(c.script) == "": // as from a script's unset variable
		return errors.New("the check has no command: pass a command such as --check 'curl -fsS http://localhost/health'")
	case c.interval.Duration == 0 || c.timeout.Duration == 0:
		return errors.New("--check-interval or --check-timeout is 0: pass a duration such as 2s")
	case c.failuresMax < 1:
		return errors.New("--check-failures is less than 1: pass a number such as 3")
	}
	return nil
}

// run runs the check once, and returns at the latest after the timeout. The error has the end of the check's output.
func (c *check) run(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, c.timeout.Duration, fmt.Errorf("no result within %v", c.timeout.Duration))
	defer cancel()
	if c.killed != nil {
		select {
		case <-c.killed:
			c.killed = nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	var output outputTail
	cmd := platform.ShellCommand(c.script)
	cmd.Env = conn.WithoutSecrets(os.Environ())
	cmd.Stdout = &output // monitoring plugins print their reason there
	cmd.Stderr = &output
	cmd.WaitDelay = 100 * time.Millisecond // a daemon of the check may keep the pipe open
	result := make(chan error, 1)
	go func() { result <- platform.RunAside(ctx, cmd) }()
	select {
	case <-ctx.Done():
		c.killed = result
		return output.explain(context.Cause(ctx))
	case err := <-result:
		if err == nil || errors.Is(err, exec.ErrWaitDelay) {
			return nil
		}
		return output.explain(err)
	}
}

// outputBytesMax is enough of a check's output for a line of the log.
const outputBytesMax = 500

// outputTail keeps the end of a stream, because an error follows a response's body or a traceback.
type outputTail struct {
	mu    sync.Mutex // a killed check may still write
	bytes []byte
	cut   bool // earlier bytes were dropped
}

func (o *outputTail) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.bytes = append(o.bytes, p...)
	if excess := len(o.bytes) - outputBytesMax; excess > 0 {
		o.bytes = o.bytes[excess:]
		o.cut = true
	}
	return len(p), nil
}

// explain adds the output to err, as one line.
func (o *outputTail) explain(err error) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	line := strings.Join(strings.Fields(string(o.bytes)), " ")
	if line == "" {
		return err
	}
	if o.cut {
		line = "..." + line
	}
	return fmt.Errorf("%w: %s", err, cli.Visible(line))
}
