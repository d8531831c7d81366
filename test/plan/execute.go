package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"regexp"
	"strconv"
	"sync"
	"syscall"
)

var (
	errInterrupted = errors.New("interrupted")
	errTerminated  = errors.New("terminated")
)

// jobServer matches the options with which make -j shares its job slots. make doesn't pass the slots to this program, so
// each make in a step would print a warning.
var jobServer = regexp.MustCompile(`( -j\d*)? --jobserver-\S+`)

// untilSignal returns a context that ends when this process is told to stop.
func untilSignal() context.Context {
	signals := make(chan os.Signal, 1)
	for _, s := range []os.Signal{os.Interrupt, syscall.SIGHUP, syscall.SIGTERM} {
		if !signal.Ignored(s) { // a handler would undo nohup, for the steps too
			signal.Notify(signals, s)
		}
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	go func() {
		if <-signals == syscall.SIGTERM {
			cancel(errTerminated)
		} else {
			cancel(errInterrupted)
		}
	}()
	return ctx
}

// execute runs the stages. After an error in one lane, the other lanes run to their end, and no further stage starts.
func (p plan) execute(ctx context.Context, v values) error {
	for _, lanes := range p {
		errs := make([]error, len(lanes))
		var running sync.WaitGroup
		for i, l := range lanes {
			running.Go(func() { errs[i] = l.execute(ctx, v) })
		}
		running.Wait()
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := errors.Join(errs...); err != nil {
			return err
		}
	}
	return nil
}

func (l lane) execute(ctx context.Context, v values) error {
	for _, s := range l {
		if err := s.execute(ctx, v); err != nil {
			return err
		}
	}
	return nil
}

// execute runs a step, and waits for its command even after ctx ends, so that the command can clean up.
func (s step) execute(ctx context.Context, v values) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	script, err := v.script(s)
	if err != nil {
		return err
	}
	fmt.Println(script)

	var args []string
	if os.Getenv("STEP_RESULTS") != "" {
		args = append(args, ".ci/step", s.name) // records a failure for the summary, and succeeds
	}
	if s.nice != 0 {
		args = append(args, "nice", "-n", strconv.Itoa(s.nice))
	}
	args = append(args, "bash", "-c", script)
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env = append(os.Environ(), "MAKEFLAGS="+jobServer.ReplaceAllString(os.Getenv("MAKEFLAGS"), ""))
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.Cancel = func() error {
		if errors.Is(context.Cause(ctx), errTerminated) {
			return cmd.Process.Signal(syscall.SIGTERM)
		}
		return nil // the terminal has sent its signal to the whole process group
	}
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("step %s failed: %w", s.name, err)
	}
	return nil
}
