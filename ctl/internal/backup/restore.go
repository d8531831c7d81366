package backup

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/archive"
	"github.com/holdfast-db/holdfast/ctl/internal/archiveflag"
	"github.com/holdfast-db/holdfast/ctl/internal/serve"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/offline"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
)

const restoreHelp = `Restore a cluster from a backup by replacing each stopped member's data with the contents of
FILE. FILE is a snapshot from "holdfast backup", "holdfast export" or "etcdctl snapshot save",
plain or gzipped.

 1. Copy the same FILE to each machine, and stop all members.
 2. On every machine, run "holdfast restore FILE" with the flags, ETCD_* variables and
    configuration file that the member starts with.
 3. Start all members as before.

DIR is an archive from "holdfast backup --follow". The command restores its end, or the point
that --to-revision or --to-time selects. For a cluster of several members, save the point once
with "holdfast archive export", and restore that file on every member. For a directory of
snapshots, the command names the newest file, and restores nothing.

If a quorum of members still has its data, no restore is needed: start the other members, and
they rejoin automatically.

The restored cluster has a new lineage and a much higher revision, which makes clients restart
their watches and reload their caches. The old data is kept in DATA-DIR/member; see
holdfast set-aside.

The new revision exceeds a reading of the clock and the revisions in the members' earlier data.
If that data is lost and clients may have seen higher revisions, pass the same --bump-revision
on every member.`

func newRestore() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "restore FILE|DIR [flags of serve]",
		Short: "Restore a cluster from a backup, member by member",
		Long:  restoreHelp,
		Example: `  holdfast restore backup.db --config-file /etc/holdfast/holdfast.yaml
  holdfast restore /var/backups/archive --to-time "10m ago" --data-dir /var/lib/holdfast
  holdfast restore backup.db.gz --name n1 --data-dir /var/lib/holdfast \
    --initial-advertise-peer-urls http://10.0.0.1:2380 \
    --initial-cluster n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380,n3=http://10.0.0.3:2380`,
	}
	var f snapshotFlags
	var target archive.Target
	archiveflag.BindTarget(cmd, &target)
	cmd.Flags().Uint64Var(&f.options.RaiseRevision, "bump-revision", 0, "raise the revision by at least this amount; use the same value on every member")
	cmd.Flags().Bool("mark-compacted", false, "accepted for compatibility with etcdutl; a restore always compacts")
	f.bind(cmd, func(cfg server.Config, file string, p *cli.Printer) error {
		point, err := replayForRestore(cmd, file, target, &f.options)
		if errors.Is(err, archive.ErrEmpty) {
			return f.explainDirectory(cmd, file, target != archive.Target{}, err)
		}
		if err != nil {
			return err
		}
		end := createAsOwner(file, cmp.Or(cfg.DataDir, server.DefaultDataDir(cfg.Name)), cfg.WALDir)
		r, err := offline.Restore(cfg, file, f.options)
		end()
		if err = errors.Join(err, keepOwner(r.DataDir, cfg.WALDir)); err != nil {
			return cli.ExitWith(restoreCode(err), err)
		}
		f.warnFewerMembers(cmd, r.Imported)
		if r.LastWALDir == "" { // otherwise the set-aside data alone is outdated
			warnNewerData(cmd, r, point)
		}
		warnLeftoverWAL(cmd, r)
		warnRepeatedRevisions(cmd, r)
		warnLongRevision(cmd, r.RevisionMin)
		if r.OtherOwner != "" {
			fmt.Fprintf(cmd.ErrOrStderr(), "warning: %s held the data of the member at %s, which is not a peer URL of %s; unless the address has changed, check --name and --data-dir and repeat the restore\n",
				r.DataDir, cli.Visible(r.OtherOwner), cfg.Name)
		}
		return printRestored(p, r, reportImport(cmd, cfg, r.Imported), point)
	})
	cmd.Flag("skip-hash-check").Usage += "; for an archive, ignore the recorded state hashes"
	return cmd
}

// printRestored prints the result. point is nil unless the source is an archive.
func printRestored(p *cli.Printer, r offline.Restored, report importReport, point *replayed) error {
	old := "there was no earlier data"
	if len(r.OldData) > 0 {
		old = "the earlier data was moved to " + strings.Join(r.OldData, ", ")
	}
	heading, source := "", "file"
	if point != nil {
		heading, source = fmt.Sprintf("restored %v\n", point), "point"
	}
	return p.Print(struct {
		installed
		Point *replayed `json:"point,omitempty"`
	}{installedOf(r, report), point}, `%smember %x of cluster %x in %s: %s; %s
%s
next: repeat this with the same %s for every other member, if any. Then start all members as before
`, heading, r.Member, r.Cluster, r.DataDir, cli.Plural(r.Keys, "key"), old, revisionText(r.Revision, r.RevisionMin), source)
}

// revisionText explains the revision that restore or recover has stored. Clients usually see a much higher revision.
func revisionText(stored, lowest int64) string {
	return fmt.Sprintf("revision: %d on disk; the first leader raises it to %d or more. If clients have seen a higher revision, repeat the command with --bump-revision", stored, lowest)
}

// warnNewerData warns if the data that a restore has set aside has a higher revision than the file, or than the whole
// archive. Only within one cluster and lineage does that mean newer data: a restore of an old file raises the revision,
// and a cluster that has started on empty disks overtakes it. A snapshot file records neither ID.
func warnNewerData(cmd *cobra.Command, r offline.Restored, point *replayed) {
	source, reason := "file", "a file doesn't record its cluster and lineage"
	end, sameHistory := r.SnapshotRevision, false
	if point != nil {
		source, reason = "restored point", "their cluster IDs or lineages differ"
		end, sameHistory = point.endFor(r)
	}
	if r.OldRevision <= end || len(r.OldData) == 0 {
		return
	}
	old := memberDirs{data: r.OldData[0]}
	if len(r.OldData) > 1 {
		old.wal = r.OldData[1]
	}
	if sameHistory {
		warn(cmd, fmt.Sprintf("the archive ends at revision %d, but the data that was set aside reaches revision %d, so the later writes are not in the archive; "+
			"to keep them, run `holdfast salvage %s newer.db`, and restore newer.db instead", end, r.OldRevision, old.args("")))
		return
	}
	warn(cmd, fmt.Sprintf("the data that was set aside, at revision %d, can't be compared with the %s, at revision %d, because %s; "+
		"that data may have writes that the %[2]s lacks: to save it, run `holdfast salvage %[5]s set-aside.db`", r.OldRevision, source, r.SnapshotRevision, reason, old.args("")))
}

func warnRepeatedRevisions(cmd *cobra.Command, r offline.Restored) {
	if r.RevisionsMayRepeat {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: neither the clock nor earlier data in %s is ahead of the snapshot, so revisions may repeat if the cluster was restored after the snapshot was taken; "+
			"unless another member has the latest data, repeat the restore on every member with a --bump-revision that raises revision %d above all that clients have seen\n", r.DataDir, r.Revision)
	}
}

func warnLongRevision(cmd *cobra.Command, revision int64) {
	if revision >= 1e14 {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: revision %d has more than 14 digits, which Lua clients such as APISIX round\n", revision)
	}
}

func restoreCode(err error) int {
	switch {
	case errors.Is(err, interchange.ErrBadFile), errors.Is(err, offline.ErrMissingWrites):
		return cli.ExitData
	case errors.Is(err, offline.ErrRunning), errors.Is(err, os.ErrNotExist):
		return cli.ExitNo
	}
	return serve.StartCode(err)
}

// warnLeftoverWAL warns if the member's current WAL is still in a directory that the restore didn't know of.
func warnLeftoverWAL(cmd *cobra.Command, r offline.Restored) {
	if r.LaterStart == "" || len(r.OldData) == 0 {
		return
	}
	current := memberDirs{r.OldData[0], cmp.Or(r.LastWALDir, "WAL-DIR")}
	warn(cmd, r.LaterStart, fmt.Sprintf("a WAL in another directory was not replaced, and may have writes that the restored data lacks; "+
		"if the member has such a WAL, save its data with `holdfast salvage %s newer.db`, and then repeat the restore with --wal-dir, from the file that you want to keep", current.args("")))
}
