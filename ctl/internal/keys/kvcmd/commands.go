// Package kvcmd implements "holdfast kv": history, diff, rollback, export, import, cp and mv. The logic is in the
// packages changeset and fileformat; this package has the flags and the output.
package kvcmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// NewCommand returns "holdfast kv".
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "kv <subcommand>",
		Short: "Show keys' history; compare, roll back, export, import, copy and rename keys",
		Long: `Show the history of keys, and compare, roll back, export, import, copy and rename them.
These commands need only the permissions for their keys. They also work against etcd, which
records no times or authors.`,
		Example: `  holdfast kv history /app/ --prefix
  holdfast kv rollback /app/ --prefix --to "10m ago" --max-deletes 5
  holdfast kv export /app/ -o yaml > app.yaml`,
	}
	cmd.AddCommand(newHistory(), newDiff(), newRollback(), newExport(), newImport(), newCopy(), newMove())
	return cmd
}

func usage(format string, args ...any) error {
	return cli.ExitWith(cli.ExitUsage, fmt.Errorf(format, args...))
}

var errEmptyKey = usage("KEY is empty: pass the name of a key")

// withStore connects and runs do. The timeout applies to each request, since a command can need thousands.
func withStore(cmd *cobra.Command, f *conn.Flags, do func(context.Context, changeset.Store) error) error {
	s, err := f.Open(cli.CommandContext(cmd))
	if err != nil {
		return err
	}
	defer s.Close()
	err = do(s.Context, changeset.Store{Client: s.Client, Timeout: f.Timeout})
	diagnosis := *s
	if err != nil && s.Context.Err() == nil { // the check at the start of a long command is out of date
		diagnosis.EndpointCheck = f.CheckEndpoints(s.Context, s.Secure, f.Members(), false)
	}
	explain := func(err error) error {
		if err = diagnosis.Explain(err); errors.Is(err, context.DeadlineExceeded) {
			return fmt.Errorf("no response from %s within %v: %w", f.Endpoints, f.Timeout, err)
		}
		return err
	}
	// The diagnosis replaces a vague error, and must not replace the statement of what was written.
	var failed *applyError
	var unknown *changeset.UnknownError
	switch {
	case errors.As(err, &unknown):
		unknown.Err = explain(unknown.Err)
		return cli.ExitWith(cli.ExitUnavailable, err)
	case errors.As(err, &failed):
		failed.err = explain(failed.err)
		return err
	}
	return explain(err)
}

func count(n int, noun string) string { return cli.Plural(uint64(n), noun) }
