package access

import (
	"context"
	"strings"

	"github.com/spf13/cobra"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/cli"
)

func newUser() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "user <subcommand>",
		Short: "Add, list and delete users, and set their passwords and roles",
		Long: `Manage the users that can log in after "holdfast auth enable". A new password is read from a
prompt, or from the first line of standard input if that is a pipe or a file. A password
on the command line is visible to the machine's other users.`,
		Example: `  holdfast user add ann
  holdfast user add app < app.password
  holdfast user grant-role app writer`,
	}
	var u newCredentials
	add := subcommand{"add NAME[:PASSWORD]", "Create a user", cli.ExactArgs(1), u.readForAdd, u.add}.addTo(cmd)
	add.Flags().StringVar(&u.password, "new-user-password", "", "password of the user; the argument is then the whole name")
	add.Flags().BoolVar(&u.noPassword, "no-password", false, "create a user that can log in only with a client certificate")
	passwd := subcommand{"passwd NAME", "Change a user's password", cli.ExactArgs(1), u.readForChange, u.change}.addTo(cmd)
	for _, sub := range []*cobra.Command{add, passwd} {
		sub.Flags().BoolVar(&u.interactive, "interactive", true, "prompt for the password at a terminal; if false, always read standard input")
	}
	get := subcommand{use: "get NAME", short: "Print a user's roles", args: cli.ExactArgs(1), run: getUser}.addTo(cmd)
	get.Flags().Bool("detail", false, "print the permissions of each role")
	subcommand{use: "list", short: "Print the names of all users", args: cli.ExactArgs(0), run: listUsers}.addTo(cmd)
	subcommand{use: "delete NAME", short: "Delete a user", args: cli.ExactArgs(1), run: deleteUser}.addTo(cmd)
	subcommand{use: "grant-role NAME ROLE", short: "Give a role to a user", args: cli.ExactArgs(2), run: grantRole}.addTo(cmd)
	subcommand{use: "revoke-role NAME ROLE", short: "Take a role from a user", args: cli.ExactArgs(2), run: revokeRole}.addTo(cmd)
	return cmd
}

func (u *newCredentials) add(ctx context.Context, c call) error {
	resp, err := c.UserAddWithOptions(ctx, u.name, u.password, &clientv3.UserAddOptions{NoPassword: u.noPassword})
	return c.report(resp, err, "User %s created", u.name)
}

func (u *newCredentials) change(ctx context.Context, c call) error {
	resp, err := c.UserChangePassword(ctx, u.name, u.password)
	return c.report(resp, err, "Password updated")
}

func getUser(ctx context.Context, c call) error {
	resp, err := c.UserGet(ctx, c.args[0])
	if err != nil {
		return err
	}
	if detail, _ := c.cmd.Flags().GetBool("detail"); !detail { // the flag exists
		return c.report(resp, nil, "User: %s\n%s", c.args[0], strings.Join(append([]string{"Roles:"}, resp.Roles...), " "))
	}
	if err := c.report(resp, nil, "User: %s", c.args[0]); err != nil {
		return err
	}
	for _, role := range resp.Roles {
		if err := printRole(ctx, c, "\n", role); err != nil {
			return err
		}
	}
	return nil
}

func listUsers(ctx context.Context, c call) error {
	resp, err := c.UserList(ctx)
	if err != nil {
		return err
	}
	return c.list(resp, resp.Users)
}

func deleteUser(ctx context.Context, c call) error {
	resp, err := c.UserDelete(ctx, c.args[0])
	return c.report(resp, err, "User %s deleted", c.args[0])
}

func grantRole(ctx context.Context, c call) error {
	resp, err := c.UserGrantRole(ctx, c.args[0], c.args[1])
	return c.report(resp, err, "Role %s is granted to user %s", c.args[1], c.args[0])
}

func revokeRole(ctx context.Context, c call) error {
	resp, err := c.UserRevokeRole(ctx, c.args[0], c.args[1])
	return c.report(resp, err, "Role %s is revoked from user %s", c.args[1], c.args[0])
}
