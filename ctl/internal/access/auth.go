package access

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// root is the name of the administrator, and of the role that permits everything.
const root = "root"

func newAuth() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "auth <subcommand>",
		Short: "Enable or disable authentication",
		Long: `While authentication is enabled, every client must log in, and can use only the keys that
its roles permit. Create the user root, and the users of running applications, first.
"holdfast auth enable" gives the user root the role root if the user lacks that role.
The peer ports then admit only members. The command warns if a peer port stays open.`,
		Example: `  holdfast user add root
  holdfast auth enable
  holdfast auth status --user root`,
	}
	subcommand{use: "enable", short: "Require every client to log in", args: cli.ExactArgs(0), run: enableAuth}.addTo(cmd)
	subcommand{use: "disable", short: "Give every client full access", args: cli.ExactArgs(0), run: disableAuth}.addTo(cmd)
	subcommand{use: "status", short: "Print whether authentication is enabled", args: cli.ExactArgs(0), run: authStatus}.addTo(cmd)
	return cmd
}

func enableAuth(ctx context.Context, c call) error {
	var members []*pb.Member // listed first, because the list needs a login afterwards
	if list, err := c.MemberList(ctx, clientv3.WithSerializable()); err == nil {
		members = list.Members
	}
	resp, err := c.AuthEnable(ctx)
	if errors.Is(err, rpctypes.ErrRootRoleNotExist) { // scripts for etcdctl rely on this step
		if _, err := c.RoleAdd(ctx, root); err != nil && !errors.Is(err, rpctypes.ErrRoleAlreadyExist) {
			return err
		}
		if _, err := c.UserGrantRole(ctx, root, root); err != nil {
			return err
		}
		fmt.Fprintln(c.cmd.ErrOrStderr(), "The user root lacked the role root, which authentication requires. The role is now granted.")
		resp, err = c.AuthEnable(ctx)
	}
	if err := c.report(resp, err, "Authentication Enabled"); err != nil {
		return err
	}
	c.warnOpenPeerPorts(ctx, members)
	return nil
}

func disableAuth(ctx context.Context, c call) error {
	resp, err := c.AuthDisable(ctx)
	return c.report(resp, err, "Authentication Disabled")
}

func authStatus(ctx context.Context, c call) error {
	resp, err := c.AuthStatus(ctx)
	if err != nil {
		return err
	}
	return c.out.Print(resp, "Authentication Status: %t\nAuthRevision: %d\n", resp.Enabled, resp.AuthRevision)
}
