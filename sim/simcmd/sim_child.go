package simcmd

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
	"github.com/holdfast-db/holdfast/sim/laboratory/simflag"
)

// runChild runs a command line in a build of rebuild.SimulatorPackage, and returns that command's error. If the process
// ended before the command did, aborted describes the error instead.
func runChild(ctx context.Context, c *cobra.Command, binary string, line, args []string, aborted func(error, rebuild.Crash) error) error {
	errorFile := filepath.Join(filepath.Dir(binary), "error")
	run := exec.CommandContext(ctx, binary, slices.Concat([]string{errorFile}, line, []string{"--"}, args)...)
	run.Args[0] = simflag.Program()
	run.Env = append(run.Environ(), rebuild.CrashEnvironment(), compilerVariable+"="+buildName())
	run.Stdin, run.Stdout, run.Stderr = c.InOrStdin(), c.OutOrStdout(), c.ErrOrStderr()
	run.Cancel, run.WaitDelay = func() error { return run.Process.Signal(os.Interrupt) }, 10*time.Second
	err := run.Run()
	text, readErr := os.ReadFile(errorFile)
	switch {
	case readErr != nil && ctx.Err() != nil:
		return cli.ExitWith(cli.ExitNo, errors.New("interrupted"))
	case readErr != nil:
		report, _ := os.ReadFile(errorFile + rebuild.CrashSuffix) // missing or empty unless the runtime ended the process
		return aborted(cmp.Or(err, errors.New("exit status 0")), rebuild.ParseCrash(string(report)))
	case len(text) > 0:
		return cli.ExitWith(run.ProcessState.ExitCode(), errors.New(string(text)))
	}
	return nil
}

// commandLine returns the words after "sim" that select the command and set its flags.
func commandLine(c *cobra.Command) (line []string) {
	if c.Name() != "sim" {
		line = append(line, c.Name())
	}
	c.Flags().Visit(func(f *pflag.Flag) {
		values := []string{f.Value.String()}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		for _, v := range values {
			line = append(line, "--"+f.Name+"="+v)
		}
	})
	return line
}
