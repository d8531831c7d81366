package coordination

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

func newLease() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "lease <subcommand>",
		Short: "Grant, renew, inspect and revoke leases",
		Long: `A lease expires unless it is renewed within its time to live (TTL). Its keys are deleted
when the lease expires or is revoked. Lease IDs are hexadecimal, as in etcdctl.`,
		Example: `  lease=$(holdfast lease grant 10)
  holdfast put services/web/a 10.0.0.1:80 --lease "$lease"
  holdfast lease keep-alive "$lease"`,
	}
	var f leaseFlags
	keepAlive := f.command("keep-alive ID", "Renew a lease until Ctrl-C, or until the lease is gone", f.id.Set, f.keepAlive)
	keepAlive.Flags().BoolVar(&f.once, "once", false, "renew the lease once, and exit")
	timeToLive := f.command("timetolive ID", "Print the remaining time of a lease", f.id.Set, f.connected(f.timeToLive))
	timeToLive.Flags().BoolVar(&f.keys, "keys", false, "also print the lease's keys")
	cmd.AddCommand(
		f.command("grant TTL", "Create a lease with a TTL such as 30, 30s or 5m, and print its ID", f.ttl.Set, f.connected(f.grant)),
		keepAlive,
		timeToLive,
		f.command("revoke ID", "End a lease, and delete its keys", f.id.Set, f.connected(f.revoke)),
		f.command("list", "Print the IDs of all leases; at a terminal, also their TTLs and key counts", nil, f.list),
	)
	return cmd
}

// leaseFlags holds the argument and the flags of the subcommand that runs.
type leaseFlags struct {
	id         cli.LeaseID
	ttl        cli.TTL
	once, keys bool
	connection *conn.Flags
	out        *cli.Printer
	log        io.Writer

	contextFlags string // for advice
}

// leaseRow is a lease in JSON. Times are in seconds.
type leaseRow struct {
	ID        cli.LeaseID   `json:"lease_id"`
	TTL       int64         `json:"ttl,omitempty"`
	Remaining *int64        `json:"remaining,omitempty"`
	Keys      []cli.JSONKey `json:"keys,omitempty"`
}

// command returns a subcommand. parse reads its only argument, or is nil if the subcommand takes none.
func (f *leaseFlags) command(use, short string, parse func(string) error, run func(context.Context) error) *cobra.Command {
	var flags conn.ClientFlags
	cmd := &cobra.Command{Use: use, Short: short, Args: cli.ExactArgs(0)}
	if parse != nil {
		cmd.Args = cobra.MatchAll(cli.ExactArgs(1), func(_ *cobra.Command, args []string) error { return parse(args[0]) })
	}
	flags.Bind(cmd)
	cmd.RunE = cli.Run(func(cmd *cobra.Command, _ []string) (err error) {
		f.connection, f.log = &flags.Flags, cmd.ErrOrStderr()
		f.contextFlags = safeguard.ContextFlags(cmd)
		if f.out, err = cli.NewPrinter(cmd.OutOrStdout(), flags.Output); err != nil {
			return err
		}
		if err = run(cmd.Context()); errors.Is(err, rpctypes.ErrLeaseNotFound) {
			return fmt.Errorf(`lease %v has expired, was revoked or never existed: "holdfast lease list" prints the current leases`, f.id)
		}
		return err
	})
	return cmd
}

func (f *leaseFlags) connected(do func(context.Context, *clientv3.Client) error) func(context.Context) error {
	return func(ctx context.Context) error { return f.connection.With(ctx, do) }
}

func (f *leaseFlags) grant(ctx context.Context, c *clientv3.Client) error {
	resp, err := c.Grant(ctx, int64(f.ttl))
	if err != nil {
		return err
	}
	row := leaseRow{ID: cli.LeaseID(resp.ID), TTL: resp.TTL}
	return f.out.Print(row, "%v\n", row.ID)
}

func (f *leaseFlags) keepAlive(ctx context.Context) error {
	c, err := newCluster(ctx, f.connection, f.log)
	if err != nil {
		return err
	}
	defer c.close()
	l := &lease{id: clientv3.LeaseID(f.id)}
	first, err := sendFirst(ctx, c, l.renew)
	if err != nil {
		return f.connection.ExplainRefusal(err)
	}
	l.last.Store(first)
	row := leaseRow{ID: f.id, TTL: int64(first.ttl / time.Second)}
	if err := f.out.Print(row, "lease %v renewed for %v\n", f.id, first.ttl); err != nil || f.once {
		return err
	}
	return f.connection.ExplainRefusal(l.keepAlive(ctx, c))
}

func (f *leaseFlags) timeToLive(ctx context.Context, c *clientv3.Client) error {
	var opts []clientv3.LeaseOption
	if f.keys {
		opts = append(opts, clientv3.WithAttachedKeys())
	}
	resp, err := c.TimeToLive(ctx, clientv3.LeaseID(f.id), opts...)
	if err != nil {
		return err
	}
	if resp.TTL < 0 {
		return rpctypes.ErrLeaseNotFound
	}
	row := leaseRow{ID: f.id, TTL: resp.GrantedTTL, Remaining: &resp.TTL}
	lines := []string{fmt.Sprintf("lease %v has %ds of %ds left", f.id, resp.TTL, resp.GrantedTTL)}
	slices.SortFunc(resp.Keys, bytes.Compare)
	for _, key := range resp.Keys {
		row.Keys, lines = append(row.Keys, cli.KeyOf(key)), append(lines, changeset.Text(string(key)))
	}
	return f.out.Print(row, "%s\n", strings.Join(lines, "\n"))
}

func (f *leaseFlags) revoke(ctx context.Context, c *clientv3.Client) error {
	if _, err := c.Revoke(ctx, clientv3.LeaseID(f.id)); err != nil {
		return err
	}
	return f.out.Print(leaseRow{ID: f.id}, "lease %v revoked\n", f.id)
}

func (f *leaseFlags) list(ctx context.Context) error {
	err := f.connection.With(ctx, f.printLeases)
	if errors.Is(err, conn.ErrNoMajority) || errors.Is(err, rpctypes.ErrNoLeader) || errors.Is(err, rpctypes.ErrTimeout) {
		return fmt.Errorf("the list of leases needs a quorum: %w", err)
	}
	return err
}

func (f *leaseFlags) printLeases(ctx context.Context, c *clientv3.Client) error {
	resp, err := c.Leases(ctx)
	if err != nil {
		return err
	}
	if !f.out.JSON && safeguard.IsTerminal(f.out.W) {
		return f.describeLeases(ctx, c, resp.Leases)
	}
	for _, l := range resp.Leases {
		row := leaseRow{ID: cli.LeaseID(l.ID)}
		if err := f.out.Print(row, "%v\n", row.ID); err != nil {
			return err
		}
	}
	return nil
}

// leasesAtOnce is the number of concurrent requests for details.
const leasesAtOnce = 64

// describeLeases needs a request for each lease. After the first failure, such as the end of ctx in a long list, the
// remaining leases have only their IDs, so the command succeeds whenever it would succeed in a pipe.
func (f *leaseFlags) describeLeases(ctx context.Context, c clientv3.Lease, leases []clientv3.LeaseStatus) error {
	var failure error
	for batch := range slices.Chunk(leases, leasesAtOnce) {
		details := make([]string, len(batch))
		if failure == nil {
			details, failure = describeBatch(ctx, c, batch)
		}
		for i, l := range batch {
			if _, err := fmt.Fprintf(f.out.W, "%v%s\n", cli.LeaseID(l.ID), details[i]); err != nil {
				return err
			}
		}
	}
	if failure != nil {
		fmt.Fprintf(f.log, "Note: some leases have no details (%v): raise --timeout, or run \"holdfast lease timetolive ID%s\"\n", failure, f.contextFlags)
	}
	return nil
}

// describeBatch also returns the details that it has read if a request fails.
func describeBatch(ctx context.Context, c clientv3.Lease, leases []clientv3.LeaseStatus) ([]string, error) {
	details, failures := make([]string, len(leases)), make([]error, len(leases))
	var requests sync.WaitGroup
	for i, l := range leases {
		requests.Go(func() { details[i], failures[i] = describeLease(ctx, c, l.ID) })
	}
	requests.Wait()
	return details, cmp.Or(failures...)
}

// describeLease returns the text after a lease's ID.
func describeLease(ctx context.Context, c clientv3.Lease, id clientv3.LeaseID) (string, error) {
	keys := "keys that this user can't read"
	resp, err := c.TimeToLive(ctx, id, clientv3.WithAttachedKeys())
	if err == nil {
		keys = cli.Plural(len(resp.Keys), "key")
	} else if errors.Is(err, rpctypes.ErrPermissionDenied) {
		resp, err = c.TimeToLive(ctx, id)
	}
	switch {
	case err != nil:
		return "", err
	case resp.TTL < 0:
		return "  has just ended", nil
	}
	return fmt.Sprintf("  %ds of %ds left, %s", resp.TTL, resp.GrantedTTL, keys), nil
}
