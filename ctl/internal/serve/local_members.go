package serve

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// localCluster supervises the members of "holdfast local". Only one goroutine uses a localCluster.
type localCluster struct {
	*localOptions
	lines    *lineWriter
	terminal bool     // a person reads the output
	children []*child // each member's latest process
	exits    chan int // has room for the index of each member
	restart  string   // the command that starts the exited members; "" before the summary, or if none is to be shown
}

// child is one member's process.
type child struct {
	*proc.Process
	exited bool // the exit has been reported
}

const (
	// quietStartMax is how long the start may take before its log records are shown.
	quietStartMax = 10 * time.Second
	// childStopTimeout is how long a member may take to stop before it is killed.
	childStopTimeout = 15 * time.Second
)

// run starts the members, and returns after ctx has ended, or when all members have exited.
func (c *localCluster) run(ctx context.Context) error {
	restarts := make(chan os.Signal, 1)
	canRestart := notifyRestart(restarts)
	defer signal.Stop(restarts)
	defer c.lines.release(everyLine)
	defer func() { stopChildren(c.children, childStopTimeout) }()
	advice := c.reuseAdvice() // before the members create their directories
	for i := range c.nodes {
		started, err := c.start(i)
		if err != nil {
			return err
		}
		c.children = append(c.children, started)
	}
	ready, slow := c.whenReady(ctx), time.After(quietStartMax)
	for {
		select {
		case <-ready:
			slow = nil
			if c.terminal && canRestart {
				c.restart = fmt.Sprint("kill -USR1 ", os.Getpid())
			}
			c.lines.release(isWarning)
			c.lines.write(c.summary())
		case <-slow:
			c.lines.release(everyLine)
			c.lines.write(advice)
		case i := <-c.exits:
			if ctx.Err() != nil { // a supervisor may signal the members too
				continue
			}
			if err := c.reportExit(i); err != nil {
				return err
			}
		case <-restarts:
			c.startExited()
		case <-ctx.Done():
			c.lines.release(everyLine)
			c.lines.write("stopping all members\n")
			return nil
		}
	}
}

func (c *localCluster) start(i int) (*child, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(self, c.args(i)...)
	cmd.SysProcAttr = platform.ChildAttributes(syscall.SIGTERM) // this process stops the members in order
	cmd.Stdout, cmd.Stderr = c.lines.prefixed(i, c.name(i)), c.lines.prefixed(i, c.name(i))
	cmd.WaitDelay = time.Second
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	process := proc.Watch(cmd)
	go func() {
		_ = process.Wait() // reportExit prints the result
		c.exits <- i
	}()
	return &child{Process: process}, nil
}

// reportExit returns an error if no member is left.
func (c *localCluster) reportExit(i int) error {
	c.children[i].exited = true
	c.lines.release(everyLine) // the records tell why a start has failed
	text := fmt.Sprintf("%s exited (%v)", c.name(i), endOf(c.children[i].Wait()))
	if !slices.ContainsFunc(c.children, func(other *child) bool { return !other.exited }) {
		c.lines.write(text + "\n")
		return errors.New("all members have exited")
	}
	text += "; the other members keep running\n"
	if c.restart != "" {
		text += fmt.Sprintf("To start %s again: %s\n", c.name(i), c.restart)
	}
	c.lines.write(text)
	return nil
}

func (c *localCluster) startExited() {
	for i, old := range c.children {
		if !old.exited {
			continue
		}
		started, err := c.start(i)
		if err != nil {
			c.lines.write(fmt.Sprintf("%s can't start: %v\n", c.name(i), err))
			continue
		}
		c.children[i] = started
		c.lines.write(fmt.Sprintf("%s starts again, with pid %d\n", c.name(i), started.Cmd.Process.Pid))
	}
}

// summary returns the instructions for using the cluster.
func (c *localCluster) summary() string {
	var b strings.Builder
	fmt.Fprintf(&b, "\nThe cluster is ready. Data: %s\n", c.dataDir)
	for i, member := range c.children {
		fmt.Fprintf(&b, "  %s  %s  pid %d\n", c.name(i), c.client(i), member.Cmd.Process.Pid)
	}
	name := "holdfast"
	if c.terminal {
		name = program()
	}
	b.WriteString("Try:\n")
	for _, command := range []string{"put greeting hello", "status", "console"} {
		fmt.Fprintf(&b, "  %s %s --endpoints %s\n", name, command, strings.Join(c.endpoints(), ","))
	}
	if c.restart != "" {
		fmt.Fprintf(&b, "To start a killed member again: %s\n", c.restart)
	}
	b.WriteString("Ctrl-C stops the cluster.\n\n")
	return b.String()
}

func endOf(err error) string {
	if err == nil {
		return "exit status 0"
	}
	return err.Error()
}

// stopChildren asks all members to exit, and kills those that are still running after the grace period.
func stopChildren(children []*child, grace time.Duration) {
	for _, c := range children {
		_ = platform.Terminate(c.Cmd.Process) // it may have ended already
	}
	deadline := time.Now().Add(grace)
	for _, c := range children {
		c.WaitOrKill(deadline)
	}
}
