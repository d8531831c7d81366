package keycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/fileformat"
	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// reservedVariables match the names that make a loader, a shell or a common runtime run other code, or that could send
// inherited credentials to another server.
var reservedVariables = []string{
	"LD_*", "DYLD_*", "BASH_ENV", "PS4", "NODE_OPTIONS", "PYTHONPATH", "PERL5OPT", "RUBYOPT",
	"JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS", "HOLDFAST_*", "ETCDCTL_*",
}

func isReserved(name string) bool {
	return slices.ContainsFunc(reservedVariables, func(pattern string) bool {
		matched, _ := filepath.Match(pattern, foldName(name)) // the patterns are valid
		return matched
	})
}

// environmentBytesMax is Linux's highest limit for an environment. It ends the read of a mistaken prefix early.
const environmentBytesMax = 6 << 20

// variablePagesMax is Linux's limit for one variable, in pages of memory.
const variablePagesMax = 32

// variables are the keys of all prefixes at one revision.
type variables struct {
	flags   *envFlags
	byName  map[string]variable // by the result of foldName
	bytes   int                 // of the names and values
	refusal error               // why the command can't run with these keys; has the exit code
}

type variable struct {
	changeset.Entry
	name  string
	layer int // the index of the key's prefix
}

// bytes returns the size that the system counts.
func (v variable) bytes() int { return len(v.name) + len("=") + len(v.Value) + len("\x00") }

// foldName returns the same text for the names that this system treats as one variable.
func foldName(name string) string {
	if runtime.GOOS == "windows" {
		return strings.ToUpper(name)
	}
	return name
}

// read returns only the store's errors. The method Command of the result reports a refusal, which no retry would change.
func (f *envFlags) read(ctx context.Context, store changeset.Store) (v *variables, err error) {
	v = &variables{flags: f, byName: map[string]variable{}}
	var revision int64
	for layer, prefix := range f.prefixes {
		empty := true
		revision, err = store.Scan(ctx, prefix, revision, func(e changeset.Entry) error {
			if e.Value == "" && strings.HasSuffix(e.Key, "/") { // a folder, as imported from Consul
				return nil
			}
			empty = false
			if err := v.add(layer, e); err != nil {
				v.refusal = cli.ExitWith(cli.ExitData, fmt.Errorf("the key %s can't be a variable: %w", changeset.Text(e.Key), err))
			}
			return v.refusal
		})
		if err == nil && empty && !f.allowEmpty {
			v.refusal = cli.ExitWith(cli.ExitNo, fmt.Errorf(`the prefix %s has no keys: check the prefix with "holdfast ls", or pass --allow-empty`, changeset.Text(prefix.Key)))
		}
		if v.refusal != nil {
			return v, nil
		}
		if err != nil {
			return nil, err
		}
	}
	return v, nil
}

// add makes a variable of an entry. No error has the value, which may be a secret.
func (v *variables) add(layer int, e changeset.Entry) error {
	name, err := fileformat.VariableName(e.Key[len(v.flags.prefixes[layer].Key):])
	if err != nil {
		return fmt.Errorf("%w; rename the key, or move the key out of the prefix", err)
	}
	if !v.flags.keepCase {
		name = strings.ToUpper(name)
	}
	earlier, taken := v.byName[foldName(name)]
	_, inherited := os.LookupEnv(name)
	allowed := slices.Contains(v.flags.override, name)
	v.bytes += len(name) + len(e.Value) - len(earlier.name) - len(earlier.Value)
	switch {
	case taken && earlier.layer == layer:
		return fmt.Errorf("the key %s also has the name %s; rename or delete one of the keys", changeset.Text(earlier.Key), name)
	case taken && !allowed:
		return fmt.Errorf("the key %s also has the name %s; to let the later prefix win, pass --override %[2]s", changeset.Text(earlier.Key), name)
	case inherited && !allowed:
		return fmt.Errorf("%s is already set; unset the variable, or pass --override %[1]s", name)
	case isReserved(name) && !allowed:
		return fmt.Errorf("%s selects a program's code or cluster; delete the key, or pass --override %[1]s", name)
	case !changeset.IsText(e.Value):
		return errors.New("the value is binary data; store the value in base64, or move the key out of the prefix")
	case v.bytes > environmentBytesMax:
		return fmt.Errorf("the variables would exceed %d MiB; check the prefix", environmentBytesMax>>20)
	}
	v.byName[foldName(name)] = variable{e, name, layer}
	return nil
}

// Command returns the user's command with these variables, or the reason why that command can't start.
func (v *variables) Command() (*exec.Cmd, error) {
	if v.refusal != nil {
		return nil, v.refusal
	}
	environment := conn.WithoutSecrets(os.Environ())
	for _, name := range slices.Sorted(maps.Keys(v.byName)) {
		environment = append(environment, v.byName[name].name+"="+v.byName[name].Value)
	}
	if path, ok := v.byName["PATH"]; ok { // for the search of the program
		defer setPath(path.Value)()
	}
	words := v.flags.words
	if _, err := exec.LookPath(words[0]); err != nil {
		return nil, cli.StartError(err)
	}
	program := exec.Command(words[0], words[1:]...)
	program.Env = environment
	return program, nil
}

// setPath changes this process's PATH until the call of restore.
func setPath(path string) (restore func()) {
	old, inherited := os.LookupEnv("PATH")
	_ = os.Setenv("PATH", path) // fails only for binary data
	if !inherited {
		return func() { _ = os.Unsetenv("PATH") }
	}
	return func() { _ = os.Setenv("PATH", old) }
}

// Try reports variables that exceed the system's limit. Only an exec can tell, so Try gives them to this program,
// which exists even in a container without a shell.
func (v *variables) Try(ctx context.Context, program *exec.Cmd) error {
	own, _ := os.Executable() // after an error, the trial accepts the variables
	trial := exec.Command(own, "--version")
	trial.Args = append(trial.Args, program.Args...) // ignored, but they count toward the limit
	trial.Env = program.Env
	if platform.Is(platform.RunAside(ctx, trial), syscall.E2BIG) {
		return v.sizeError()
	}
	return nil
}

// sizeError names the limit for which the system has refused the variables.
func (v *variables) sizeError() error {
	var largest variable
	for _, candidate := range v.byName {
		if cmp.Or(candidate.bytes()-largest.bytes(), strings.Compare(candidate.Key, largest.Key)) > 0 {
			largest = candidate
		}
	}
	key, size := changeset.Text(largest.Key), cli.BytesText(int64(largest.bytes()))
	if limit := variablePagesMax * os.Getpagesize(); runtime.GOOS == "linux" && largest.bytes() > limit {
		return cli.ExitWith(cli.ExitNotExecutable, fmt.Errorf("the variable of %s (%s with its name) exceeds this system's limit of %s for one variable: move the key out of the prefix",
			key, size, cli.BytesText(int64(limit))))
	}
	return cli.ExitWith(cli.ExitNotExecutable, fmt.Errorf("the keys (%s) exceed this system's limit for all variables and arguments together, which \"getconf ARG_MAX\" prints: move large values, such as that of %s (%s), out of the prefix",
		cli.BytesText(int64(v.bytes)), key, size))
}
