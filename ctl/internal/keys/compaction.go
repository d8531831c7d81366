package keys

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/guard"
	"github.com/holdfast-db/holdfast/ctl/internal/keyspace"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

type compactionFlags struct {
	conn.ClientFlags
	revision      int64
	physical, yes bool
}

func newCompaction() *cobra.Command {
	var f compactionFlags
	cmd := &cobra.Command{
		Use:     "compaction REVISION",
		Aliases: []string{"compact"},
		Short:   "Discard the history before a revision, to free space",
		Long: `Discard the overwritten and deleted values before REVISION, for all keys. Current values stay.
Afterwards, no read, watch or "holdfast kv rollback" can use an earlier revision.
"holdfast status" shows the current revision.

The command says how many revisions it discards, and asks first at a terminal.`,
		Example: `  holdfast compaction 5000
  holdfast compaction 5000 --physical --yes`,
		Args: func(cmd *cobra.Command, args []string) (err error) {
			if err = cli.ExactArgs(1)(cmd, args); err == nil {
				if f.revision, err = strconv.ParseInt(args[0], 10, 64); err != nil || f.revision < 0 {
					err = fmt.Errorf("%q is not a revision", args[0])
				}
			}
			if err != nil {
				return fmt.Errorf(`%w; "holdfast status" shows the current revision`, err)
			}
			return nil
		},
		RunE: cli.Run(f.run),
	}
	f.Bind(cmd)
	cmd.Flags().BoolVar(&f.physical, "physical", false, "wait until the member has freed the space")
	cmd.Flags().BoolVarP(&f.yes, "yes", "y", false, "don't ask for confirmation at a terminal")
	return cmd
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
		loss, err = f.describeLoss(ctx, keyspace.Store{Client: c, Timeout: f.Timeout})
		return err
	}); err != nil {
		return err
	}
	if loss != "" {
		fmt.Fprintln(cmd.ErrOrStderr(), loss)
		if !f.yes && !guard.Confirm(cmd, openTerminal(cmd, false), "Discard this history permanently?", true) {
			return errors.New("not confirmed: nothing was compacted")
		}
	}
	var opts []clientv3.CompactOption
	if f.physical {
		opts = append(opts, clientv3.WithCompactPhysical())
	}
	return f.WithConfig(cmd.Context(), config, func(ctx context.Context, c *clientv3.Client) error {
		if _, err := c.Compact(ctx, f.revision, opts...); errors.Is(err, rpctypes.ErrCompacted) {
			return fmt.Errorf("%w: the history before revision %d is already discarded", err, f.revision)
		} else if err != nil {
			return err
		}
		return out.Print(map[string]int64{"compacted_revision": f.revision}, "compacted revision %d\n", f.revision)
	})
}

// describeLoss says which history the compaction discards. It returns "" if there is none.
func (f *compactionFlags) describeLoss(ctx context.Context, s keyspace.Store) (string, error) {
	oldest, latest, err := s.Readable(ctx)
	switch {
	case errors.Is(err, rpctypes.ErrPermissionDenied): // the member decides whether this user may compact
		return fmt.Sprintf("Compaction discards all history before revision %d. Current values stay.", f.revision), nil
	case err != nil:
		return "", err
	case f.revision > latest:
		return "", &keyspace.RevisionError{Revision: f.revision, Latest: latest}
	case f.revision <= oldest:
		return "", nil
	}
	return fmt.Sprintf("Compaction discards %s of history (%d to %d), and keeps %d (%d to %d). Current values stay.",
		cli.Plural(f.revision-oldest, "revision"), oldest, f.revision-1, latest-f.revision+1, f.revision, latest), nil
}
