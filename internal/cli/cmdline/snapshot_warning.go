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

// kvUsage maps the commands for snapshots to their namesakes for keys.
var kvUsage = map[string]string{"export": "kv export PREFIX -o FORMAT > FILE", "import": "kv import FILE"}

// warnOfSnapshot warns if export or import seems to be mistaken for "kv export" or "kv import". The command still runs,
// because a snapshot may have any name.
func warnOfSnapshot(root *cobra.Command, args []string) {
	usage, ok := kvUsage[args[0]]
	if ok && slices.ContainsFunc(operands(subcommand(root, args[0]).Flags(), args[1:]), keyFile().MatchString) {
		fmt.Fprintf(root.ErrOrStderr(), "Warning: \"%[1]s %[2]s\" is for a binary snapshot of the whole store; for keys as text, use \"%[1]s %[3]s\"\n",
			root.Name(), args[0], usage)
	}
}
