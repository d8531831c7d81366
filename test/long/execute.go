package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

const (
	checkTimeMax     = 5 * time.Hour // only guards against a hang
	stopGrace        = 10 * time.Second
	progressInterval = time.Minute
)

var (
	errInterrupted = errors.New("interrupted; run the command again to resume")
	parameter      = regexp.MustCompile(`(?m)^(\w+) *\?=`)
)

// environment returns this process's environment without the variables that would change a check. make passes its
// parameters on, so FOR=1h would otherwise reach make torture, and SEEDS=1..2 would earn a pass for make sim.
func environment() ([]string, error) {
	makefile, err := os.ReadFile("Makefile")
	if err != nil {
		return nil, err
	}
	removed := []string{"MAKEFLAGS", "MFLAGS", "MAKELEVEL", "MAKEOVERRIDES", proc.BinaryVariable}
	for _, m := range parameter.FindAllStringSubmatch(string(makefile), -1) {
		removed = append(removed, m[1])
	}
	return slices.DeleteFunc(os.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return slices.Contains(removed, name)
	}), nil
}

func (s *session) bash(script string) *exec.Cmd {
	cmd := exec.Command("bash", "-e", "-o", "pipefail", "-c", script)
	cmd.Env = s.env
	return cmd
}

// missing returns the names of the conditions that this machine doesn't meet.
func (s *session) missing(c check) (names []string) {
	for _, n := range c.needs {
		if s.bash(n.probe).Run() != nil {
			names = append(names, n.name)
		}
	}
	return names
}

func (c check) logFile() string { return workDir + "/" + c.name + ".log" }

// execute runs a check, with its output in its log file. failure is the check's verdict. With err, there is no verdict.
func (s *session) execute(ctx context.Context, c check, seeds seedRange) (failure, err error) {
	log, err := os.Create(c.logFile())
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd := s.bash(c.script())
	cmd.Env = slices.Concat(cmd.Env, seeds.variables())
	cmd.Stdout, cmd.Stderr = log, log

	limited, cancel := context.WithTimeout(ctx, checkTimeMax)
	var progress sync.WaitGroup
	progress.Go(func() { s.showProgress(limited, c) })
	interrupted, failure := platform.RunGroup(limited, cmd, stopGrace)
	cancel()
	progress.Wait()

	switch {
	case interrupted || ctx.Err() != nil: // some commands succeed when they are told to stop
		return nil, errInterrupted
	case errors.Is(limited.Err(), context.DeadlineExceeded):
		return fmt.Errorf("no result after %v", checkTimeMax), nil
	}
	return failure, nil
}

func (s *session) showProgress(ctx context.Context, c check) {
	for elapsed := progressInterval; ; elapsed += progressInterval {
		select {
		case <-ctx.Done():
			return
		case <-time.After(progressInterval):
			s.say(c, "running for %v: %.120s", elapsed, c.lastLines(1))
		}
	}
}

func (c check) lastLines(count int) string {
	text, err := os.ReadFile(c.logFile())
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return strings.Join(lines[max(0, len(lines)-count):], "\n")
}
