package cmdline

import (
	"fmt"
	"regexp"
	"slices"
	"sync"

	"github.com/spf13/cobra"
)

// keyFile matches the name of a file of settings, or a prefix of keys.
var keyFile = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?i)(\.(ya?ml|json|toml|env|properties)|/)$`) })

// checkSnapshotName covers export and import in place of "kv export" and "kv import". The snapshot of an export has all
// keys and password hashes, so export is refused. import only warns, because it verifies that the file is a snapshot.
func checkSnapshotName(root *cobra.Command, args []string) error {
	if args[0] != "export" && args[0] != "import" {
		return nil
	}
	if !slices.ContainsFunc(operands(subcommand(root, args[0]).Flags(), args[1:]), keyFile().MatchString) {
		return nil
	}
	condition := fmt.Sprintf(`"%s %s" is for a binary snapshot of the whole store`, root.Name(), args[0])
	if args[0] == "export" {
		return fmt.Errorf(`%s: choose a name such as backup.db, or for keys as text, use "%s kv export PREFIX -o FORMAT > FILE"`, condition, root.Name())
	}
	fmt.Fprintf(root.ErrOrStderr(), "Warning: %s; for keys as text, use \"%s kv import FILE\"\n", condition, root.Name())
	return nil
}
