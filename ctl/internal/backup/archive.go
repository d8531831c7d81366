package backup

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/archive"
	"github.com/holdfast-db/holdfast/ctl/internal/archiveflag"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
)

func newArchive() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "archive <subcommand>",
		Short: "List, verify, export and audit a continuous backup",
		Long: `Read the directory that "holdfast backup --follow" writes. These commands need no cluster,
change nothing in the directory, and work while the follower runs. They exit with 65 if a file
is damaged or missing, and then name the file and the points that remain restorable.`,
		Example: `  holdfast archive list /var/backups/archive
  holdfast archive log /var/backups/archive --prefix /app/ --since "1h ago"`,
	}
	cmd.AddCommand(newArchiveList(), newArchiveVerify(), newArchiveExport(), newArchiveLog())
	return cmd
}

// readsArchive makes cmd call do with the archive that its first argument names.
func readsArchive(cmd *cobra.Command, do func(a *archiveflag.Reader, out *cli.Printer, args []string) error) *cobra.Command {
	output := cmd.Flags().StringP("output", "o", "text", "output format: text or json")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		out, err := cli.NewPrinter(cmd.OutOrStdout(), *output)
		if err != nil {
			return err
		}
		a, err := archiveflag.Open(cmd, args[0])
		if err != nil {
			return err
		}
		return a.Finish(do(a, out, args))
	})
	return cmd
}

func newArchiveVerify() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "verify DIR",
		Short: "Replay an archive, and compare it with the cluster's state hashes",
		Long: `Verify every checksum, load every base, and replay all entries. The state is compared with
each state hash that the members reported. The command needs as much memory as a member.

The command exits with 1 for a copy that joins two branches or, with --max-age, if the archive
may lack a write that is older than that duration.`,
		Example: `  holdfast archive verify /var/backups/archive --max-age 15m`,
		Args:    cli.ExactArgs(1),
	}
	var maxAge time.Duration
	cmd.Flags().Var((*archiveflag.Duration)(&maxAge), "max-age", "fail if the archive's end is older than this, such as 15m (default: accept any age)")
	return readsArchive(cmd, func(a *archiveflag.Reader, out *cli.Printer, _ []string) error {
		if maxAge == 0 && cmd.Flags().Changed("max-age") {
			return cli.ExitWith(cli.ExitUsage, errors.New("--max-age must be more than 0: to accept any age, omit the flag"))
		}
		opened := time.Now() // the replay can take long, and doesn't see later files
		verified, err := a.Verify()
		err = errors.Join(err, a.CheckAge(maxAge, opened))
		_, end := a.Period(archive.Filter{})
		a.ClearProgress()
		if err != nil && !out.JSON {
			return err
		}
		result := struct {
			OK            bool         `json:"ok"`
			CompleteUntil archive.Time `json:"complete_until,omitempty"`
			archive.Verified
			archiveListing
		}{err == nil, end, verified, listingOf(a.Archive)}
		return errors.Join(err, out.Print(result, "%sok: replay matches the cluster (bases: %d, entries: %d, state hashes: %d) up to %v\n",
			result.table(), verified.Bases, verified.Entries, verified.Hashes, end))
	})
}

func newArchiveExport() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "export DIR FILE",
		Short: "Save any point of an archive as an etcd snapshot",
		Long: `Save the keys, their history, the leases, users and roles of one point as a snapshot file
for "holdfast restore", "holdfast import" or "etcdutl snapshot restore". To restore a cluster of
several members, export the point once, and restore that file on every member.`,
		Example: `  holdfast archive export /var/backups/archive point.db --to-time "10m ago"`,
		Args:    outputArgs(2),
	}
	var target archive.Target
	archiveflag.BindTarget(cmd, &target)
	skipHashes := cmd.Flags().Bool("skip-hash-check", false, "accept a replay that differs from the state hashes that a faulty member reported")
	return readsArchive(cmd, func(a *archiveflag.Reader, out *cli.Printer, args []string) error {
		file := args[1]
		if _, err := os.Lstat(file); err == nil {
			return fmt.Errorf("%s already exists: choose another name", file)
		}
		a.SkipHashes = *skipHashes
		restored, err := a.RestoreExactly(target, "--to-revision")
		if err != nil {
			return err
		}
		size, err := interchange.Save(file, restored.View)
		if err != nil {
			return err
		}
		keys := restored.View.KV.Keys()
		return out.Print(map[string]any{"file": file, "bytes": size, "keys": keys, "point": restored.Point, "warnings": append([]string{}, restored.Warnings...)},
			"saved %v to %s: %s, %s\n", restored.Point, file, cli.Plural(keys, "key"), cli.BytesText(size))
	})
}
