package members

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/admin/status"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// NewMoveLeaderCommand returns the command move-leader.
func NewMoveLeaderCommand() *cobra.Command {
	var f conn.ClientFlags
	cmd := &cobra.Command{
		Use:   "move-leader MEMBER",
		Short: "Transfer leadership to another member",
		Long: `Transfer leadership to a voter. MEMBER is an ID as shown by "holdfast member list", or a unique
member name. The leader must be reachable at one of --endpoints, or at its advertised client URL.

If standard error is a terminal, a note there names both members, and says whether the
leadership will return to a voter with a higher --leader-priority.`,
		Example: `  holdfast move-leader n2`,
		Args:    cli.ExactArgs(1),
	}
	f.Bind(cmd)
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		out, err := cli.NewPrinter(cmd.OutOrStdout(), f.Output)
		if err != nil {
			return err
		}
		config, err := f.Config(cmd.Context())
		if err != nil {
			return err
		}
		var t transfer
		err = f.WithConfig(cmd.Context(), config, func(ctx context.Context, c *clientv3.Client) error {
			return explainChange(t.run(ctx, &f, c, args[0]))
		})
		if err != nil {
			return err
		}
		err = out.Print(map[string]string{"from": status.HexID(t.from), "to": status.HexID(t.to)}, "Leadership transferred from %x to %x\n", t.from, t.to)
		if notes := status.NotesWriter(out, cmd.ErrOrStderr()); status.IsScreen(notes) {
			rows := status.PublicReports(cmd.Context(), &f, conn.Latest(config.TLS), t.members)
			fmt.Fprint(notes, status.Wrapped(status.TransferNote(rows, t.from, t.to), status.TerminalWidth(notes)))
		}
		return err
	})
	return cmd
}

// transfer is a move of leadership.
type transfer struct {
	members  []*pb.Member
	from, to uint64
}

// run moves the leadership to the member with the given name or ID.
func (t *transfer) run(ctx context.Context, f *conn.ClientFlags, c *clientv3.Client, which string) error {
	list, err := c.MemberList(ctx)
	if err != nil {
		return err
	}
	list.Members = f.ResolveClientURLs(ctx, list.Members, c.Endpoints()...)
	target, err := findMember(list.Members, which)
	if err != nil {
		return err
	}
	if target.IsLearner {
		return errors.New("the member is a learner, which can't lead: first run holdfast member promote")
	}
	t.members, t.to = list.Members, target.ID
	t.from, err = moveLeader(ctx, c, list, target.ID)
	return err
}

// moveLeader sends the request to the leader, because no other member accepts it, and returns that leader's ID.
func moveLeader(ctx context.Context, c *clientv3.Client, list *clientv3.MemberListResponse, target uint64) (uint64, error) {
	endpoint, leader, err := findLeader(ctx, c, list)
	if err != nil {
		return 0, err
	}
	connection, err := c.Dial(endpoint)
	if err != nil {
		return 0, err
	}
	defer connection.Close()
	_, err = clientv3.RetryMaintenanceClient(c, connection).MoveLeader(ctx, &pb.MoveLeaderRequest{TargetID: target})
	switch err = clientv3.ContextError(ctx, err); {
	case errors.Is(err, rpctypes.ErrNotLeader):
		return 0, errors.New("the leader has just changed: run the command again")
	case errors.Is(err, context.DeadlineExceeded), err != nil && strings.HasPrefix(rpctypes.ErrorDesc(err), rpctypes.ErrTimeout.Error()):
		return 0, cli.ExitWith(cli.ExitUnavailable, fmt.Errorf("member %x did not become the leader in time: run holdfast status to see whether it is running and has caught up", target))
	}
	return leader, err
}

// findLeader asks all endpoints and client URLs at once, so that a member that is down causes no delay.
func findLeader(ctx context.Context, c *clientv3.Client, list *clientv3.MemberListResponse) (endpoint string, id uint64, err error) {
	endpoints := c.Endpoints()
	for _, m := range list.Members {
		endpoints = append(endpoints, m.ClientURLs...)
	}
	endpoints = slices.Compact(slices.Sorted(slices.Values(endpoints)))
	type reply struct {
		endpoint string
		status   *clientv3.StatusResponse
		err      error
	}
	replies := make(chan reply, len(endpoints))
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, e := range endpoints {
		go func() {
			status, err := c.Status(ctx, e)
			replies <- reply{e, status, err}
		}()
	}
	for range endpoints {
		switch r := <-replies; {
		case errors.Is(r.err, rpctypes.ErrPermissionDenied):
			err = r.err
		case r.err == nil && r.status.Header.ClusterId == list.Header.ClusterId && r.status.Header.MemberId == r.status.Leader:
			return r.endpoint, r.status.Leader, nil
		}
	}
	return "", 0, cmp.Or(err, cli.ExitWith(cli.ExitUnavailable, errors.New("no reachable member is the leader: run holdfast status, and add the leader to --endpoints")))
}
