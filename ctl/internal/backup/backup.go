package backup

import (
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
	"github.com/holdfast-db/holdfast/server"
)

// backupTime is a backup's time in its name, in UTC: names sort by age.
const (
	backupPrefix = "holdfast-"
	backupTime   = "20060102T150405Z"
	backupSuffix = ".db"
)

// backupResult is what a backup prints.
type backupResult struct {
	File     string   `json:"file"`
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
}

func newBackup() *cobra.Command {
	var f conn.ClientFlags
	var keep int
	var continuous followFlags
	cmd := &cobra.Command{
		Use:   "backup DIR",
		Short: "Save and rotate verified snapshots, or archive every change",
		Long: `Save a snapshot of the cluster to a timestamped file in DIR and verify it. Only then are
older backups removed, keeping the newest --keep; other files in DIR are not touched. The
snapshot contains every write that was acknowledged before the command started.

Rotation never removes the newest backup of another cluster or lineage, nor the last backup
before the revision went backwards. Delete those files when you no longer need them.

The command is meant for cron: it prints one line and exits with 0 only after saving a valid
backup. It exits with 69 if no member with a quorum is reachable, 65 if the file is damaged,
and 1 if the backup was saved but its revision is lower than the previous backup's.
"holdfast restore" restores a cluster from a backup.` + followHelp,
		Example: `  holdfast backup /var/backups/holdfast
  holdfast backup --keep 48 --endpoints 10.0.0.1:2379,10.0.0.2:2379 /mnt/backups
  holdfast backup --follow /var/backups/archive --keep-for 14d`,
		Args: cli.ExactArgs(1),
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
		for _, warning := range r.warnings() {
			fmt.Fprintln(cmd.ErrOrStderr(), "warning:", warning)
		}
		return errors.Join(p.Print(r, "%s\n", r.summary()), r.problem())
	})
	return cmd
}

func (r *backupResult) summary() string {
	line := fmt.Sprintf("saved revision %d to %s (%s); %s in total", r.Revision, r.File, cli.BytesText(r.Bytes), cli.Plural(uint64(r.Kept), "backup"))
	for _, b := range r.Protected {
		line += fmt.Sprintf("; not rotated: %s (%s)", b.Name, b.Reason)
	}
	return line
}

// warnings don't change the exit code.
func (r *backupResult) warnings() (list []string) {
	if r.FromMemory {
		list = append(list, "the member's data directory was removed or replaced, so this backup was taken from its memory; no older backup was removed. "+
			"Unless a quorum of the others is healthy, "+advice.RestoreAll(cli.Quoted(r.File)))
	}
	if old := r.HistoryChangedFrom; old != nil {
		list = append(list, fmt.Sprintf("this backup is of %s, but the previous backup, %s, is of %s: unless the cluster was restored, recovered or forced on purpose, check the members' volumes and --endpoints. The previous backup is kept",
			r.Describe(), old.Name, old.Describe()))
	}
	if len(r.ForeignEndpoints) > 0 {
		list = append(list, fmt.Sprintf("the endpoints belong to different histories: this backup is of %s, and may lack the writes at %s; run holdfast status, and back up each side",
			r.Describe(), strings.Join(r.ForeignEndpoints, ", ")))
	}
	return list
}

// problem returns the reason why a saved backup needs the operator's attention.
func (r *backupResult) problem() (err error) {
	if r.MayBeStale {
		err = cli.ExitWith(cli.ExitUnavailable, errors.New("the backup was saved, but no quorum confirmed that it has every acknowledged write: if other members are running, add them to --endpoints and repeat"))
	}
	if old := r.WentBackFrom; old != nil {
		err = errors.Join(err, fmt.Errorf("the revision went backwards from %d to %d: unless the cluster was restored on purpose, it has lost data; check the members' volumes and --endpoints. The new backup was saved, and %s is kept",
			old.Revision, r.Revision, filepath.Join(filepath.Dir(r.File), old.Name)))
	}
	return err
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
	source, err := saveFromAny(ctx, f, config, r.File)
	if err != nil {
		return r, err
	}
	checked, err := server.VerifySnapshot(r.File)
	if err == nil && checked.Revision < source.revision {
		err = fmt.Errorf("the snapshot's revision is %d, but revision %d was acknowledged", checked.Revision, source.revision)
	}
	if err != nil {
		return r, cli.ExitWith(cli.ExitData, fmt.Errorf("the new backup is damaged and was removed; older backups are kept: %w", errors.Join(err, os.Remove(r.File))))
	}
	r.Bytes, r.Revision, r.Versions = checked.Bytes, checked.Revision, checked.Versions
	r.History, r.FromMemory, r.MayBeStale = source.history, source.fromMemory, !source.current
	r.ForeignEndpoints = foreignEndpoints(ctx, f, config, source)
	if r.FromMemory {
		keep = 0 // copies of one frozen state must not displace the older backups
	}
	if err := r.rotate(keep); err != nil {
		return r, fmt.Errorf("saved revision %d to %s, but cannot rotate the older backups: %w", r.Revision, r.File, err)
	}
	return r, nil
}

// removeParts removes what interrupted backups have left. The directory is locked.
func removeParts(dir string) error {
	parts, err := filepath.Glob(filepath.Join(dir, backupPrefix+"*"+backupSuffix+".part"))
	for _, part := range parts {
		err = errors.Join(err, os.Remove(part))
	}
	return err
}
