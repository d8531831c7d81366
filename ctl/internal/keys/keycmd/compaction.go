package keycmd

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

type compactionFlags struct {
	conn.ClientFlags
	revision      int64
	keep          int64
	relative      bool // --keep decides the revision
	physical, yes bool
}

func newCompaction() *cobra.Command {
	var f compactionFlags
	cmd := &cobra.Command{
		Use:     "compaction {--keep N | REVISION}",
		Aliases: []string{"compact"},
		Short:   "Discard the history before a revision, to free space",
		Long: `Discard the overwritten and deleted values of all keys, except those of the last N revisions,
or those from REVISION on. Current values stay. Afterwards, no read, watch or
"holdfast kv rollback" can use an earlier revision.

The command says how many revisions it discards, and asks first at a terminal. With --keep,
it also succeeds if there is nothing to discard.`,
		Example: `  holdfast compaction --keep 1000
  holdfast compaction --keep 0 --yes
  holdfast compaction 5000 --physical`,
		Args: f.readArgs,
		RunE: cli.Run(f.run),
	}
	f.Bind(cmd)
	cmd.Flags().Int64Var(&f.keep, "keep", 0, "keep `N` revisions before the current one; 0 discards all history")
	cmd.Flags().BoolVar(&f.physical, "physical", false, "wait until the member has freed the space")
	cmd.Flags().BoolVarP(&f.yes, "yes", "y", false, "don't ask for confirmation at a terminal")
	return cmd
}

func (f *compactionFlags) readArgs(cmd *cobra.Command, args []string) (err error) {
	f.relative = cmd.Flags().Changed("keep")
	switch {
	case f.relative && len(args) > 0:
		return errors.New("--keep and REVISION exclude each other: pass only one")
	case f.keep < 0:
		return fmt.Errorf("--keep is negative (%d): pass a number of revisions, or 0 to discard all history", f.keep)
	case f.relative:
		return nil
	case len(args) != 1:
		return fmt.Errorf("%w; --keep 0 discards all history", cli.ExactArgs(1)(cmd, args))
	}
	f.revision, err = strconv.ParseInt(args[0], 10, 64)
	if err != nil || f.revision < 0 {
		return fmt.Errorf("%q is not a revision: pass a number, or --keep N to keep the last N revisions", args[0])
	}
	return nil
}

func (f *compactionFlags) run(cmd *cobra.Command, _ []string) error {
	out, err := cli.NewPrinter(cmd.OutOrStdout(), f.Output)
	if err != nil {
		return err
	}
	config, err := f.Config(cmd.Context())
	if err != nil {
		return err
	}
	var loss string
	if err := f.WithConfig(cmd.Context(), config, func(ctx context.Context, c *clientv3.Client) (err error) {
		loss, err = f.plan(ctx, changeset.Store{Client: c, Timeout: f.Timeout})
		return err
	}); err != nil {
		return err
	}
	if loss == "" && f.relative {
		return out.Print(map[string]int64{"compacted_revision": f.revision}, "nothing to compact: the history begins at revision %d\n", f.revision)
	}
	if loss != "" {
		fmt.Fprintln(cmd.ErrOrStderr(), loss)
		if !f.yes && !safeguard.Confirm(cmd, openTerminal(cmd, false), "Discard this history permanently?", true) {
			return errors.New("not confirmed: nothing was compacted")
		}
	}
	var opts []clientv3.CompactOption
	if f.physical {
		opts = append(opts, clientv3.WithCompactPhysical())
	}
	return f.WithConfig(cmd.Context(), config, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Compact(ctx, f.revision, opts...)
		switch overtaken := errors.Is(err, rpctypes.ErrCompacted); {
		case overtaken && !f.relative:
			return fmt.Errorf("%w: the history before revision %d is already discarded", err, f.revision)
		case err != nil && !overtaken:
			return err
		}
		return out.Print(map[string]int64{"compacted_revision": f.revision}, "compacted revision %d\n", f.revision)
	})
}

// plan sets the revision for --keep, and says which history the compaction discards. It returns "" if there is none.
func (f *compactionFlags) plan(ctx context.Context, s changeset.Store) (loss string, _ error) {
	oldest, latest, err := s.Readable(ctx)
	if f.relative {
		f.revision = max(latest-f.keep, oldest)
	}
	switch {
	case errors.Is(err, rpctypes.ErrPermissionDenied) && !f.relative: // the member decides whether this user may compact
		return fmt.Sprintf("Compaction discards all history before revision %d. Current values stay.", f.revision), nil
	case err != nil:
		return "", err
	case f.revision > latest:
		return "", &changeset.RevisionError{Revision: f.revision, Latest: latest}
	case f.revision <= oldest:
		return "", nil
	}
	return fmt.Sprintf("Compaction discards %s of history (%d to %d), and keeps %d before the current revision, %d. Current values stay.",
		cli.Plural(f.revision-oldest, "revision"), oldest, f.revision-1, latest-f.revision, latest), nil
}
