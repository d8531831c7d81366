package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/authpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/internal/base/userfile"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

const admitHelp = `Admit the application NAME to the running cluster that "holdfast init" has described in DIR.
The command creates the user NAME, and a role NAME that may read and write the keys that begin with
PREFIX. It writes the user's certificate and a context into DIR/apps/NAME, for you to copy to the
application. "holdfast init" keeps that folder current.

The command can be repeated, also to add another prefix. It always connects as DIR/admin, and
ignores the variables that select a cluster.`

// admission is the work of one "holdfast admit".
type admission struct {
	name, prefix string
	readOnly     bool
	timeout      time.Duration
}

func newAdmit() *cobra.Command {
	var a admission
	var output string
	cmd := &cobra.Command{
		Use:   "admit DIR NAME PREFIX",
		Short: "Give an application a user, a key prefix and a certificate",
		Long:  admitHelp,
		Example: `  holdfast admit prod app /app/
  holdfast put /app/greeting hello --context prod/apps/app/context.yaml`,
		Args: cli.ExactArgs(3),
	}
	cmd.Flags().BoolVar(&a.readOnly, "read-only", false, "permit only reads and watches")
	cmd.Flags().DurationVar(&a.timeout, "timeout", 30*time.Second, "time to wait for the cluster before the command fails")
	cmd.Flags().StringVarP(&output, "output", "o", "text", "output format: text or json")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		out, err := cli.NewPrinter(cmd.OutOrStdout(), output)
		if err != nil {
			return err
		}
		if a.name, a.prefix = args[1], args[2]; a.prefix == "" {
			err = errors.New("the prefix is empty: name the beginning of the application's keys, such as /app/")
		}
		if err = cmp.Or(checkName(a.name), err); err != nil {
			return cli.ExitWith(cli.ExitUsage, err)
		}
		r, err := a.run(cli.CommandContext(cmd), &plan{dir: filepath.Clean(args[0]), now: time.Now()})
		if err != nil {
			return err
		}
		return out.Print(r, "%s", r.text())
	})
	return cmd
}

// run changes the cluster before it writes the files, so that a context never lacks its user.
func (a *admission) run(ctx context.Context, p *plan) (*report, error) {
	content, err := userfile.Read(p.path(descriptionFile))
	if err != nil || !exists(p.path(appliedFile)) {
		return nil, fmt.Errorf("%s is not a cluster's folder: name the folder of holdfast init", p.dir)
	}
	if p.description, err = parseDescription(content); err != nil {
		return nil, cli.ExitWith(cli.ExitConfig, fmt.Errorf("%s: %w", p.path(descriptionFile), err))
	}
	lock, err := lockFolder(p.dir)
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	if err := a.prepare(p); err != nil {
		return nil, err
	}
	r := new(report)
	if err := a.connectAndGrant(ctx, p, r); err != nil {
		return nil, err
	}
	maps.Copy(p.last.Files, p.result().Files) // the next init reports only later changes of these files
	if err := p.write(append(p.files, file{name: appliedFile, content: encodeJSON(p.last)})); err != nil {
		return nil, err
	}
	dir := "apps/" + a.name
	r.change("wrote its certificate and context to %s", p.path(dir))
	r.then(fmt.Sprintf("Copy that folder to the application, whose user must own client.key. The endpoints are %s.", strings.Join(p.endpoints(), ",")))
	r.then("Try the context.", fmt.Sprintf("holdfast get --prefix --context %s -- %s", p.word(dir+"/context.yaml"), cli.Quoted(a.prefix)))
	return r, nil
}

// prepare plans the application's folder, for the members of the last init.
func (a *admission) prepare(p *plan) error {
	if err := p.load(); err != nil {
		return err
	}
	if p.last.Files == nil {
		return fmt.Errorf("%s lists no files: run holdfast init %s first", p.path(appliedFile), cli.Quoted(p.dir))
	}
	p.members, p.apps = p.last.Members, []string{a.name}
	if err := p.checkApps(); err != nil {
		return err
	}
	return p.planClient(a.name, "apps/"+a.name, a.name)
}

// connectAndGrant takes no connection flag or variable, which could select another cluster than the folder's.
func (a *admission) connectAndGrant(ctx context.Context, p *plan, r *report) error {
	files := conn.TLSFlags{CACert: p.path("admin/ca.crt"), Cert: p.path("admin/client.crt"), Key: p.path("admin/client.key")}
	secure, err := files.Config()
	if err != nil {
		return fmt.Errorf("%w; holdfast init %s writes the administrator's files again", err, cli.Quoted(p.dir))
	}
	ctx, cancel := context.WithTimeout(ctx, a.timeout)
	defer cancel()
	c, err := clientv3.New(clientv3.Config{Endpoints: p.endpoints(), TLS: secure, Context: ctx, Logger: zap.NewNop()})
	if err == nil {
		defer c.Close()
		var leftovers []string
		if leftovers, err = a.leftovers(ctx, c, p); leftovers != nil {
			return fmt.Errorf("the new user %s would inherit from an earlier holder of that name: choose another name, or first %s", a.name, strings.Join(leftovers, ", and "))
		}
	}
	if err == nil {
		err = a.grant(ctx, c, r)
	}
	if err != nil {
		return cli.ExitWith(cli.ExitUnavailable, fmt.Errorf("the cluster has not admitted %s (%w): run %s, and then repeat the command", a.name, err, p.asAdmin("status")))
	}
	return nil
}

// leftovers returns the actions that must precede the creation of the user. A deleted user leaves its role and its
// certificates behind, so the new application would get the old one's keys, and the old application the new one's.
func (a *admission) leftovers(ctx context.Context, c *clientv3.Client, p *plan) (actions []string, err error) {
	if _, err := c.UserGet(ctx, a.name); !errors.Is(err, rpctypes.ErrUserNotFound) {
		return nil, err
	}
	role, err := c.RoleGet(ctx, a.name)
	if err != nil && !errors.Is(err, rpctypes.ErrRoleNotFound) {
		return nil, err
	}
	if err == nil && slices.ContainsFunc(role.Perm, func(old *authpb.Permission) bool { return string(old.Key) != a.prefix }) {
		actions = append(actions, "delete its role with "+p.asAdmin("role delete %s", a.name))
	}
	// An application that has kept its folder is the same application, as after the restore of an older backup.
	if exists(p.path("apps", a.name)) || !exists(p.path("ca", "issued", a.name)) {
		return actions, nil
	}
	valid, err := p.validIssued(a.name)
	if valid != nil {
		actions = append(actions, fmt.Sprintf("revoke its certificates with holdfast init %s --revoke %s, and install the files", cli.Quoted(p.dir), a.name))
	}
	return actions, err
}

// grant creates whatever the cluster lacks of the user, the role and the permission.
func (a *admission) grant(ctx context.Context, c *clientv3.Client, r *report) error {
	access, verbs := clientv3.PermissionType(clientv3.PermReadWrite), "read and write"
	if a.readOnly {
		access, verbs = clientv3.PermissionType(clientv3.PermRead), "read"
	}
	if _, err := c.UserAddWithOptions(ctx, a.name, "", &clientv3.UserAddOptions{NoPassword: true}); err != nil && !errors.Is(err, rpctypes.ErrUserAlreadyExist) {
		return err
	}
	if _, err := c.RoleAdd(ctx, a.name); err != nil && !errors.Is(err, rpctypes.ErrRoleAlreadyExist) {
		return err
	}
	if _, err := c.RoleGrantPermission(ctx, a.name, a.prefix, clientv3.GetPrefixRangeEnd(a.prefix), access); err != nil {
		return err
	}
	if _, err := c.UserGrantRole(ctx, a.name, a.name); err != nil {
		return err
	}
	r.change("the user %s may %s the keys that begin with %q", a.name, verbs, a.prefix)
	return a.warnOfOtherRights(ctx, c, r)
}

// warnOfOtherRights reports whatever lets the certificate do more than this command has granted.
func (a *admission) warnOfOtherRights(ctx context.Context, c *clientv3.Client, r *report) error {
	user, userErr := c.UserGet(ctx, a.name)
	role, roleErr := c.RoleGet(ctx, a.name)
	status, statusErr := c.AuthStatus(ctx)
	if err := cmp.Or(userErr, roleErr, statusErr); err != nil {
		return err
	}
	if others := slices.DeleteFunc(user.Roles, func(name string) bool { return name == a.name }); len(others) > 0 {
		r.Warnings = append(r.Warnings, fmt.Sprintf("the user already existed, and also has the roles %q", others))
	}
	if n := len(role.Perm) - 1; n > 0 {
		r.Warnings = append(r.Warnings, fmt.Sprintf("the role keeps %s from before", cli.Plural(n, "other permission")))
	}
	if !status.Enabled {
		r.Warnings = append(r.Warnings, "authentication is disabled, so every client may use all keys: enable it (docs/tls.md)")
	}
	return nil
}
