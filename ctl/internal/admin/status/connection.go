package status

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// advisedCommands are the commands that a next step asks the operator to paste.
var advisedCommands = []string{
	"compaction --keep 0", "alarm disarm", "du", "del PREFIX --prefix", "format raise",
	"member list", "member promote", "member remove", "member replace", "member update", "move-leader", "status --watch",
}

// WithConnection adds the connection flags of cmd to the advisedCommands, and to any further commands, in a next step.
// Without those flags, a pasted command would compact the default cluster, or remove a member of that cluster. A nil
// cmd adds nothing.
func WithConnection(cmd *cobra.Command, f *conn.Flags, next string, further ...string) string {
	if cmd == nil {
		return next
	}
	for _, command := range slices.Concat(advisedCommands, further) {
		next = strings.ReplaceAll(next, "holdfast "+command, safeguard.CommandLine(cmd, f, command, nil, nil))
	}
	return safeguard.WithContext(cmd, next)
}

// RefusalWithConnection is WithConnection for the text of an error, which may be nil.
func RefusalWithConnection(cmd *cobra.Command, f *conn.Flags, err error) error {
	if err == nil {
		return nil
	}
	return rewordedError{WithConnection(cmd, f, err.Error(), "status"), err}
}

// rewordedError has its own text, but the exit code of its cause.
type rewordedError struct {
	text  string
	cause error
}

func (e rewordedError) Error() string { return e.text }
func (e rewordedError) Unwrap() error { return e.cause }
