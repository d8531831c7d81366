package backup

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server"
)

// newImport takes the flags of "etcdutl snapshot restore".
func newImport() *cobra.Command {
	var f snapshotFlags
	var markCompacted bool
	cmd := &cobra.Command{
		Use:   "import FILE [flags of serve]",
		Short: "Create a member's data directory from an etcd snapshot",
		Long: `Create the data directory for a member of a new cluster from the contents of FILE: keys
with their history and revisions, leases, users, roles and alarms. FILE is a snapshot
from "etcdctl snapshot save" or "holdfast export", plain or gzipped. The command reads
the same flags, ETCD_* variables and configuration file as serve.

Run the command once for each member, with the same FILE, --initial-cluster and
--initial-cluster-token; then start all members with the same flags. Members that were
created from different files, or from no file, refuse each other.

Clients of the old cluster, such as Kubernetes, may have seen higher revisions than
FILE contains. --bump-revision with --mark-compacted raises the revision above those,
which makes the clients restart their watches and reload their caches.`,
		Example: `  etcdctl snapshot save backup.db
  holdfast import backup.db --data-dir /var/lib/holdfast
  holdfast serve --data-dir /var/lib/holdfast

  # one of several members, with its existing etcd configuration
  holdfast import backup.db --config-file /etc/etcd/etcd.conf.yml --data-dir /var/lib/holdfast`,
	}
	cmd.Flags().Uint64Var(&f.options.RaiseRevision, "bump-revision", 0, "raise the last revision by this amount (requires --mark-compacted)")
	cmd.Flags().BoolVar(&markCompacted, "mark-compacted", false, "compact at the raised revision (requires --bump-revision)")
	f.bind(cmd, func(cfg server.Config, file string, p *cli.Printer) error {
		if markCompacted != (f.options.RaiseRevision > 0) {
			return errors.New("--bump-revision and --mark-compacted must be used together")
		}
		dir := cmp.Or(cfg.DataDir, server.DefaultDataDir(cfg.Name))
		got, err := server.ImportSnapshot(cfg, file, f.options)
		if err = errors.Join(err, keepOwner(dir, cfg.WALDir)); err != nil {
			return err
		}
		f.warnFewerMembers(cmd, got)
		compacted := "never compacted"
		if got.CompactRevision > 0 {
			compacted = fmt.Sprintf("compacted at %d", got.CompactRevision)
		}
		return p.Print(installedOf(server.Restored{Imported: got, DataDir: dir}),
			"member %x of cluster %x: revision %d, %s, %s, %s, %s, %s, auth enabled: %t\n",
			got.Member, got.Cluster, got.Revision, compacted, cli.Plural(got.Keys, "key"), cli.Plural(got.Leases, "lease"),
			cli.Plural(got.Users, "user"), cli.Plural(got.Roles, "role"), got.AuthEnabled)
	})
	return cmd
}
