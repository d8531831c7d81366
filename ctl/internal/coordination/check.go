package coordination

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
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
	killed            chan error // signals the exit of a killed check, which a hung file system can delay; otherwise nil
}

func (c *check) bind(cmd *cobra.Command) {
	c.interval.Duration = 2 * time.Second
	c.timeout.Duration = 5 * time.Second
	cmd.Flags().StringVar(&c.script, "check", "", "keep the key only while this shell `COMMAND` succeeds")
	cmd.Flags().Var(&c.interval, "check-interval", "pause between two checks")
	cmd.Flags().Var(&c.timeout, "check-timeout", "time after which a check is killed, and counts as failed")
}

func (c *check) checkFlags(cmd *cobra.Command) error {
	switch given := cmd.Flags().Changed("check") || c.interval.given || c.timeout.given; {
	case given && strings.TrimSpace(c.script) == "": // as from a script's unset variable
		return errors.New("the check has no command: pass a command such as --check 'curl -fsS http://localhost/health'")
	case c.interval.Duration == 0 || c.timeout.Duration == 0:
		return errors.New("--check-interval or --check-timeout is 0: pass a duration such as 2s")
	}
	return nil
}

// run runs the check once, and returns at the latest after the timeout. The error has the check's first message.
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
	var stderr firstBytes
	cmd := platform.ShellCommand(c.script)
	cmd.Env = conn.WithoutSecrets(os.Environ())
	cmd.Stderr = &stderr
	cmd.WaitDelay = 100 * time.Millisecond // a daemon of the check may keep the pipe open
	result := make(chan error, 1)
	go func() { result <- platform.RunAside(ctx, cmd) }()
	select {
	case <-ctx.Done():
		c.killed = result
		return context.Cause(ctx)
	case err := <-result:
		if err == nil || errors.Is(err, exec.ErrWaitDelay) {
			return nil
		}
		if line, _, _ := bytes.Cut(bytes.TrimSpace(stderr), []byte("\n")); len(line) > 0 {
			return fmt.Errorf("%w: %s", err, cli.Visible(string(line)))
		}
		return err
	}
}

// firstBytes keeps enough of a stream for a line of the log.
type firstBytes []byte

func (b *firstBytes) Write(p []byte) (int, error) {
	*b = append(*b, p[:min(len(p), 300-len(*b))]...)
	return len(p), nil
}
