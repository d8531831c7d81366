package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/advice"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/disk/durable"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
)

// backupTime is a backup's time in its name, in UTC: names sort by age.
const (
	backupPrefix = "holdfast-"
	backupTime   = "20060102T150405Z"
	backupSuffix = ".db"
)

// backupResult is the output of the command backup.
type backupResult struct {
	File     string   `json:"file"`
	Endpoint string   `json:"endpoint"`
	Bytes    int64    `json:"bytes"`
	Revision int64    `json:"revision"`
	Versions int64    `json:"versions"`
	Kept     int      `json:"kept"`
	Removed  []string `json:"removed,omitempty"`
	conn.History
	Protected    []protectedBackup `json:"protected,omitempty"`      // kept beyond --keep
	WentBackFrom *backupRecord     `json:"went_back_from,omitempty"` // the previous backup, if its revision is higher
	FromMemory   bool              `json:"from_memory,omitempty"`    // the member's data directory was removed
	MayBeStale   bool              `json:"may_be_stale,omitempty"`   // no quorum confirmed the revision
	// HistoryChangedFrom is the previous backup, if it is of another cluster or lineage.
	HistoryChangedFrom *backupRecord `json:"history_changed_from,omitempty"`
	// ForeignEndpoints report another cluster or lineage than this backup's.
	ForeignEndpoints []string `json:"foreign_endpoints,omitempty"`
	// NewerEndpoints report a higher revision of this backup's history, but sent no snapshot.
	NewerEndpoints []newerEndpoint `json:"newer_endpoints,omitempty"`
	// DivergedFrom is the previous backup with the same IDs, if this backup doesn't continue it despite the revision.
	DivergedFrom *backupRecord `json:"diverged_from,omitempty"`
	// Unindexed are the files that this run has found without a record in the index.
	Unindexed []string `json:"unindexed,omitempty"`
	// SourceRevision is set if a source without a quorum had nothing to add to the previous backup. The other fields
	// then describe that backup.
	SourceRevision int64 `json:"source_revision,omitempty"`

	indexDamage error // why the index was replaced
}

func newBackup() *cobra.Command {
	var f conn.ClientFlags
	var keep int
	var continuous followFlags
	cmd := &cobra.Command{
		Use:   "backup DIR",
		Short: "Save and rotate verified snapshots, or archive every change",
		Long: `Save a snapshot of the cluster to a timestamped file in DIR and verify it. Only then are
older backups removed, keeping the newest --keep; other files in DIR are not touched.

` + sourceHelp + `

Rotation never removes the last backup before a restore, a recovery or a loss of data, nor a
backup of another cluster. Delete those files when you no longer need them.

The command is meant for cron: it prints one line and exits with 0 only after saving a valid
backup. It exits with 65 if the file is damaged, and with 1 if the backup was saved but its
revision is lower than the previous backup's, or the endpoints have different histories.
"holdfast restore" restores a cluster from a backup.` + followHelp,
		Example: `  holdfast backup /var/backups/holdfast
  holdfast backup --keep 48 --endpoints 10.0.0.1:2379,10.0.0.2:2379 /mnt/backups
  holdfast backup --follow /var/backups/archive --keep-for 14d`,
		Args: outputArgs(1),
	}
	f.Bind(cmd)
	continuous.bind(cmd)
	cmd.Flags().IntVar(&keep, "keep", 7, "number of backups to keep in DIR (0: all)")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		p, err := cli.NewPrinter(cmd.OutOrStdout(), f.Output)
		if err != nil {
			return err
		}
		if err := continuous.check(cmd); err != nil {
			return cli.ExitWith(cli.ExitUsage, err)
		}
		if continuous.follow {
			return continuous.run(cmd, &f.Flags, args[0], p)
		}
		if keep < 0 {
			return cli.ExitWith(cli.ExitUsage, fmt.Errorf("--keep must be 0 or more (set to %d)", keep))
		}
		r, err := backup(cmd.Context(), &f, args[0], keep)
		if err != nil {
			return err
		}
		warn(cmd, r.warnings()...)
		return errors.Join(p.Print(r, "%s\n", r.summary()), r.problem())
	})
	return cmd
}

func (r *backupResult) summary() string {
	line := fmt.Sprintf("saved revision %d to %s (%s); %s in total", r.Revision, r.File, cli.BytesText(r.Bytes), cli.Plural(uint64(r.Kept), "backup"))
	if r.SourceRevision > 0 {
		line = fmt.Sprintf("saved no new file: %s has revision %d; %s in total", r.File, r.Revision, cli.Plural(uint64(r.Kept), "backup"))
	}
	for _, b := range r.Protected {
		line += fmt.Sprintf("; not rotated: %s (%s)", b.Name, b.Reason)
	}
	return line
}

// warnings don't change the exit code.
func (r *backupResult) warnings() (list []string) {
	if r.FromMemory {
		list = append(list, "the member's data directory was removed or replaced, so this backup was taken from its memory; no older backup was removed"+r.restoreAdvice())
	}
	if old := r.HistoryChangedFrom; old != nil {
		list = append(list, fmt.Sprintf("this backup is of %s, but the previous backup, %s, is of %s: unless the cluster was restored, recovered or forced on purpose, check the members' volumes and --endpoints. The previous backup is kept",
			r.Describe(), old.Name, old.Describe()))
	}
	if old := r.DivergedFrom; old != nil {
		list = append(list, fmt.Sprintf("this backup doesn't continue %s, so writes in that file may be lost: unless the cluster was restored or its disks were reverted on purpose, check the members' volumes. That backup is kept", old.Name))
	}
	if len(r.Unindexed) > 0 {
		list = append(list, fmt.Sprintf("%s had no record of %s, so rotation keeps such a file unless a later backup has all its data, which a compaction prevents: "+
			"keep %[1]s with the backups whenever you copy or move them, and delete the files that you no longer need",
			backupIndexFile, strings.Join(r.Unindexed, ", ")))
	}
	return list
}

// restoreAdvice completes the warning about a backup from memory. It is empty if other data is known to be a better choice.
func (r *backupResult) restoreAdvice() string {
	switch {
	case len(r.NewerEndpoints) > 0, len(r.ForeignEndpoints) > 0, r.WentBackFrom != nil:
		return ""
	case r.MayBeStale:
		return ". Unless a quorum of the others is healthy, " + advice.RestoreUnlessNewer(cli.Quoted(r.File), fmt.Sprintf("revision %d", r.Revision))
	}
	return ". To continue, " + advice.RestoreAll(cli.Quoted(r.File))
}

// problem returns the reason why a saved backup needs the operator's attention.
func (r *backupResult) problem() error {
	from := source{endpoint: r.Endpoint, history: r.History, revision: cmp.Or(r.SourceRevision, r.Revision), current: !r.MayBeStale}
	err := (&savedSnapshot{source: from, foreign: r.ForeignEndpoints, newer: r.NewerEndpoints}).doubt()
	if old := r.WentBackFrom; old != nil {
		cause := "unless the cluster was restored on purpose, it has lost data; check the members' volumes and --endpoints"
		if r.MayBeStale {
			cause = "the member is behind the previous backup, or has lost data"
		}
		err = errors.Join(err, fmt.Errorf("the revision went backwards from %d to %d: %s. The new backup was saved, and %s is kept",
			old.Revision, r.Revision, cause, filepath.Join(filepath.Dir(r.File), old.Name)))
	}
	return errors.Join(err, r.indexDamage)
}

func backup(ctx context.Context, f *conn.ClientFlags, dir string, keep int) (r backupResult, err error) {
	if err := durable.MkdirAll(dir, 0o700); err != nil {
		return r, err
	}
	lock, err := disk.OS{}.Lock(filepath.Join(dir, ".lock"))
	if errors.Is(err, disk.ErrLocked) {
		return r, fmt.Errorf("another backup into %s is in progress", dir)
	}
	if err != nil {
		return r, err
	}
	defer lock.Close()
	if err := removeParts(dir); err != nil {
		return r, err
	}
	r.File = filepath.Join(dir, backupPrefix+time.Now().UTC().Format(backupTime)+backupSuffix)
	config, err := f.Config(ctx)
	if err != nil {
		return r, err
	}
	saved, err := saveNewest(ctx, &f.Flags, config, r.File, saveOptions{})
	if err != nil {
		return r, err
	}
	checked, err := interchange.Verify(r.File)
	if err == nil && checked.Revision < saved.revision {
		err = fmt.Errorf("the snapshot's revision is %d, but revision %d was acknowledged", checked.Revision, saved.revision)
	}
	if err != nil {
		return r, cli.ExitWith(cli.ExitData, fmt.Errorf("the new backup is damaged and was removed; older backups are kept: %w", errors.Join(err, os.Remove(r.File))))
	}
	r.Bytes, r.Revision, r.Versions = checked.Bytes, checked.Revision, checked.Versions
	r.Endpoint = saved.endpoint
	r.History = saved.history
	r.FromMemory = saved.fromMemory
	r.MayBeStale = !saved.current
	r.ForeignEndpoints, r.NewerEndpoints = saved.foreign, saved.newer
	if err := r.rotate(keep, logCheckAt(ctx, &f.Flags, config, saved.source)); err != nil {
		return r, fmt.Errorf("saved revision %d to %s, but cannot rotate the older backups: %w", r.Revision, r.File, err)
	}
	return r, nil
}

// removeParts removes the partial files of interrupted backups. The directory is locked.
func removeParts(dir string) error {
	parts, err := filepath.Glob(filepath.Join(dir, backupPrefix+"*"+backupSuffix+partSuffix))
	for _, part := range parts {
		err = errors.Join(err, os.Remove(part))
	}
	return err
}
