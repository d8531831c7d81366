package simcmd

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/disk/durable"
	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
	"github.com/holdfast-db/holdfast/sim/laboratory/simflag"
)

const shrinkHelp = `Reduce a failing seed to the faults that cause the failure.

A run records its faults as actions: which member was killed, paused or isolated, when
and for how long. "shrink" repeats the run with fewer and shorter actions (delta
debugging), and keeps those that the same check needs in order to fail. It may also
change the actions' times and exchange their members. The result is a scenario file for
"holdfast sim replay FILE". The seed's settings, workload and background fault rates are
unchanged. No action follows the failure; a last line "end" only keeps the faults in
effect until the failure.`

// shrinkFlags are the flags of "holdfast sim shrink"; some are those of sim.
type shrinkFlags struct {
	simFlags
	file string
	runs int
}

func newSimShrink(sources *rebuild.Tree) *cobra.Command {
	f := &shrinkFlags{}
	c := &cobra.Command{
		Use: "shrink --seed N", Short: "Minimize the faults of a failing seed", Long: shrinkHelp,
		Args: cobra.NoArgs, RunE: func(c *cobra.Command, _ []string) error { return f.guarded(c, f.shrink) },
	}
	fs := c.Flags()
	fs.Uint64Var(&f.seed, "seed", 0, "seed of the failing run")
	f.addWorld(fs)
	fs.StringVar(&f.file, "file", "", "file to write the scenario to (default seed-N.txt)")
	fs.IntVar(&f.runs, "runs", 500, "stop after this many simulations, and keep the shortest failure so far")
	f.addHung(fs)
	f.addBug(c, sources, bugUsage)
	f.addProtocol(c, sources)
	_ = c.MarkFlagRequired("seed") // it exists
	return c
}

func (f *shrinkFlags) shrink(c *cobra.Command) error {
	if err := f.check(); err != nil {
		return err
	}
	if f.file == "" {
		f.file = fmt.Sprintf("seed-%d.txt", f.seed)
	}
	if f.hasProtocol() {
		return f.shrinkProtocol(c, c.OutOrStdout(), f.seed, max(f.runs, 1), f.file)
	}
	o := f.options(f.seed)
	r := f.simulate(o)
	if r.Failure == nil {
		return cli.ExitWith(cli.ExitUsage, fmt.Errorf("seed %d passes: there is nothing to shrink", f.seed))
	}
	status := cli.NewStatusLine(c.ErrOrStderr())
	before := sim.CountActions(r.Script)
	status.Say(fmt.Sprintf("seed %d fails with %d actions: %v", f.seed, before, r.Failure), false)
	s := sim.Shrinker{Runs: f.runs}
	s.Progress = func(script []sim.Action) {
		status.Show(fmt.Sprintf("%d actions after %d runs", sim.CountActions(script), s.Tried), false)
	}
	least, played, ok := s.ShrinkRun(&r, func(script []sim.Action) sim.Result {
		o.Script = script
		return f.simulate(o)
	})
	if !ok {
		return cli.ExitWith(cli.ExitNo, fmt.Errorf("seed %d does not fail in the same way when its actions are replayed, so it can't be shrunk (%v)", f.seed, r.Failure))
	}
	status.Clear()
	after := sim.CountActions(least)
	head := fmt.Sprintf("Seed %d%s, minimized from %d to %d actions. It fails with\n%v", f.seed, f.bugFlag(), before, after, played.Failure)
	head = strings.TrimSpace(head) + "\n" + trapsText(&played, len(played.Traps))
	head = "# " + strings.ReplaceAll(strings.TrimSpace(head), "\n", "\n# ") + "\n"
	if err := durable.WriteFile(f.file, []byte(head+sim.Script(o, least)), 0o644); err != nil {
		return cli.ExitWith(cli.ExitNo, err)
	}
	fmt.Fprintf(c.OutOrStdout(), "%d of %d actions remain after %d runs\n", after, before, s.Tried)
	if s.Tried >= s.Runs && after > 1 {
		fmt.Fprintln(c.ErrOrStderr(), "the limit of runs was reached; a higher --runs may remove more actions")
	}
	if after == 0 {
		fmt.Fprintln(c.OutOrStdout(), "the failure needs no action; the seed's workload, background fault rates and closing faults are unchanged")
	}
	fmt.Fprintf(c.OutOrStdout(), "replay: %s sim replay %s%s\n", simflag.Program(), cli.Quoted(f.file), f.bugFlag())
	return nil
}

func newSimReplay(sources *rebuild.Tree) *cobra.Command {
	f := &simFlags{}
	c := &cobra.Command{
		Use: "replay FILE", Short: "Run a scenario file, written by hand or by shrink",
		Long: "Run a scenario file, as \"holdfast sim --scenario FILE\" does. sim/scenarios/README.md describes the\nlanguage.",
		Args: cli.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			f.scenario, f.workers = args[0], 1
			return f.run(c)
		},
	}
	f.addOutput(c.Flags())
	f.addHung(c.Flags())
	f.addBug(c, sources, bugUsage)
	f.addProtocol(c, sources)
	return c
}
