package simcmd

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/sim"
)

// The functions in this file tell the user which parts of a command have no effect, or can mislead.

// noteIgnoredFlags names the flags that a scenario overrides. They are no error, because released
// builds accept them.
func (f *simFlags) noteIgnoredFlags(c *cobra.Command) {
	if f.scenario == "" {
		return
	}
	for _, name := range []string{"nodes", "chaos", "faults"} {
		if c.Flags().Changed(name) {
			fmt.Fprintf(c.ErrOrStderr(), "--%s has no effect with --scenario; change the scenario file instead\n", name)
		}
	}
	if s, err := f.parseScenario(); err == nil && !f.hasProtocol() {
		noteIgnoredLines(c, s)
		noteExactTiming(c, s)
	}
}

// noteIgnoredLines names the lines of a scenario that have no effect.
func noteIgnoredLines(c *cobra.Command, s *sim.Scenario) {
	if len(s.Faults) > 0 && !s.Swarm {
		fmt.Fprintln(c.ErrOrStderr(), "the faults line has no effect without a swarm line; write each fault as an action, such as crash 1")
	}
}

// noteExactTiming warns of figures that a real machine would not show.
func noteExactTiming(c *cobra.Command, s *sim.Scenario) {
	if s.NeedsJitter() {
		fmt.Fprintln(c.ErrOrStderr(), `timers are exact in this scenario, so throughput can be far above a real server's; add the line "jitter 700us", or "jitter 0s" to keep exact timers`)
	}
}

// noteSkippedClaims reports that a lesson's claims are not checked in some of the seeds first..last.
func noteSkippedClaims(c *cobra.Command, own, first, last uint64) {
	if first != own || last != own {
		fmt.Fprintf(c.ErrOrStderr(), "claims are checked only with the scenario's own seed, %d; other seeds skip them\n", own)
	}
}

// noScenarioArgument is cobra.NoArgs with advice for a scenario file that lacks its flag.
func noScenarioArgument(c *cobra.Command, args []string) error {
	if len(args) == 1 {
		if info, err := os.Stat(args[0]); err == nil && info.Mode().IsRegular() {
			return cli.ExitWith(cli.ExitUsage, fmt.Errorf("%q is a file, not a command; to run a scenario, use --scenario %s", args[0], cli.Quoted(args[0])))
		}
	}
	return cobra.NoArgs(c, args)
}
