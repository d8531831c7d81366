// Package access implements the commands user, role and auth. Their arguments, flags and standard output are
// etcdctl's, so that a script works with either program.
package access

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// Commands returns the commands that manage users, roles and authentication.
func Commands() []*cobra.Command { return []*cobra.Command{newUser(), newRole(), newAuth()} }

// call is one run of a subcommand.
type call struct {
	*clientv3.Client
	cmd  *cobra.Command
	args []string
	out  *cli.Printer

	flags  *conn.ClientFlags
	secure *tls.Config
}

// subcommand describes a client command.
type subcommand struct {
	use, short string
	args       cobra.PositionalArgs
	prepare    func(args []string) error // optional; runs before the timeout starts, so it can prompt
	run        func(context.Context, call) error
}

// addTo adds the subcommand to parent, and returns it for further flags.
func (s subcommand) addTo(parent *cobra.Command) *cobra.Command {
	var f conn.ClientFlags
	cmd := &cobra.Command{Use: s.use, Short: s.short, Args: s.args}
	f.Bind(cmd)
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		out, err := cli.NewPrinter(cmd.OutOrStdout(), f.Output)
		if err != nil {
			return err
		}
		if s.prepare != nil && readsNewPassword(cmd, args) {
			f.ReserveInput()
		}
		config, err := f.Config(cmd.Context())
		if err == nil && s.prepare != nil {
			err = s.prepare(args)
		}
		if err != nil {
			return err
		}
		return f.WithConfig(cmd.Context(), config, func(ctx context.Context, c *clientv3.Client) error {
			return explain(s.run(ctx, call{c, cmd, args, out, &f, config.TLS}))
		})
	})
	parent.AddCommand(cmd)
	return cmd
}

// report returns err if the request failed. Otherwise it prints the response as JSON, or a line with escaped names.
func (c call) report(response any, err error, format string, names ...string) error {
	if err != nil {
		return err
	}
	var visible []any
	for _, name := range names {
		visible = append(visible, cli.Visible(name))
	}
	return c.out.Print(response, format+"\n", visible...)
}

// list prints the response as JSON, or one name per line.
func (c call) list(response any, names []string) error {
	var text []byte
	for _, name := range names {
		text = fmt.Appendln(text, cli.Visible(name))
	}
	return c.out.Print(response, "%s", text)
}

// nextSteps has the action for each refusal.
var nextSteps = map[error]string{
	rpctypes.ErrUserNotFound:         `"holdfast user list" prints the users`,
	rpctypes.ErrRoleNotFound:         `"holdfast role list" prints the roles, and "holdfast role add" creates a role`,
	rpctypes.ErrUserAlreadyExist:     `to change the password, run "holdfast user passwd"`,
	rpctypes.ErrRoleNotGranted:       `"holdfast user get" prints a user's roles`,
	rpctypes.ErrPermissionNotGranted: `pass the key, the end and the flags with which the permission was granted; "holdfast role get" prints the ranges`,
	rpctypes.ErrRootUserNotExist:     `authentication needs an administrator named root, so first run "holdfast user add root"`,
	rpctypes.ErrInvalidAuthMgmt:      "the user root and its role root must remain while authentication is enabled",
}

func explain(err error) error {
	for refusal, step := range nextSteps {
		if errors.Is(err, refusal) {
			return fmt.Errorf("%w: %s", err, step)
		}
	}
	return err
}
