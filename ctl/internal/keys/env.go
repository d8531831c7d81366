package keys

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/guard"
	"github.com/holdfast-db/holdfast/ctl/internal/keyfile"
	"github.com/holdfast-db/holdfast/ctl/internal/keyspace"
	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

const envHelp = `Run COMMAND with the keys below each PREFIX as environment variables. Below /app/, the key
/app/db/host becomes DB_HOST: capitals, with _ for each / . and -. The PREFIX /app means /app/.
All keys are read at one revision. COMMAND then replaces this process, and sees no later change.

Whoever can write below PREFIX controls COMMAND, because many variables make a program load
code. COMMAND also inherits this environment, except for the store's password or token.

COMMAND doesn't start if a key has no valid name or a binary value, or if two keys have one
name. Unless --override names the variable, a key can't replace an inherited variable, or set
LD_*, DYLD_*, HOLDFAST_* or ETCDCTL_*.

Exit codes: that of COMMAND. Before COMMAND starts: 1 a prefix has no keys or can't be read,
64 invalid command line, 65 a key is refused, 69 the cluster is unavailable, 126 or 127
COMMAND can't start.`

// reservedVariables begin the names that load libraries, or that could send inherited credentials to another server.
var reservedVariables = []string{"LD_", "DYLD_", "HOLDFAST_", "ETCDCTL_"}

// environmentBytesMax is Linux's highest limit for an environment. It ends the read of a mistaken prefix early.
const environmentBytesMax = 6 << 20

type envFlags struct {
	conn.Flags
	override   []string
	allowEmpty bool

	variables []string          // NAME=VALUE
	keyOf     map[string]string // by variable name
	bytes     int               // of variables
	largest   keyspace.Entry
}

func newEnv() *cobra.Command {
	var f envFlags
	cmd := &cobra.Command{
		Use:   "env PREFIX... [flags] -- COMMAND [ARG...]",
		Short: "Run a command with a prefix's keys as environment variables",
		Long:  envHelp,
		Example: `  holdfast env /app/ -- ./server
  holdfast env /shared/ /app/ --override PORT -- sh -c 'echo "$DB_HOST:$PORT"'`,
		Args: f.checkArgs,
		RunE: cli.Run(f.run),
	}
	f.Bind(cmd)
	cmd.Flags().StringSliceVar(&f.override, "override", nil, "let keys set the inherited or reserved variables with these `NAMES`, separated by commas")
	cmd.Flags().BoolVar(&f.allowEmpty, "allow-empty", false, "run COMMAND even if a prefix has no keys")
	return cmd
}

func (f *envFlags) checkArgs(cmd *cobra.Command, args []string) error {
	switch dash := cmd.ArgsLenAtDash(); {
	case dash == 0 || len(args) == 0:
		return fmt.Errorf("no PREFIX was given; usage: %s", cmd.UseLine())
	case dash < 0 || dash == len(args):
		if err := f.Discover(cmd.Context()); err != nil { // the advice names the endpoints
			return err
		}
		export := guard.CommandLine(cmd, &f.Flags, "kv export", []string{asFolder(args[0])}, []string{"-o", "env", "--nested", "--leased"})
		return fmt.Errorf("no command follows \"--\"; usage: %s; to print a prefix's variables, run:\n  %s", cmd.UseLine(), export)
	case slices.ContainsFunc(args[:dash], guard.IsRoot): // as from a script's unset variable
		return errors.New("a PREFIX names nothing, so the command would get every application's keys: pass a prefix such as /app/")
	}
	return nil
}

func (f *envFlags) run(cmd *cobra.Command, args []string) error {
	prefixes := args[:cmd.ArgsLenAtDash()]
	words := args[cmd.ArgsLenAtDash():]
	f.ReserveInput()
	config, err := f.Config(cmd.Context())
	if err != nil {
		return err
	}
	err = withStore(cmd.Context(), &f.Flags, config, func(ctx context.Context, store keyspace.Store) error {
		return f.read(ctx, store, prefixes)
	})
	if err != nil {
		return err
	}
	for _, variable := range f.variables {
		if path, ok := strings.CutPrefix(variable, "PATH="); ok {
			_ = os.Setenv("PATH", path) // for the search of the program; fails only for binary data
		}
	}
	if _, err := exec.LookPath(words[0]); err != nil {
		return cli.StartError(err)
	}
	program := exec.Command(words[0], words[1:]...)
	program.Env = append(conn.WithoutSecrets(os.Environ()), f.variables...)
	err = become(program)
	if platform.Is(err, syscall.E2BIG) {
		return cli.ExitWith(cli.ExitNotExecutable, fmt.Errorf("the variables (%s) exceed this system's limit, which on Linux is 128 KiB for one variable: move large values, such as that of %s (%s), out of the prefix",
			cli.BytesText(int64(f.bytes)), keyspace.Text(f.largest.Key), cli.BytesText(int64(len(f.largest.Value)))))
	}
	return err
}

// asFolder completes a prefix, because /app must not select /application/.
func asFolder(prefix string) string {
	if guard.EndsInWord(prefix) {
		return prefix + "/"
	}
	return prefix
}

// read collects the variables of all prefixes at one revision.
func (f *envFlags) read(ctx context.Context, store keyspace.Store, prefixes []string) (err error) {
	f.keyOf = map[string]string{}
	var revision int64
	for _, prefix := range prefixes {
		prefix = asFolder(prefix)
		before := len(f.variables)
		revision, err = store.Scan(ctx, keyspace.Scope{Key: prefix, Prefix: true}, revision, func(e keyspace.Entry) error {
			if err := f.add(e.Key[len(prefix):], e); err != nil {
				return cli.ExitWith(cli.ExitData, fmt.Errorf("the key %s can't be a variable: %w", keyspace.Text(e.Key), err))
			}
			return nil
		})
		if err != nil {
			return err
		}
		if len(f.variables) == before && !f.allowEmpty {
			return fmt.Errorf(`the prefix %s has no keys: check the prefix with "holdfast ls", or pass --allow-empty`, keyspace.Text(prefix))
		}
	}
	return nil
}

// add makes a variable of an entry. No error has the value, which may be a secret.
func (f *envFlags) add(suffix string, e keyspace.Entry) error {
	if e.Value == "" && strings.HasSuffix(e.Key, "/") { // a folder, as imported from Consul
		return nil
	}
	name, err := keyfile.VariableName(suffix)
	if err != nil {
		return fmt.Errorf("%w; rename the key, or move the key out of the prefix", err)
	}
	_, inherited := os.LookupEnv(name)
	reserved := slices.ContainsFunc(reservedVariables, func(start string) bool { return strings.HasPrefix(name, start) })
	allowed := slices.Contains(f.override, name)
	f.bytes += len(name) + len(e.Value)
	switch {
	case f.keyOf[name] != "":
		return fmt.Errorf("the key %s also has the name %s; rename or delete one of the keys", keyspace.Text(f.keyOf[name]), name)
	case inherited && !allowed:
		return fmt.Errorf("%s is already set; unset the variable, or pass --override %[1]s", name)
	case reserved && !allowed:
		return fmt.Errorf("%s selects a program's libraries or cluster; delete the key, or pass --override %[1]s", name)
	case !keyspace.IsText(e.Value):
		return errors.New("the value is binary data; store the value in base64, or move the key out of the prefix")
	case f.bytes > environmentBytesMax:
		return fmt.Errorf("the variables would exceed %d MiB; check the prefix", environmentBytesMax>>20)
	}
	if len(e.Value) >= len(f.largest.Value) {
		f.largest = e
	}
	f.keyOf[name] = e.Key
	f.variables = append(f.variables, name+"="+e.Value)
	return nil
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
