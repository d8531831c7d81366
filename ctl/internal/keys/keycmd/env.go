package keycmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"slices"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/coordination"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/fileformat"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

const envHelp = `Run COMMAND with the keys below each PREFIX as environment variables. Below /app/, the key
/app/db/host becomes DB_HOST: capitals, with _ for each / . and -. The PREFIX /app means /app/.
All keys are read at one revision. COMMAND then replaces this process, and sees no later change.

With --restart, env stays, and passes signals on as "holdfast register" does. After a change of
the variables, COMMAND's processes get --stop-signal, and COMMAND starts again once all have
exited. A stop also waits for all. An outage or a refused change leaves COMMAND running. If
COMMAND exits by itself, so does env. If the login has been refused for ten seconds, env stops
COMMAND and exits with 1, so that a supervisor can pass a new password.

Whoever can write below PREFIX controls COMMAND, because many variables make a program load
code. COMMAND also inherits this environment, except for the store's password or token.

A key without a valid name or with a binary value is refused, and so are two keys with one name.
Unless --override names the variable, a key can't replace an inherited variable or that of an
earlier PREFIX, or set LD_*, DYLD_*, BASH_ENV, PS4, NODE_OPTIONS, PYTHONPATH, PERL5OPT, RUBYOPT,
JAVA_TOOL_OPTIONS, JDK_JAVA_OPTIONS, _JAVA_OPTIONS, HOLDFAST_* or ETCDCTL_*.

Exit codes: that of COMMAND. Before COMMAND starts: 1 a prefix has no keys or can't be read,
64 invalid command line, 65 a key is refused, 69 the cluster is unavailable, 126 or 127
COMMAND can't start.`

type envFlags struct {
	conn.Flags
	override   []string
	allowEmpty bool
	keepCase   bool
	restart    coordination.Restarter

	prefixes changeset.Selection
	words    []string // of COMMAND
}

func newEnv() *cobra.Command {
	var f envFlags
	cmd := &cobra.Command{
		Use:   "env PREFIX... [flags] -- COMMAND [ARG...]",
		Short: "Run a command with a prefix's keys as environment variables",
		Long:  envHelp,
		Example: `  holdfast env /app/ -- ./server
  holdfast env /app/ --restart -- ./server
  holdfast env /app/ --restart --splay 30s --stop-signal QUIT -- ./server
  holdfast register services/web/web1 10.0.0.1:80 -- holdfast env /app/ --restart -- ./server
  holdfast env /shared/ /app/ --override PORT -- sh -c 'echo "$DB_HOST:$PORT"'   # /app/port wins`,
		Args: f.checkArgs,
		RunE: cli.Run(f.run),
	}
	f.Bind(cmd)
	f.restart.Bind(cmd)
	cmd.Flags().StringSliceVar(&f.override, "override", nil, "let keys set these inherited or reserved `NAMES`, and a later PREFIX replace them; separated by commas")
	cmd.Flags().BoolVar(&f.keepCase, "keep-case", false, "don't change names to capitals, as for http_proxy")
	cmd.Flags().BoolVar(&f.allowEmpty, "allow-empty", false, "run COMMAND even if a prefix has no keys")
	return cmd
}

func (f *envFlags) checkArgs(cmd *cobra.Command, args []string) error {
	for _, given := range f.override {
		if name, _ := fileformat.VariableName(given); name != given { // as in "--override /shared/ /app/"
			return fmt.Errorf("%q is not the name of a variable: give --override names such as PORT,DB_HOST", given)
		}
	}
	switch dash := cmd.ArgsLenAtDash(); {
	case dash == 0 || len(args) == 0:
		return fmt.Errorf("no PREFIX was given; usage: %s", cmd.UseLine())
	case dash < 0 || dash == len(args):
		if err := f.Discover(cmd.Context()); err != nil { // the advice names the endpoints
			return err
		}
		export := safeguard.CommandLine(cmd, &f.Flags, "kv export", []string{asFolder(args[0])}, []string{"-o", "env", "--nested", "--leased"})
		return fmt.Errorf("no command follows \"--\"; usage: %s; to print a prefix's variables, run:\n  %s", cmd.UseLine(), export)
	case slices.ContainsFunc(args[:dash], safeguard.IsRoot): // as from a script's unset variable
		return errors.New("a PREFIX names nothing, so the command would get every application's keys: pass a prefix such as /app/")
	}
	return f.restart.CheckFlags()
}

func (f *envFlags) run(cmd *cobra.Command, args []string) error {
	for _, prefix := range args[:cmd.ArgsLenAtDash()] {
		f.prefixes = append(f.prefixes, changeset.Scope{Key: asFolder(prefix), Prefix: true})
	}
	f.words = args[cmd.ArgsLenAtDash():]
	f.ReserveInput()
	if f.restart.Enabled {
		return f.restart.Run(cmd, &f.Flags, f.prefixes, func(ctx context.Context, store changeset.Store) (coordination.Settings, error) {
			return f.read(ctx, store)
		})
	}
	config, err := f.Config(cmd.Context())
	if err != nil {
		return err
	}
	var v *variables
	err = withStore(cmd.Context(), &f.Flags, config, func(ctx context.Context, store changeset.Store) (err error) {
		v, err = f.read(ctx, store)
		return err
	})
	if err != nil {
		return err
	}
	program, err := v.Command()
	if err != nil {
		return err
	}
	err = become(program)
	if platform.Is(err, syscall.E2BIG) {
		return v.sizeError()
	}
	return err
}

// asFolder completes a prefix, because /app must not select /application/.
func asFolder(prefix string) string {
	if safeguard.EndsInWord(prefix) {
		return prefix + "/"
	}
	return prefix
}

// become replaces this process with program. Windows can't do that, so there this process waits for the program.
func become(program *exec.Cmd) error {
	if runtime.GOOS != "windows" {
		err := syscall.Exec(program.Path, program.Args, program.Environ()) // Environ keeps the last value of a name
		return cli.StartError(&os.PathError{Op: "exec", Path: program.Path, Err: err})
	}
	signal.Notify(make(chan os.Signal, 1), os.Interrupt) // the program gets Ctrl-C from the console
	job, err := platform.StartJob(program)
	if err != nil {
		return cli.StartError(err)
	}
	defer job.Close()
	return cli.ExitSilently(<-job.Exited)
}
