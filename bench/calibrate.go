package bench

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/holdfast-db/holdfast/bench/internal/calibrate"
	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/disk/diskmodel"
	"github.com/holdfast-db/holdfast/member/batching"
	"github.com/holdfast-db/holdfast/server/batch"
)

const benchCalibrateHelp = `Compare the throughput and p50 latency of the simulator and of "holdfast bench replication"
with a real server's, for each batching policy. Three members of this program run on
loopback, with their data in a temporary directory in DIR (default: the current directory).
Their syncs and their peer connections are delayed, and the simulator and the benchmark get
the same disks, delays and loads. Each error has a 95% confidence interval over the rounds.
A condition takes 30 to 120 seconds with all policies. Run the command on an idle machine.

By default, the conditions are generated from --seed; the sixth to eighth use disk profiles.
With --disk-profile, --sync-delay, --rtt, --proposers, --rate or --stagger, the command
measures that one condition instead.

Exit codes: 0 all figures are within 20% of the server's, 1 some are not, or puts failed,
74 measurement failed.`

// conditionFlags choose the conditions of a calibration.
type conditionFlags struct {
	seed  uint64
	count int
	given calibrate.Condition
}

// Limits of a calibration. The simulator keeps every request in memory.
const (
	conditionsMax        = 100
	calibrationRateMax   = 10_000
	calibrationRoundsMax = 1000
)

func (f *conditionFlags) add(fs *pflag.FlagSet) {
	c := &f.given
	fs.Uint64Var(&f.seed, "seed", 1, "seed that determines the conditions")
	fs.IntVar(&f.count, "conditions", 3, "number of conditions to generate from the seed")
	fs.DurationVar(&c.Sync, "sync-delay", 10*time.Millisecond, "one condition: duration of each sync, 1ms to 1s")
	fs.StringVar(&c.DiskName, "disk-profile", "", "one condition, instead of --sync-delay: "+diskmodel.Usage())
	fs.DurationVar(&c.RTT, "rtt", 0, "one condition: round-trip time between members, at most 1s")
	fs.IntVar(&c.Load.Proposers, "proposers", 16, "one condition: number of clients that each wait for their response (closed loop)")
	fs.DurationVar(&c.Load.Stagger, "stagger", 0, "one condition: time between the starts of two proposers")
	fs.IntVar(&c.Load.Rate, "rate", 0, "one condition: random arrivals per second (open loop), instead of --proposers")
}

// conditions validates the flags, and returns the conditions that they choose.
func (f *conditionFlags) conditions(fs *pflag.FlagSet) ([]calibrate.Condition, error) {
	changed := func(names ...string) bool { return slices.ContainsFunc(names, fs.Changed) }
	c, given := f.given, changed("disk-profile", "sync-delay", "rtt", "proposers", "stagger", "rate")
	switch {
	case f.count < 1 || f.count > conditionsMax:
		return nil, fmt.Errorf("--conditions must be 1 to %d", conditionsMax)
	case !given:
		return calibrate.Draw(f.seed, f.count), nil
	case changed("seed", "conditions"):
		return nil, errors.New("--seed and --conditions generate the delays and loads; remove them to measure one condition")
	case changed("rate") && changed("proposers", "stagger"):
		return nil, errors.New("--rate is an open loop, which has no proposers; remove --proposers and --stagger")
	case c.Sync < time.Millisecond || c.Sync > delayMax:
		return nil, fmt.Errorf("--sync-delay must be 1ms to %v", delayMax)
	case c.RTT < 0 || c.RTT > delayMax:
		return nil, fmt.Errorf("--rtt must be 0 to %v", delayMax)
	case c.Load.Proposers < 1 || c.Load.Proposers > proposersMax:
		return nil, fmt.Errorf("--proposers must be 1 to %d", proposersMax)
	case c.Load.Stagger < 0 || c.Load.Stagger > delayMax/time.Duration(c.Load.Proposers):
		return nil, fmt.Errorf("--stagger must be 0 to %v, so that all proposers start within %v", delayMax/time.Duration(c.Load.Proposers), delayMax)
	case changed("rate") && (c.Load.Rate < 1 || c.Load.Rate > calibrationRateMax):
		return nil, fmt.Errorf("--rate must be 1 to %d", calibrationRateMax)
	}
	c.Name = "given"
	if c.Load.Rate > 0 {
		c.Load.Proposers, c.Load.Poisson = 0, true
	}
	var err error
	if c.Disk, err = loadDiskProfile(fs, c.DiskName); c.Disk != nil {
		c.Sync = 0
	}
	return []calibrate.Condition{c}, err
}

func newBenchCalibrate() *cobra.Command {
	run, choice, format := &calibrate.Run{Dir: "."}, &conditionFlags{}, ""
	cmd := &cobra.Command{
		Use:   "calibrate [DIR]",
		Short: "Compare the simulator and the replication benchmark with a real server",
		Long:  benchCalibrateHelp,
		Example: `  # does the simulator predict the cost of one sync per command?
  holdfast bench calibrate --batch-policy group,always

  # other generated conditions; then conditions of your own
  holdfast bench calibrate --seed 7 --conditions 8
  holdfast bench calibrate --sync-delay 20ms --rtt 50ms --proposers 8
  holdfast bench calibrate --disk-profile aws-gp2 --rtt 2ms --proposers 8`,
		Args: cobra.MaximumNArgs(1),
	}
	fs := cmd.Flags()
	fs.StringSliceVar(&run.Policies, "batch-policy", append([]string{"group", "always", "interval=5ms"}, batch.Names()[1:]...), `policies, as for "holdfast serve --batch-policy"`)
	fs.DurationVar(&run.Slice, "slice", 0, "duration of each round (default: 1.5s, or long enough for 40 puts)")
	fs.IntVar(&run.Rounds, "rounds", 5, "how often each measurement is repeated, at least 3")
	fs.IntVar(&run.Parallel, "parallel", 0, "number of policies that run at once (default: up to 4, depending on the load)")
	choice.add(fs)
	fs.StringVarP(&format, "output", "o", "table", "table, json or markdown")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		var err error
		run.Conditions, err = choice.conditions(fs)
		if err := cmp.Or(err, checkCalibration(run, format)); err != nil {
			return cli.ExitWith(cli.ExitUsage, err)
		}
		if len(args) > 0 {
			run.Dir = args[0]
		}
		return runCalibration(cmd, run, format)
	})
	return cmd
}

func checkCalibration(run *calibrate.Run, format string) error {
	unsafe := func(name string) bool { c, _ := batching.Parse(name); return !c.Sync.Safe() }
	switch {
	case !slices.Contains([]string{"table", "json", "markdown"}, format):
		return fmt.Errorf("--output must be table, json or markdown (set to %q)", format)
	case run.Rounds < 3 || run.Rounds > calibrationRoundsMax:
		return fmt.Errorf("--rounds must be 3 to %d", calibrationRoundsMax)
	case run.Parallel < 0:
		return errors.New("--parallel must not be negative")
	case run.Slice != 0 && run.Slice < 100*time.Millisecond:
		return errors.New("--slice must be at least 100ms")
	case slices.ContainsFunc(run.Policies, unsafe):
		return errors.New("--batch-policy: none has no syncs to delay; remove it")
	}
	return checkPolicies(run.Policies)
}

func runCalibration(cmd *cobra.Command, run *calibrate.Run, format string) (err error) {
	if run.Binary, err = os.Executable(); err != nil {
		return err
	}
	ctx, stop := cli.UntilSignal(cli.CommandContext(cmd))
	defer stop()
	status, plan := cli.NewStatusLine(cmd.ErrOrStderr()), &benchPlan{dir: run.Dir}
	run.Progress = func(done int, c calibrate.Condition) {
		status.Show(fmt.Sprintf("%d of %d rows done; %v", done, len(run.Policies)*len(run.Conditions), c), false)
	}
	machine := plan.describe("", "").Machine
	rows, err := run.Do(ctx)
	status.Clear()
	if err != nil {
		return cli.ExitWith(cli.ExitDisk, plan.explain(err))
	}
	if err := writeCalibration(cmd.OutOrStdout(), format, machine, run.Conditions, rows); err != nil {
		return err
	}
	for _, a := range calibrate.Agreements(rows) {
		if len(a.Misses) > 0 {
			return cli.ExitWith(cli.ExitNo, fmt.Errorf("the %s and the server disagree in %d of %d rows; if the machine was busy, measure again", a.Name, len(a.Misses), len(rows)))
		}
	}
	return nil
}

func writeCalibration(w io.Writer, format string, m harness.Machine, conditions []calibrate.Condition, rows []calibrate.Row) (err error) {
	switch format {
	case "json":
		e := json.NewEncoder(w)
		e.SetIndent("", "  ")
		return e.Encode(struct {
			Machine    harness.Machine       `json:"machine"`
			Conditions []calibrate.Condition `json:"conditions"`
			Rows       []calibrate.Row       `json:"rows"`
			Agreement  []calibrate.Agreement `json:"agreement"`
		}{m, conditions, rows, calibrate.Agreements(rows)})
	case "markdown":
		_, err = fmt.Fprintf(w, "%s\n%s\nMachine: %s, %d cores, %s, %s.\n", calibrate.Table(rows).Markdown(), calibrate.Summary(conditions, rows), m.CPU, m.Cores, m.System, m.FileSystem)
	default:
		_, err = fmt.Fprintf(w, "%v\n\n%s\n%s", m, calibrate.Table(rows).Text(), calibrate.Summary(conditions, rows))
	}
	return err
}
