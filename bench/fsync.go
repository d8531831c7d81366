package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/bench/internal/fsync"
	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/internal/cli"
)

const benchFsyncHelp = `Measure how long the disk under DIR (default: the current directory) takes to make
records durable. The verdict says whether the disk is fit for a leader, and which sync
method is fastest on it.

Settings:
  sync     the method that requests durability; sync_file_range and none are not durable
           and show what durability costs
  layout   the previous state of the file's blocks: old records (recycled), zero-filled,
           reserved but unwritten (fallocated), or absent, so that the file grows (append)
  records  records of 1 KiB per write and sync: 1, 8, 64 or 512
  writers  concurrent writers: 1 or 3
  load     none, or processors: background work keeps all cores busy

Without --full, one setting is varied at a time. The files are written to a temporary
directory in DIR, which is removed at the end, also after Ctrl-C.

--save-profile writes the latencies to a new text file, to which you can add the volume's
limits. "holdfast sim" and "holdfast bench wal", "replication" and "calibrate" take that
file as --disk-profile (docs/lab/disk-profiles.md).

--from-metrics measures nothing. It estimates a profile from a saved /metrics page of one
etcd or Holdfast member, and prints it, or writes it to the file of --save-profile.

Exit codes: 0 fit for a leader, or a profile was estimated; 1 not fit; 65 invalid metrics
page; 74 measurement failed.`

const benchFsyncExample = `  # the disk that will hold a member's WAL
  holdfast bench fsync /var/lib/holdfast

  # a profile, to model this disk on another machine
  holdfast bench fsync --save-profile disk.txt /var/lib/holdfast

  # a profile of a running member's disk
  curl -s http://127.0.0.1:2379/metrics > metrics.txt
  holdfast bench fsync --from-metrics metrics.txt --save-profile production.txt

  # all combinations, for a spreadsheet
  holdfast bench fsync --full -o csv /var/lib/holdfast > fsync.csv

  # an HTML page with plots
  holdfast bench fsync --report . /var/lib/holdfast

  # two disks, compared by benchstat
  holdfast bench fsync -o gobench /mnt/a > a.txt
  holdfast bench fsync -o gobench /mnt/b > b.txt
  benchstat a.txt b.txt`

func newBenchFsync() *cobra.Command {
	p, profileFile, metricsFile := &benchPlan{}, "", ""
	cmd := &cobra.Command{
		Use:     "fsync [DIR]",
		Short:   "Measure fsync latency and check whether a disk is fit for a leader",
		Long:    benchFsyncHelp,
		Example: benchFsyncExample,
		Args:    cobra.MaximumNArgs(1),
	}
	p.addFlags(cmd, 400*time.Millisecond)
	cmd.Flags().StringVar(&profileFile, "save-profile", "", "also save the latencies as a disk profile in this new file")
	cmd.Flags().StringVar(&metricsFile, "from-metrics", "", "estimate a disk profile from this saved /metrics page (- for stdin) instead of measuring")
	for _, name := range []string{"full", "rounds", "slice", "output", "report", "svg"} {
		cmd.MarkFlagsMutuallyExclusive("from-metrics", name)
	}
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		if err := p.check(args); err != nil {
			return err
		}
		if cmd.Flags().Changed("save-profile") {
			if err := checkSaveProfile(profileFile); err != nil {
				return cli.ExitWith(cli.ExitUsage, err)
			}
		}
		if !cmd.Flags().Changed("from-metrics") {
			return p.runFsync(cmd, profileFile)
		}
		if len(args) > 0 {
			return cli.ExitWith(cli.ExitUsage, errors.New("--from-metrics measures no directory; remove DIR, and name the new file with --save-profile"))
		}
		return profileFromMetrics(cmd, metricsFile, profileFile)
	})
	return cmd
}

// runFsync measures, reports, and saves a profile unless profileFile is empty. An unfit disk gets a profile too.
func (p *benchPlan) runFsync(cmd *cobra.Command, profileFile string) error {
	var report *harness.Report
	var verdict fsync.Verdict
	err := p.measureAndReport(cmd, diskBench{
		name: "Fsync", step: "sync", space: fsync.Space(), measure: p.benchFsync,
		judge: func(r *harness.Report) (_ fmt.Stringer, err error) {
			report = r
			verdict, err = fsync.Judge(r.Machine, r.Results)
			return verdict, err
		},
	})
	if err != nil {
		return err
	}
	if profileFile != "" {
		if err := saveAndNameProfile(cmd, profileFile, fsync.Profile(report.Machine, report.Results)); err != nil {
			return err
		}
	}
	if !verdict.Fit {
		return cli.ExitWith(cli.ExitNo, fmt.Errorf("%s is not fit for a leader", report.Machine.Dir))
	}
	return nil
}

// benchFsync runs the settings on files that it removes again.
func (p *benchPlan) benchFsync(ctx context.Context, status *cli.StatusLine) (results []harness.Result, err error) {
	disk, err := fsync.Open(p.dir)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, disk.Close()) }()
	settings := fsync.Quick()
	if p.full {
		settings = fsync.Full()
	}
	return p.run(ctx, status, disk.Cases(settings), disk.Expect(settings, p.rounds, p.slice))
}
