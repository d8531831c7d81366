package serve

import (
	"errors"
	"fmt"
	"os"
	"strconv"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// removedCodeVariable sets the exit code of a member that its cluster has removed. The default is etcd's 0, which is also
// the code after a signal. A supervisor that restarts a member after a signal needs to tell the two apart.
const removedCodeVariable = "HOLDFAST_REMOVED_EXIT_CODE"

// removedCodeMax is the highest exit code that has no meaning for a shell.
const removedCodeMax = 125

var errRemoved = errors.New("the member was removed from its cluster; disable its service, or add the member again with an empty data directory")

// removedCode returns the exit code for a removed member.
func removedCode() (int, error) {
	text := os.Getenv(removedCodeVariable)
	if text == "" {
		return 0, nil
	}
	code, err := strconv.Atoi(text)
	if err != nil || code < 0 || code > removedCodeMax {
		return 0, cli.ExitWith(cli.ExitConfig, fmt.Errorf("$%s is %q; set a number from 0 to %d", removedCodeVariable, text, removedCodeMax))
	}
	return code, nil
}
