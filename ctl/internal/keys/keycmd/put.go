package keycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

type putFlags struct {
	conn.ClientFlags
	ttl        cli.TTL
	lease      cli.LeaseID
	ifRevision int64
	ifHeld     string
	renew      bool

	compareRevision bool // --if-revision is given
}

func newPut() *cobra.Command {
	var f putFlags
	cmd := &cobra.Command{
		Use:   "put KEY [VALUE]",
		Short: "Set a key, optionally with a TTL or by compare-and-swap",
		Long: `Set a key to VALUE, or to standard input if VALUE is missing or "-", even after "--". A script
whose value may be "-" must pipe the value. An empty pipe stores an empty value.

For a compare-and-swap (CAS), read the key's mod_revision with "holdfast get KEY -o json", and
pass that number as --if-revision. The conditions --if-revision and --if-held are checked in the
same transaction as the write. If a condition is false, nothing is written and the exit code is 1.

Each put with --ttl creates a lease. A repeated put, as in a health check, should add --renew:
it renews and reuses the key's lease if that lease has the same TTL and no other key.
--renew needs the permission to read the key.`,
		Example: `  holdfast put greeting hello
  date | holdfast put now
  holdfast put -- offset -5                  # a value that begins with "-"
  holdfast put maintenance on --ttl 10m      # deleted after ten minutes
  holdfast put web/a up --ttl 30 --renew     # repeat to keep the key
  holdfast put owner alice --if-revision 0   # only if the key doesn't exist
  holdfast put owner bob --if-revision 7     # compare-and-swap`,
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) == 0 || len(args) > 2:
				return fmt.Errorf("wrong number of arguments (got %d, want 1 or 2); usage: %s%s", len(args), cmd.UseLine(), extraWordsAdvice(args))
			case len(args) == 1 && cli.IsTerminal(os.Stdin) && strings.Contains(args[0], "="):
				return errors.New(`no VALUE was given, and "=" is part of the key; separate KEY and VALUE with a space`)
			case len(args) == 1 && cli.IsTerminal(os.Stdin): // or the null device: a script's unset variable must not empty the key
				return errors.New(`no VALUE was given, and standard input is not a pipe or a regular file; pass VALUE, or "" for an empty value`)
			case f.ttl != 0 && f.lease != 0:
				return errors.New("--ttl creates a lease, and --lease names an existing lease: pass only one of the flags")
			case f.renew && f.ttl == 0:
				return errors.New("--renew needs the lease's TTL: pass --ttl")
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
	cmd.Flags().BoolVar(&f.renew, "renew", false, "with --ttl: renew and reuse the key's lease, if it has that TTL and no other key")
	cmd.Flags().Var(&f.lease, "lease", "attach the key to this existing lease")
	cmd.Flags().Int64Var(&f.ifRevision, "if-revision", 0, "compare-and-swap: write only if the key's mod_revision is `REV` (0: only if the key doesn't exist)")
	cmd.Flags().StringVar(&f.ifHeld, "if-held", "", "write only if `LOCKKEY` still exists: the $ETCD_LOCK_KEY of lock or elect")
	return cmd
}

// extraWordsAdvice explains the words after VALUE: the options of Redis's SET, or the rest of an unquoted value.
func extraWordsAdvice(args []string) string {
	if len(args) < 3 {
		return ""
	}
	switch strings.ToUpper(args[2]) {
	case "EX", "PX":
		return "; for a key that expires, pass --ttl SECONDS"
	case "NX":
		return "; to write only a new key, pass --if-revision 0"
	}
	return "; put quotes around a value that has spaces"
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
	config, err := f.Config(cmd.Context())
	if err != nil {
		return err
	}
	// By default only the server's limit applies. The client refuses a lower limit for responses than for requests.
	config.MaxCallSendMsgSize, config.MaxCallRecvMsgSize = cmp.Or(config.MaxCallSendMsgSize, math.MaxInt32), 0
	f.compareRevision = cmd.Flags().Changed("if-revision")
	return f.WithConfig(cmd.Context(), config, func(ctx context.Context, c *clientv3.Client) error {
		write := f.put
		if f.renew {
			write = f.putAndRenew
		} else if f.ttl != 0 {
			write = f.putWithNewLease
		}
		revision, err := write(ctx, c, args[0], value)
		if err == nil && len(args) == 2 {
			defer f.noteFile(cmd, args[0], args[1], revision)
		}
		switch {
		case errors.Is(err, rpctypes.ErrLeaseNotFound):
			return fmt.Errorf(`lease %v has expired or was revoked: create a lease with "holdfast lease grant", or pass --ttl`, f.lease)
		case changeset.ExceedsLimit(err):
			return fmt.Errorf("the key and value (%d bytes) exceed the server's --max-request-bytes, which is 1572864 (1.5 MiB) by default: store less, or raise that limit",
				len(args[0])+len(value))
		case err != nil:
			return err
		case f.ttl != 0:
			return out.Print(map[string]any{"revision": revision, "lease_id": f.lease}, "OK revision %d lease %v\n", revision, f.lease)
		default:
			return out.Print(map[string]int64{"revision": revision}, "OK revision %d\n", revision)
		}
	})
}

// noteFile tells a person that an argument such as @FILE, for which Consul and curl read the file, was stored as text.
// revision is that of the write.
func (f *putFlags) noteFile(cmd *cobra.Command, key, argument string, revision int64) {
	file, found := strings.CutPrefix(argument, "@")
	if !found || !safeguard.IsTerminal(cmd.ErrOrStderr()) {
		return
	}
	if info, err := os.Stat(file); err != nil || info.IsDir() {
		return
	}
	var flags []string
	if f.lease != 0 && f.ttl == 0 {
		flags = append(flags, "--lease", f.lease.String())
	}
	if f.ttl != 0 {
		flags = append(flags, "--ttl", f.ttl.String())
	}
	if f.ifHeld != "" {
		flags = append(flags, "--if-held", f.ifHeld)
	}
	if f.compareRevision {
		flags = append(flags, "--if-revision", strconv.FormatInt(revision, 10))
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "Note: the value is the text %s. To store the content of the file, run:\n  %s < %s\n",
		changeset.Text(argument), safeguard.CommandLine(cmd, &f.Flags, "put", []string{key}, flags), safeguard.ShellWord(file))
}

// putWithNewLease sets f.lease to a new lease, and writes the key.
func (f *putFlags) putWithNewLease(ctx context.Context, c *clientv3.Client, key, value string) (int64, error) {
	granted, err := c.Grant(ctx, int64(f.ttl))
	if err != nil {
		return 0, err
	}
	f.lease = cli.LeaseID(granted.ID)
	revision, err := f.put(ctx, c, key, value)
	if errors.Is(err, errCondition) || changeset.ExceedsLimit(err) {
		_, _ = c.Revoke(ctx, granted.ID) // otherwise the unused lease expires
	}
	return revision, err
}

// putAndRenew renews the key's lease after the write, so that a false condition doesn't extend the old value's life.
// A lease that is not reused is left to expire, because its owner may still use it.
func (f *putFlags) putAndRenew(ctx context.Context, c *clientv3.Client, key, value string) (revision int64, err error) {
	if f.lease, err = f.reusableLease(ctx, c, key); err != nil {
		return 0, err
	}
	if f.lease == 0 {
		return f.putWithNewLease(ctx, c, key, value)
	}
	if revision, err = f.put(ctx, c, key, value); err == nil {
		_, err = c.KeepAliveOnce(ctx, clientv3.LeaseID(f.lease))
	}
	switch {
	case !errors.Is(err, rpctypes.ErrLeaseNotFound):
		return revision, err
	case revision != 0 && (f.compareRevision || f.ifHeld != ""): // a second attempt could report that nothing was written
		return 0, errors.New("the key was written, but its lease ended before the renewal, which deletes the key: write the key again")
	}
	return f.putWithNewLease(ctx, c, key, value)
}

// reusableLease returns the key's lease if it has the TTL of --ttl and no other key, and otherwise 0.
func (f *putFlags) reusableLease(ctx context.Context, c *clientv3.Client, key string) (cli.LeaseID, error) {
	current, err := c.Get(ctx, key) // a response with only keys can lack the lease
	if err != nil || len(current.Kvs) == 0 || current.Kvs[0].Lease == 0 {
		return 0, err
	}
	l, err := c.TimeToLive(ctx, clientv3.LeaseID(current.Kvs[0].Lease), clientv3.WithAttachedKeys())
	if errors.Is(err, rpctypes.ErrPermissionDenied) { // the lease has another key, which this user can't read
		return 0, nil
	}
	if err != nil || l.TTL <= 0 || l.GrantedTTL != int64(f.ttl) || len(l.Keys) != 1 || string(l.Keys[0]) != key {
		return 0, err
	}
	return cli.LeaseID(l.ID), nil
}

var errCondition = errors.New("nothing was written")

// put writes the key if the conditions hold, and returns the revision of the write.
func (f *putFlags) put(ctx context.Context, c *clientv3.Client, key, value string) (int64, error) {
	var conditions []clientv3.Cmp
	var reads []clientv3.Op // of each condition's key, to explain a failure
	if f.ifHeld != "" {
		conditions = append(conditions, clientv3.Compare(clientv3.CreateRevision(f.ifHeld), ">", 0))
		reads = append(reads, clientv3.OpGet(f.ifHeld, clientv3.WithKeysOnly()))
	}
	if f.compareRevision {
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
		return "the key " + changeset.Text(f.ifHeld) + " doesn't exist, so the lock is no longer held"
	case len(current) == 0:
		return "the key doesn't exist; --if-revision 0 creates the key"
	case f.ifRevision == 0:
		return fmt.Sprintf("the key already exists, with mod_revision %d", current[0].ModRevision)
	default:
		return fmt.Sprintf("the key's mod_revision is %d, not %d; read the key again", current[0].ModRevision, f.ifRevision)
	}
}

// valueBytesMax is the highest --max-request-bytes that a member supports.
const valueBytesMax = 32 << 20

// valueOf reads the value that wasn't given, or given as "-".
func valueOf(args []string) (string, error) {
	if len(args) > 0 && args[0] != "-" {
		return args[0], nil
	}
	b, err := io.ReadAll(io.LimitReader(os.Stdin, valueBytesMax+1))
	if len(b) > valueBytesMax {
		return "", fmt.Errorf("standard input has more than %d MiB, and a value is limited by the server's --max-request-bytes, which is 1.5 MiB by default: check the input", valueBytesMax>>20)
	}
	if err := safeguard.CheckTyped(os.Stdin, b); err != nil {
		return "", cli.ExitWith(cli.ExitData, fmt.Errorf("nothing was written: %w", err))
	}
	return string(b), err
}
