package migrate

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/backup"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// NewCommand returns "holdfast migrate".
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "migrate <subcommand>",
		Short: "Move a running cluster from etcd, or back, and keep its locks",
		Long: `Move a running cluster from etcd to Holdfast, or from Holdfast to etcd. The old cluster is
fenced with a CORRUPT alarm: writes fail with "corrupt cluster" and no lease expires, but
reads, watches and keep-alives continue. /health and /readyz fail meanwhile.

  1. check     on every machine, with the member's settings (only towards Holdfast)
  2. prepare   fences the old cluster, and saves DIR/snapshot.db
  3.           on every machine: holdfast import of that file (towards etcd: etcdutl snapshot restore)
  4. confirm   verifies that the old cluster still equals the snapshot; then, on every
               machine at once, kill the old member, and start the new member
  5. finish    compares the new cluster with the old cluster, and allows writes

Before finish, abort allows writes on the old cluster again. Run prepare, confirm, finish
and abort on one machine, with the same DIR, and as the user root if auth is enabled. Each
step prints the next step, and can be repeated after an interruption. See docs/from-etcd.md.`,
		Example: `  etcdctl snapshot save rehearsal.db
  holdfast migrate check rehearsal.db --config-file holdfast.yaml
  holdfast migrate prepare /var/tmp/migration
  holdfast import /var/tmp/migration/snapshot.db --config-file holdfast.yaml
  holdfast migrate confirm /var/tmp/migration
  # kill etcd, and start Holdfast
  holdfast migrate finish /var/tmp/migration`,
	}
	cmd.AddCommand(backup.NewMigrateCheck(), newPrepare(), newConfirm(), newFinish(), newAbort())
	return cmd
}

// step is one run of prepare, confirm, finish or abort.
type step struct {
	flags        conn.ClientFlags
	allowMissing bool

	contextFlags string // for the command lines of other steps

	config   clientv3.Config
	journal  *journal
	stderr   io.Writer
	warnings []string
	reached  bool // some member responded at the last connect
}

// outcome is the result of a step, for the operator.
type outcome struct {
	summary string
	next    []string
}

// bind makes cmd open the journal in its argument, call do, and print the outcome. Only prepare creates a journal.
func (s *step) bind(cmd *cobra.Command, do func(context.Context) (outcome, error)) *cobra.Command {
	s.flags.Bind(cmd)
	cmd.Args = cli.ExactArgs(1)
	run := cli.Run(func(cmd *cobra.Command, args []string) error {
		out, err := cli.NewPrinter(cmd.OutOrStdout(), s.flags.Output)
		if err != nil {
			return err
		}
		s.stderr = cmd.ErrOrStderr()
		s.contextFlags = safeguard.ContextFlags(cmd)
		if s.config, err = s.flags.Config(cmd.Context()); err != nil {
			return err
		}
		if s.journal, err = openJournal(args[0], cmd.Name() == "prepare"); err != nil {
			return err
		}
		defer s.journal.close()
		ctx, stop := cli.UntilSignal(cmd.Context()) // so that an interrupted step removes its partial files
		defer stop()
		context.AfterFunc(ctx, stop) // a second signal ends the process
		result, err := do(ctx)
		if err != nil && ctx.Err() != nil {
			return cli.ExitWith(cli.ExitNo, fmt.Errorf("the step was interrupted: %w", err))
		}
		if err != nil {
			return err
		}
		return s.print(out, result)
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		err := run(cmd, args)
		if cli.ExitCode(err) == cli.ExitUnavailable && s.reached && !s.allowMissing {
			return fmt.Errorf("%w\nrepeat this step once all members run, or add --allow-missing-members", err)
		}
		return err
	}
	return cmd
}

func (s *step) bindAllowMissing(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&s.allowMissing, "allow-missing-members", false, "continue without checking the members that don't respond at their client URLs")
}

func (s *step) addWarning(format string, args ...any) {
	warning := fmt.Sprintf(format, args...)
	s.warnings = append(s.warnings, warning)
	fmt.Fprintln(s.stderr, "warning:", warning)
}

// command returns the command line of another step.
func (s *step) command(name string) string {
	return "holdfast migrate " + name + " " + cli.Quoted(s.journal.dir) + s.contextFlags
}

// report is the JSON output of a step.
type report struct {
	Phase       phase     `json:"phase"`
	From        string    `json:"from"`
	OldCluster  string    `json:"old_cluster_id"`
	NewCluster  string    `json:"new_cluster_id,omitempty"`
	Snapshot    string    `json:"snapshot,omitempty"`
	Revision    int64     `json:"revision,omitempty"`
	ConfirmedAt time.Time `json:"confirmed_at,omitzero"`
	Leader      string    `json:"leader,omitempty"` // of the old cluster, at the confirmation
	Warnings    []string  `json:"warnings,omitempty"`
	Next        []string  `json:"next"`
}

func (s *step) print(out *cli.Printer, result outcome) error {
	j := s.journal
	r := report{
		Phase: j.Phase, From: j.From, OldCluster: j.OldCluster.ID, NewCluster: j.NewCluster.ID,
		ConfirmedAt: j.ConfirmedAt, Leader: j.ConfirmedUpTo.Names[j.ConfirmedUpTo.Leader], Warnings: s.warnings, Next: result.next,
	}
	if j.Old != nil {
		r.Snapshot = j.snapshotFile()
		r.Revision = j.Old.Revision
	}
	text := result.summary + "\nnext:\n"
	for _, line := range result.next {
		text += "  " + line + "\n"
	}
	return out.Print(r, "%s", text)
}
