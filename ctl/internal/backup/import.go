package backup

import (
	"cmp"
	"errors"
	"os"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/offline"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
)

func newImport() *cobra.Command { return importWith(offline.ImportOptions{}) }

// importWith returns an import with preset options. The command takes the flags of "etcdutl snapshot restore".
func importWith(options offline.ImportOptions) *cobra.Command {
	f := snapshotFlags{options: options}
	var markCompacted, dryRun bool
	cmd := &cobra.Command{
		Use:   "import FILE [flags of serve]",
		Short: "Create a member's data directory from an etcd snapshot",
		Long: `Create the data directory for a member of a new cluster from the contents of FILE: keys
with their history and revisions, leases, users, roles and alarms. FILE is a snapshot
from "etcdctl snapshot save" or "holdfast export", plain or gzipped. The command reads
the same flags, ETCD_* variables and configuration file as serve.

The command warns of active alarms, of data that exceeds the memory limit or the quota,
and of each inconsistent row that it has to adjust. --dry-run prints the same warnings
and a summary of FILE, and creates nothing.

If FILE is etcd's member/snap/db, the command also needs etcd's WAL, and refuses a
database that may lack acknowledged writes, as after a crash of etcd.

Run the command once for each member, with the same FILE, --initial-cluster and
--initial-cluster-token; then start all members with the same flags. Members that were
created from different files, or from no file, refuse each other.

Clients of the old cluster, such as Kubernetes, may have seen higher revisions than
FILE contains. In that case use "holdfast restore", which raises the revision above those,
so that the clients restart their watches and reload their caches.`,
		Example: `  etcdctl snapshot save backup.db
  holdfast import backup.db --dry-run
  holdfast import backup.db --data-dir /var/lib/holdfast
  holdfast serve --data-dir /var/lib/holdfast

  # one of several members, with its existing etcd configuration
  holdfast import backup.db --config-file /etc/etcd/etcd.conf.yml --data-dir /var/lib/holdfast`,
	}
	cmd.Flags().Uint64Var(&f.options.RaiseRevision, "bump-revision", 0, "raise the last revision by this amount (requires --mark-compacted)")
	cmd.Flags().BoolVar(&markCompacted, "mark-compacted", false, "compact at the raised revision (requires --bump-revision)")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "report the contents, the memory needed and all adjustments, and import nothing")
	f.bind(cmd, func(cfg server.Config, file string, p *cli.Printer) error {
		if markCompacted != (f.options.RaiseRevision > 0) {
			return errors.New("--bump-revision and --mark-compacted must be used together")
		}
		if dryRun {
			return f.rehearse(cmd, cfg, file, p)
		}
		dir := cmp.Or(cfg.DataDir, server.DefaultDataDir(cfg.Name))
		got, err := ImportAsOwner(cfg, file, f.options)
		if err != nil {
			return f.explainDirectory(cmd, file, false, importError(err))
		}
		f.warnFewerMembers(cmd, got)
		return p.Print(installedOf(offline.Restored{Imported: got, DataDir: dir}, reportImport(cmd, cfg, got)),
			"member %x of cluster %x: %s\n", got.Member, got.Cluster, contentText(got))
	})
	return cmd
}

func importError(err error) error {
	if errors.Is(err, interchange.ErrBadFile) || errors.Is(err, offline.ErrMissingWrites) {
		return cli.ExitWith(cli.ExitData, err)
	}
	return err
}

// rehearse describes a usable file even if the import would be refused for another reason.
func (f *snapshotFlags) rehearse(cmd *cobra.Command, cfg server.Config, file string, p *cli.Printer) error {
	got, err := rehearseImport(cmd, cfg, file, f.options)
	if got == (offline.Imported{}) {
		return importError(err)
	}
	f.warnFewerMembers(cmd, got)
	return errors.Join(printRehearsal(p, got, reportImport(cmd, cfg, got)), importError(err))
}

// rehearseImport removes the temporary copy of the store also after a signal. It then abandons the rehearsal, because a
// read from a pipe can't be canceled.
func rehearseImport(cmd *cobra.Command, cfg server.Config, file string, o offline.ImportOptions) (offline.Imported, error) {
	ctx, stop := cli.UntilSignal(cli.CommandContext(cmd))
	defer stop()
	o.TempDir, _ = os.MkdirTemp("", "holdfast-") // a failure matters only if the file needs a copy, which then fails too
	defer os.RemoveAll(o.TempDir)
	var got offline.Imported
	done := make(chan error, 1)
	go func() {
		var err error
		got, err = offline.RehearseImport(cfg, file, o)
		done <- err
	}()
	select {
	case err := <-done:
		return got, err
	case <-ctx.Done():
		return offline.Imported{}, errors.New("the command was interrupted, and has changed nothing")
	}
}
