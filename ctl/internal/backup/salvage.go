package backup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server/offline"
)

func newSalvage() *cobra.Command {
	var walDir, output string
	var options offline.SalvageOptions
	cmd := &cobra.Command{
		Use:   "salvage DIR FILE",
		Short: "Save a stopped member's intact data as an etcd snapshot",
		Long: `Save the provably intact data in a stopped member's data directory DIR as a snapshot FILE for
"holdfast import" or "etcdutl snapshot restore": the newest valid snapshot, plus the WAL
entries after it up to the first damaged entry. DIR is not modified.

DIR may also be set-aside data (see "holdfast set-aside list"), which can be read while
the member runs. In that case, too, pass the member's own --wal-dir.

The command prints the last revision in FILE and which writes may be missing. Among members
with the same history, use the most up-to-date one according to "holdfast recover --plan".`,
		Example: `  holdfast salvage /var/lib/holdfast saved.db
  holdfast salvage /var/lib/holdfast/member/set-aside/1 saved.db
  holdfast import saved.db --data-dir /var/lib/holdfast-new`,
		Args: outputArgs(2),
	}
	flags := cmd.Flags()
	flags.StringVar(&walDir, "wal-dir", "", "the member's --wal-dir, if set")
	flags.BoolVar(&options.WithoutLog, "without-log", false, "use only the newest valid snapshot, if the whole WAL is lost")
	flags.BoolVar(&options.AcceptLoss, "accept-loss", false, "proceed even if the member's other files show that the WAL is outdated")
	flags.StringVarP(&output, "output", "o", "text", "output format: text or json")
	cmd.MarkFlagsMutuallyExclusive("wal-dir", "without-log")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		p, err := cli.NewPrinter(cmd.OutOrStdout(), output)
		if err != nil {
			return err
		}
		dirs := offline.DataDirs{Data: args[0]}
		if !options.WithoutLog {
			if dirs, err = offline.FindData(args[0], walDir); err != nil {
				return walError(err)
			}
		}
		options.File = args[1]
		if dir, _ := filepath.Split(options.File); dir != "" && isMissing(dir) {
			return cli.ExitWith(cli.ExitNo, fmt.Errorf("the directory %s doesn't exist; create it, or choose another file", dir))
		}
		r, err := offline.Salvage(dirs, options)
		warnOfLaterStart(cmd, r.LaterStart)
		if err != nil {
			return salvageError(err)
		}
		lacks := cmp.Or(strings.Join(r.Missing, "\n  "), "writes that this disk never received; none are known, but a follower or former leader can lack the latest")
		return p.Print(r, `%ssaved %s to %s: %s, up to revision %d (%d certainly committed)
the file may lack:
  %s
next: holdfast import %s --data-dir NEW-DIR; see holdfast import --help for a cluster of several members
`, readErrorsText(r.ReadErrors), cli.BytesText(r.Bytes), r.File, cli.Plural(r.Keys, "key"), r.Revision, r.Committed, lacks, cli.Quoted(r.File))
	})
	return cmd
}

func salvageError(err error) error {
	if errors.Is(err, offline.ErrLoss) {
		return cli.ExitWith(cli.ExitData, fmt.Errorf("%w; to save this WAL's data all the same, add --accept-loss", err))
	}
	return walError(err)
}

func isMissing(name string) bool {
	_, err := os.Stat(name)
	return errors.Is(err, fs.ErrNotExist)
}
