package keys

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keyspace"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

type putFlags struct {
	conn.ClientFlags
	ttl        cli.TTL
	lease      cli.LeaseID
	ifRevision int64
	ifHeld     string
}

func newPut() *cobra.Command {
	var f putFlags
	cmd := &cobra.Command{
		Use:   "put KEY [VALUE]",
		Short: "Set a key to VALUE, or to standard input",
		Long: `Set a key to VALUE, or to standard input. The conditions --if-revision and --if-held are
checked in the same transaction as the write. If a condition is false, nothing is
written and the exit code is 1.`,
		Example: `  holdfast put greeting hello
  date | holdfast put now
  holdfast put -- offset -5                  # a value that begins with "-"
  holdfast put maintenance on --ttl 10m      # deleted after ten minutes
  holdfast put owner alice --if-revision 0   # only if the key doesn't exist`,
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) == 0 || len(args) > 2:
				return fmt.Errorf("wrong number of arguments (got %d, want 1 or 2); usage: %s", len(args), cmd.UseLine())
			case len(args) == 1 && cli.IsTerminal(os.Stdin): // or the null device: a script's unset variable must not empty the key
				return errors.New(`no VALUE was given, and standard input is not a pipe or a regular file; pass VALUE, or "" for an empty value`)
			case f.ttl != 0 && f.lease != 0:
				return errors.New("--ttl creates a lease, and --lease names an existing lease: pass only one of the flags")
			case f.ifRevision < 0:
				return errors.New("--if-revision is negative: pass the key's mod_revision, or 0 for a new key")
			case f.ifHeld == "" && cmd.Flags().Changed("if-held"):
				return errors.New(`--if-held is empty: pass $ETCD_LOCK_KEY, which "holdfast lock" sets for its command`)
			}
			return nil
		},
		RunE: cli.Run(f.run),
	}
	f.Bind(cmd)
	cmd.Flags().Var(&f.ttl, "ttl", "attach the key to a new lease, which expires after this time: 30, 30s or 5m")
	cmd.Flags().Var(&f.lease, "lease", "attach the key to this existing lease")
	cmd.Flags().Int64Var(&f.ifRevision, "if-revision", 0, "write only if the key's mod_revision is `REV` (0: only if the key doesn't exist)")
	cmd.Flags().StringVar(&f.ifHeld, "if-held", "", "write only if `LOCKKEY` still exists: the $ETCD_LOCK_KEY of lock or elect")
	return cmd
}

func (f *putFlags) run(cmd *cobra.Command, args []string) error {
	out, err := cli.NewPrinter(cmd.OutOrStdout(), f.Output)
	if err != nil {
		return err
	}
	value, err := valueOf(args[1:])
	if err != nil {
		return err
	}
	return f.With(cmd.Context(), func(ctx context.Context, c *clientv3.Client) error {
		if f.ttl != 0 {
			granted, err := c.Grant(ctx, int64(f.ttl))
			if err != nil {
				return err
			}
			f.lease = cli.LeaseID(granted.ID)
		}
		revision, err := f.put(ctx, c, args[0], value, cmd.Flags().Changed("if-revision"))
		switch {
		case errors.Is(err, rpctypes.ErrLeaseNotFound):
			return fmt.Errorf(`lease %v has expired or was revoked: create a lease with "holdfast lease grant", or pass --ttl`, f.lease)
		case errors.Is(err, errCondition) && f.ttl != 0:
			_, _ = c.Revoke(ctx, clientv3.LeaseID(f.lease)) // otherwise the unused lease expires
			return err
		case err != nil:
			return err
		case f.ttl != 0:
			return out.Print(map[string]any{"revision": revision, "lease_id": f.lease}, "OK revision %d lease %v\n", revision, f.lease)
		}
		return out.Print(map[string]int64{"revision": revision}, "OK revision %d\n", revision)
	})
}

var errCondition = errors.New("nothing was written")

// put writes the key if the conditions hold, and returns the revision of the write.
func (f *putFlags) put(ctx context.Context, c *clientv3.Client, key, value string, compareRevision bool) (int64, error) {
	var conditions []clientv3.Cmp
	var reads []clientv3.Op // of each condition's key, to explain a failure
	if f.ifHeld != "" {
		conditions = append(conditions, clientv3.Compare(clientv3.CreateRevision(f.ifHeld), ">", 0))
		reads = append(reads, clientv3.OpGet(f.ifHeld, clientv3.WithKeysOnly()))
	}
	if compareRevision {
		conditions = append(conditions, clientv3.Compare(clientv3.ModRevision(key), "=", f.ifRevision))
		reads = append(reads, clientv3.OpGet(key, clientv3.WithKeysOnly()))
	}
	lease := clientv3.WithLease(clientv3.LeaseID(f.lease))
	if len(conditions) == 0 {
		resp, err := c.Put(ctx, key, value, lease)
		if err != nil {
			return 0, err
		}
		return resp.Header.Revision, nil
	}
	resp, err := c.Txn(ctx).If(conditions...).Then(clientv3.OpPut(key, value, lease)).Else(reads...).Commit()
	if err != nil {
		return 0, err
	}
	if !resp.Succeeded {
		return 0, fmt.Errorf("%w: %s", errCondition, f.failedCondition(resp))
	}
	return resp.Header.Revision, nil
}

func (f *putFlags) failedCondition(resp *clientv3.TxnResponse) string {
	switch current := resp.Responses[len(resp.Responses)-1].GetResponseRange().Kvs; {
	case f.ifHeld != "" && len(resp.Responses[0].GetResponseRange().Kvs) == 0:
		return "the key " + keyspace.Text(f.ifHeld) + " doesn't exist, so the lock is no longer held"
	case len(current) == 0:
		return "the key doesn't exist; --if-revision 0 creates the key"
	case f.ifRevision == 0:
		return fmt.Sprintf("the key already exists, with mod_revision %d", current[0].ModRevision)
	default:
		return fmt.Sprintf("the key's mod_revision is %d, not %d; read the key again", current[0].ModRevision, f.ifRevision)
	}
}

// valueOf reads the value that wasn't given, or given as "-".
func valueOf(args []string) (string, error) {
	if len(args) > 0 && args[0] != "-" {
		return args[0], nil
	}
	b, err := io.ReadAll(os.Stdin)
	return string(b), err
}
