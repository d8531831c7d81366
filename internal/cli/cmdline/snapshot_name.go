package cmdline

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"
)

// keyFile matches the name of a file of settings, or a prefix of keys.
var keyFile = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?i)(\.(ya?ml|json|toml|env|properties)|/)$`) })

// keyFlag matches the flags that only "kv export" and "kv import" have.
var keyFlag = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(` (--prefix|--prune|--nested|(-o|--output)[ =]?(yaml|toml|env|properties))\b`)
})

const exportKeysAdvice = `for keys as text, use "%s kv export PREFIX -o FORMAT > FILE"`

// checkSnapshotName covers export and import in place of "kv export" and "kv import". The snapshot of an export has all
// keys and password hashes, so export is refused. import only warns, because it verifies that the file is a snapshot.
func checkSnapshotName(root *cobra.Command, args []string) error {
	if args[0] != "export" && args[0] != "import" {
		return nil
	}
	if !slices.ContainsFunc(operands(subcommand(root, args[0]).Flags(), args[1:]), keyFile().MatchString) && !keyFlag().MatchString(strings.Join(args, " ")) {
		return nil
	}
	condition := fmt.Sprintf(`"%s %s" is for a binary snapshot of the whole store`, root.Name(), args[0])
	if args[0] == "export" {
		return fmt.Errorf(`%s: choose a name such as backup.db, or `+exportKeysAdvice, condition, root.Name())
	}
	fmt.Fprintf(root.ErrOrStderr(), "Warning: %s; for keys as text, use \"%s kv import FILE\"\n", condition, root.Name())
	return nil
}

// noteExportedPrefix covers a failed export to a name without an extension, such as /app, which may be a prefix or a file.
// An export that succeeds asks the store instead.
func noteExportedPrefix(root *cobra.Command, args []string, failed bool) {
	if args[0] != "export" || !failed {
		return
	}
	if names := operands(subcommand(root, "export").Flags(), args[1:]); len(names) == 1 && path.Ext(names[0]) == "" {
		fmt.Fprintf(root.ErrOrStderr(), "Note: %q names a file for a snapshot of the whole store; "+exportKeysAdvice+"\n", names[0], root.Name())
	}
}
