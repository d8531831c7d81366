package simcmd

import (
	"errors"
	"fmt"
	"iter"
	"runtime"
	"slices"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/sim/operator"
)

const simOperatorsHelp = `Run sequences of operator actions against simulated clusters: stop, start, write, wipe,
copy, revert, unmount, remount, swap, force, restore, add and remove. The checks fail if
automatic recovery destroys the last copy of a write, merges two histories, or leaves an
intact majority without service.

By default, the command runs every sequence of up to --depth actions, apart from
equivalent ones. Each further level takes about 30 times as long. --seeds runs longer,
random sequences, which also cut power and partition the network. A SEQUENCE, as a
failure prints it or by its name, is replayed with a trace.

--networks instead enumerates who can dial whom: all 64 graphs of three members, or all
34 undirected graphs of five, with each first leader, each following graph, restarts,
and a running copy of a disk. With --seeds, it changes the network at random.

--reverts makes the random sequences concentrate on copies of disks. They also put back
only the WAL, the superblock or the snapshots, and write a copy over a directory.

Exit codes: 0 passed, 10 the code under test crashed, 11 a safety check failed, 12 a
cluster did not serve, or a run did not finish.`

const simOperatorsExample = `  holdfast sim operators --depth 2
  holdfast sim operators --seeds 1..1000 --members 5
  holdfast sim operators --networks --members 5
  holdfast sim operators 'fresh: stop 3; revert 1 +0s; start 3'
  holdfast sim operators twin`

// operatorsDepthMax keeps the count of the sequences, which precedes the runs, within a minute.
const operatorsDepthMax = 5

// operatorFlags are the settings of `holdfast sim operators`.
type operatorFlags struct {
	simFlags
	depth, members int
	networks       bool
	reverts, auth  bool
}

func newSimOperators() *cobra.Command {
	f := &operatorFlags{}
	c := &cobra.Command{
		Use: "operators [SEQUENCE]", Short: "Check automatic recovery against sequences of operator actions",
		Long: simOperatorsHelp, Example: simOperatorsExample, Args: cobra.MaximumNArgs(1), RunE: f.run,
	}
	fs := c.Flags()
	fs.IntVar(&f.depth, "depth", 2, "run every sequence of up to this many actions")
	fs.StringVar(&f.seeds, "seeds", "", "run the random sequences of the seeds A..B instead")
	fs.BoolVar(&f.networks, "networks", false, "run sequences of partial partitions instead")
	fs.BoolVar(&f.reverts, "reverts", false, "with --seeds, run sequences of whole and partial reverts of disks instead")
	fs.BoolVar(&f.auth, "auth", false, "enable authentication in each cluster, and let a stranger try the peer ports")
	fs.IntVar(&f.members, "members", 0, "initial number of members, 3 or 5 (0: both with --seeds, but three with --reverts or without --seeds)")
	fs.IntVar(&f.workers, "workers", runtime.NumCPU(), "number of concurrent runs")
	fs.Lookup("workers").DefValue = "one for each core"
	fs.BoolVar(&f.keepGoing, "keep-going", false, "continue after a failure")
	fs.StringVarP(&f.output, "output", "o", "text", "text or json")
	f.addHung(fs)
	return c
}

func (f *operatorFlags) check(c *cobra.Command, replay bool) error {
	given := c.Flags().Changed
	switch {
	case replay && slices.ContainsFunc([]string{"depth", "seeds", "members", "networks"}, given):
		return errors.New("a sequence determines the whole run; omit --depth, --seeds, --members and --networks")
	case given("depth") && f.networks:
		return errors.New("--depth and --networks select different sequences: give only one of them")
	case f.reverts && (f.networks || !given("seeds")):
		return errors.New("--reverts selects random sequences: give --seeds, and omit --networks")
	case given("depth") && given("seeds"):
		return errors.New("--depth and --seeds select different sequences: give only one of them")
	case given("seeds") && f.seeds == "":
		return errors.New("--seeds is empty: give a range such as 1..1000")
	case f.depth < 0 || f.depth > operatorsDepthMax:
		return fmt.Errorf("--depth must be 0 to %d", operatorsDepthMax)
	case f.members != 0 && f.members != 3 && f.members != 5:
		return errors.New("--members must be 3 or 5")
	case f.workers < 1:
		return errors.New("--workers must be at least 1")
	case f.output != "text" && f.output != "json":
		return errors.New("--output must be text or json")
	}
	return nil
}

func (f *operatorFlags) run(c *cobra.Command, args []string) error {
	if err := f.check(c, len(args) > 0); err != nil {
		return cli.ExitWith(cli.ExitUsage, err)
	}
	sequences, total, err := f.sequences(args)
	if err != nil {
		return cli.ExitWith(cli.ExitUsage, err)
	}
	defer runtime.KeepAlive(steadyHeap(f.workers))
	campaign := operatorCampaign{flags: f, sequences: sequences, total: total, replay: len(args) > 0}
	return f.guarded(c, campaign.run)
}

func (f *operatorFlags) sequences(args []string) (all iter.Seq[operator.Sequence], total uint64, err error) {
	if len(args) > 0 {
		s, err := operator.Parse(args[0])
		return slices.Values([]operator.Sequence{s}), 1, err
	}
	if f.seeds == "" {
		all = operator.Enumerate(max(f.members, 3), f.depth)
		if f.networks {
			all = operator.Networks(max(f.members, 3))
		}
		for range all {
			total++
		}
		return all, total, nil
	}
	random := operator.Random
	if f.networks {
		random = operator.RandomNetwork
	}
	if f.reverts {
		random = operator.RandomReverts
	}
	first, last, err := f.span()
	return func(yield func(operator.Sequence) bool) {
		for seed := first; yield(random(f.members, seed)) && seed < last; {
			seed++
		}
	}, last - first + 1, err
}
