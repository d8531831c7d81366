package backup

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/serve"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/server/offline/datadir"
	"github.com/holdfast-db/holdfast/wal"
)

func newWAL() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "wal",
		Short: "Inspect a member's write-ahead log (WAL): ls, cat, verify",
		Long: `Inspect a member's write-ahead log (WAL). These commands modify nothing and take no
lock. If the member is running, its newest batches may appear torn.`,
		Example: `  holdfast wal ls n1.etcd
  holdfast wal cat --entries n1.etcd | tail
  holdfast wal verify n1.etcd        # exit code 65 if durable data is lost`,
	}
	cmd.AddCommand(newWALList(), newWALCat(), newWALVerify())
	return cmd
}

// placeOf returns the files that an argument means, which is a data directory or a WAL directory.
func placeOf(dir string) (datadir.Place, error) { return datadir.At(disk.ReadOnly{}, dir, "").Find() }

func newWALList() *cobra.Command {
	return &cobra.Command{
		Use:   "ls DIR",
		Short: "List the WAL's files with their roles and entries",
		Args:  cli.ExactArgs(1),
		RunE: cli.Run(func(cmd *cobra.Command, args []string) error {
			place, err := placeOf(args[0])
			if err != nil {
				return err
			}
			rows, err := wal.List(disk.ReadOnly{}, place.WAL)
			if err != nil {
				return walError(err)
			}
			return wal.WriteList(cmd.OutOrStdout(), rows)
		}),
	}
}

func newWALCat() *cobra.Command {
	var entries bool
	cmd := &cobra.Command{
		Use:   "cat DIR",
		Short: "Print the WAL's batches, oldest first, one per line",
		Args:  cli.ExactArgs(1),
	}
	cmd.Flags().BoolVar(&entries, "entries", false, "also print the entries of each batch")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		place, err := placeOf(args[0])
		if err != nil {
			return err
		}
		return walError(wal.Cat(disk.ReadOnly{}, place.WAL, func(row wal.BatchRow) error {
			return wal.WriteBatch(cmd.OutOrStdout(), row, entries)
		}))
	})
	return cmd
}

func newWALVerify() *cobra.Command {
	return &cobra.Command{
		Use:   "verify DIR",
		Short: "Verify the WAL and the snapshots, and report damage",
		Long: `Read the whole WAL as a starting member would, and the snapshots of a data directory, and
report any damage. "holdfast check" also explains the result and gives the next step.`,
		Args: cli.ExactArgs(1),
		RunE: cli.Run(func(cmd *cobra.Command, args []string) error {
			place, err := placeOf(args[0])
			if err != nil {
				return err
			}
			fs := disk.RecordReadErrors(disk.ReadOnly{})
			err = verifyWAL(cmd.OutOrStdout(), fs, place)
			if err != nil && fs.Failed() != nil {
				return walError(disk.AfterReadErrors(fs.Failed(), err))
			}
			return err
		}),
	}
}

func verifyWAL(w io.Writer, fs disk.FS, place datadir.Place) error {
	report, err := wal.Verify(fs, place.WAL)
	if err != nil {
		return walError(err)
	}
	damaged, err := verifySnapshots(w, fs, place.Files, report.Super.Cluster)
	if err != nil {
		return err
	}
	if err := wal.WriteReport(w, report); err != nil {
		return err
	}
	switch {
	case !report.OK():
		return cli.ExitWith(cli.ExitData, errors.New("the WAL is damaged"))
	case damaged:
		return cli.ExitWith(cli.ExitData, errors.New("a snapshot is damaged"))
	}
	return nil
}

// verifySnapshots reads and prints the snapshots in a data directory. Beside a log in a
// directory of its own (--wal-dir) there are none.
func verifySnapshots(w io.Writer, fs disk.FS, dir string, cluster uint64) (damaged bool, err error) {
	list, err := replica.CheckSnapshots(fs, dir, cluster)
	for _, s := range list {
		state := "intact"
		if s.Err != nil {
			damaged, state = true, "DAMAGED: "+s.Err.Error()
		}
		fmt.Fprintf(w, "snapshot  %s/%s, %v, %d bytes: %s\n", replica.SnapshotDir, s.Name(), s.Last, s.Size, state)
	}
	return damaged, err
}

// walError gives errors about damage an exit code of their own.
func walError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, disk.ErrUnreadable):
		return cli.ExitWith(cli.ExitDisk, err)
	case errors.Is(err, wal.ErrNew), errors.Is(err, disk.ErrNotExist):
		return cli.ExitWith(cli.ExitNo, fmt.Errorf("no WAL found: %w", err))
	case errors.Is(err, syscall.ENOTDIR):
		return fmt.Errorf("%w: pass a member's data directory; to verify a backup file, run holdfast import FILE --dry-run", err)
	case serve.Unusable(err):
		return cli.ExitWith(cli.ExitData, err)
	default:
		return err
	}
}

// readErrorsText is the first line of a command's output if reads have failed, and otherwise "".
func readErrorsText(failed []string) string {
	if len(failed) == 0 {
		return ""
	}
	return fmt.Sprintf("I/O error: %s. Missing data may be intact: check the disk and repeat the command before you accept any loss\n", strings.Join(failed, "; "))
}
