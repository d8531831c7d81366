package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/base/userfile"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/disk/durable"
)

// Commands returns the commands that set up a cluster from its description.
func Commands() []*cobra.Command { return []*cobra.Command{newInit(), newBootstrap(), newAdmit()} }

const initHelp = `Describe a cluster in DIR/cluster.yaml, generate all of its files from that description, and
print the next commands. The cluster has mutual TLS with a revocation list, authentication,
24 hours of history, and metrics. The command logs in to no machine.

  cluster.yaml         the members and their settings; the only file that you edit
  ca/                  the certificate authority (CA), which never leaves this machine
  members/NAME/        a member's settings and keys; NAME.tar unpacks them into /etc/holdfast
  first-data/NAME      lets "holdfast bootstrap" create a founder's data, within a day
  admin/context.yaml   connects a client command as root, with --context
  backup/, backup.tar  the settings and key of the continuous backup
  prometheus/          Prometheus's configuration and targets
  hosts                each member's name and host, for loops

A member listens for clients on PORT (default 2379), for peers on the next port, and for
Prometheus on the port after that. HOST is a name or an IP address; write [IPv6]:PORT.

To add, replace, move or remove a member, or to change a setting, edit cluster.yaml and run
"holdfast init DIR". The command prints what changed and what to do next. It revokes the
certificates of each machine that the description no longer lists, and renews certificates in
the last third of their life. It never replaces the CA, and writes first data only with a new CA.
After an error in the description, nothing is written.`

const initExample = `  holdfast init prod n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3 --backup 10.0.0.9

  # after an edit of prod/cluster.yaml
  holdfast init prod

  # renew all certificates; replace the keys of a lost machine whose address stays
  holdfast init prod --renew
  holdfast init prod --revoke n3`

type initFlags struct {
	backup, output string
	renew, fresh   bool
	revoke         []string
}

func newInit() *cobra.Command {
	var f initFlags
	cmd := &cobra.Command{
		Use:     "init DIR [NAME=HOST[:PORT]...]",
		Short:   "Generate or update all files of a secure cluster",
		Long:    initHelp,
		Example: initExample,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 || args[0] == "" || strings.Contains(filepath.Base(args[0]), "=") {
				return errors.New(`the folder is missing: name it first, as in "holdfast init prod n1=10.0.0.1"`)
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&f.backup, "backup", "", "with the members: the `HOST` of the continuous backup, for Prometheus")
	cmd.Flags().BoolVar(&f.fresh, "new", false, "create a new cluster from a cluster.yaml that you have written or copied")
	cmd.Flags().BoolVar(&f.renew, "renew", false, "give all certificates, except the CA's, new dates and keys")
	cmd.Flags().StringSliceVar(&f.revoke, "revoke", nil, "revoke and replace the certificates of `NAME`: a member, an application, admin or backup")
	cmd.Flags().StringVarP(&f.output, "output", "o", "text", "output format: text or json")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		out, err := cli.NewPrinter(cmd.OutOrStdout(), f.output)
		if err != nil {
			return err
		}
		r, err := f.run(args[0], args[1:], time.Now())
		if err != nil {
			return err
		}
		return out.Print(r, "%s", r.text())
	})
	return cmd
}

// run is one "holdfast init".
func (f *initFlags) run(dir string, members []string, now time.Time) (*report, error) {
	p := &plan{dir: filepath.Clean(dir), now: now, renew: f.renew}
	described, err := f.describe(p, members)
	if err != nil {
		return nil, err
	}
	if err := p.checkFolder(!described || f.fresh); err != nil {
		return nil, err
	}
	if err := durable.MkdirAll(p.dir, 0o700); err != nil {
		return nil, err
	}
	lock, err := lockFolder(p.dir)
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	if err := p.prepare(f.revoke); err != nil {
		return nil, err
	}
	if err := p.commit(); err != nil {
		return nil, err
	}
	return p.report(), nil
}

// checkFolder refuses to replace a cluster's CA, or the files of a folder that init has never used.
func (p *plan) checkFolder(mayCreateCA bool) error {
	if !exists(p.path("ca")) && (exists(p.path(appliedFile)) || !mayCreateCA) {
		return fmt.Errorf("%s is missing, and a running cluster would refuse a new CA: put that folder back; "+
			"for a new cluster, keep only %s in the folder, and add --new", p.path("ca"), descriptionFile)
	}
	if exists(p.path(lockFile)) || exists(p.path(appliedFile)) {
		return nil
	}
	entries, _ := os.ReadDir(p.dir) // the folder may be new
	for _, entry := range entries {
		if name := entry.Name(); name[0] != '.' && !strings.HasPrefix(name, descriptionFile) && name != "ca" && name != "shared" {
			return fmt.Errorf("%s has other files, such as %q, which init might overwrite: name a new folder", p.dir, name)
		}
	}
	return nil
}

// describe sets p.description from the folder's file, or plans that file from the arguments.
func (f *initFlags) describe(p *plan, members []string) (existed bool, err error) {
	given, content, err := f.fromArguments(p.dir, members)
	if err != nil {
		return false, cli.ExitWith(cli.ExitUsage, err)
	}
	name := p.path(descriptionFile)
	saved, err := userfile.Read(name)
	switch missing := errors.Is(err, fs.ErrNotExist); {
	case missing && given == nil:
		return false, cli.ExitWith(cli.ExitUsage, fmt.Errorf("%s doesn't exist: check the folder's name, or list the members of a new cluster, as in n1=10.0.0.1", name))
	case missing && exists(p.path(appliedFile)):
		return false, fmt.Errorf("%s is missing, but the folder belongs to a cluster: put the file back, or choose another folder", name)
	case missing:
		p.description = given
		p.add(descriptionFile, content)
		return false, nil
	case err != nil:
		return true, err
	}
	if p.description, err = parseDescription(saved); err != nil {
		return true, cli.ExitWith(cli.ExitConfig, fmt.Errorf("%s: %w", name, err))
	}
	if given != nil && (given.initialCluster() != p.initialCluster() || f.backup != "" && given.backup != p.backup) {
		return true, fmt.Errorf("%s exists, and differs from the arguments: edit the file, and run holdfast init %s; "+
			"if the cluster has never started, you can delete the folder instead", name, cli.Quoted(p.dir))
	}
	return true, nil
}

// fromArguments returns nil if the command line has no members.
func (f *initFlags) fromArguments(dir string, members []string) (d *description, content []byte, err error) {
	if len(members) == 0 && f.backup != "" {
		return nil, nil, fmt.Errorf("--backup applies only together with the members: set backup in %s instead", descriptionFile)
	}
	if len(members) == 0 {
		return nil, nil, nil
	}
	if content, err = describe(filepath.Base(dir), members, f.backup); err != nil {
		return nil, nil, err
	}
	d, err = parseDescription(content)
	if fault, ok := errors.AsType[*lineError](err); ok {
		err = fault.err // the user has written no line
	}
	return d, content, err
}

// prepare plans all files.
func (p *plan) prepare(revoke []string) (err error) {
	if p.newCA = !exists(p.path("ca")); p.newCA {
		p.ca, err = newAuthority(p.now)
		p.planPermits()
	} else {
		err = p.load()
	}
	if err != nil {
		return err
	}
	for _, step := range []func() error{p.checkApps, p.checkPermits, func() error { return p.checkMembers(revoke) }} {
		if err := step(); err != nil {
			return err
		}
	}
	if err := p.planRevocations(revoke); err != nil {
		return err
	}
	if !exists(p.path(".gitignore")) {
		p.add(".gitignore", []byte("# The other files have secret keys, or follow from the description.\n*\n!.gitignore\n!"+descriptionFile+"\n"))
	}
	return p.planFiles()
}

// checkMembers refuses changes for which no order of steps works. A moved member would refuse the revoked machines of
// other moves, and a moved member can rejoin only a cluster that has all members of its settings.
func (p *plan) checkMembers(revoke []string) error {
	var moved, running, added []string
	for _, m := range p.members {
		switch old, known := memberNamed(p.last.Members, m.Name); {
		case !known:
			added = append(added, m.Name)
		case old.address != m.address:
			moved = append(moved, m.Name)
			if !slices.Contains(revoke, m.Name) {
				running = append(running, m.Name)
			}
		}
	}
	switch staying := len(p.members) - len(added); {
	case p.last.Members != nil && staying == 0:
		return fmt.Errorf("%s lists none of the cluster's members, so no member would have the data: keep the members' names, or replace one member at a time", p.path(descriptionFile))
	case p.last.Members != nil && len(added) > 1 && staying <= len(added):
		return fmt.Errorf("a cluster of %d can't add %d members at once, because a majority must have started: first add only %s to %s",
			staying, len(added), added[0], p.path(descriptionFile))
	case moved != nil && added != nil:
		return fmt.Errorf("%s must be back before %s can be added: first change only the address in %s", moved[0], added[0], p.path(descriptionFile))
	case len(running) > 1:
		return fmt.Errorf("%s have new addresses, but running members must move one at a time: change one address in %s; "+
			"if the old machines are lost, add --revoke %s", strings.Join(running, " and "), p.path(descriptionFile), strings.Join(running, ","))
	case len(running) == 1 && len(moved) > 1 && 2*len(moved) >= len(p.members):
		return fmt.Errorf("without the lost machines, the cluster would have no quorum while %s moves: first change only the addresses of the lost machines in %s",
			running[0], p.path(descriptionFile))
	}
	return nil
}

// commit writes the plan.
func (p *plan) commit() error {
	if p.newCA {
		if err := p.writeAuthority(); err != nil {
			return err
		}
	}
	if err := p.write(p.files); err != nil {
		return err
	}
	if err := errors.Join(p.removeOutdated(), p.removeExpiredPermits()); err != nil {
		return err
	}
	return p.write([]file{{name: appliedFile, content: encodeJSON(p.result())}})
}
