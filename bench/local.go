package bench

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/bench/internal/load"
	"github.com/holdfast-db/holdfast/bench/internal/local"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

const benchLocalHelp = `
The members run as separate processes on 127.0.0.1, with free ports and empty data
directories. Use --dir to put the data on the disk that you want to measure. The members
are stopped and their data is removed at the end. --binary measures another server that
takes etcd's flags, such as etcd.

Exit codes: 0 measured, 1 measurement failed.`

// benchLocal holds the settings of benchmarks that start members.
type benchLocal struct {
	out     benchOutput
	binary  string
	dir     string
	nodes   int
	rounds  int
	keys    load.Keys
	connect int
}

func (b *benchLocal) bind(cmd *cobra.Command, nodes, rounds, keys int) {
	fs := cmd.Flags()
	fs.StringVar(&b.binary, "binary", "", "another server to measure; it must take etcd's flags")
	fs.StringVar(&b.dir, "dir", "", "parent directory for the members' data (default: the system's temporary directory)")
	fs.IntVar(&b.nodes, "nodes", nodes, "number of members, 1 to 9")
	fs.IntVar(&b.rounds, "rounds", rounds, "how often each measurement is repeated")
	fs.IntVar(&b.keys.ValueBytes, "value-size", 256, "bytes that each put writes, without the key")
	b.keys.Count, b.connect = keys, 10
	b.out.addFlags(cmd)
}

func (b *benchLocal) check() error {
	switch {
	case b.nodes < 1 || b.nodes > 9:
		return errors.New("--nodes must be 1 to 9")
	case b.rounds < 1:
		return errors.New("--rounds must be 1 or more")
	case b.keys.Count < 1 || b.keys.Count > load.KeysMax:
		return fmt.Errorf("the number of keys must be 1 to %d", load.KeysMax)
	case b.keys.ValueBytes < 0:
		return errors.New("--value-size must not be negative")
	}
	return b.out.check()
}

// localQuota is the quota of a local cluster, in bytes. It is large, so that a full store never ends a benchmark.
const localQuota int64 = 64 << 30

// measure starts a cluster, lets do measure it, and prints the results.
func (b *benchLocal) measure(cmd *cobra.Command, name, step string, do func(context.Context, *local.Cluster, *cli.StatusLine) ([]harness.Result, error)) error {
	if err := b.check(); err != nil {
		return cli.ExitWith(cli.ExitUsage, err)
	}
	ctx, stop := cli.UntilSignal(cli.CommandContext(cmd))
	defer stop()
	leaveProcessors()
	if b.binary == "" {
		self, err := os.Executable()
		if err != nil {
			return err
		}
		b.binary = self
	}
	binary, err := filepath.Abs(b.binary)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp(b.dir, "holdfast-bench-")
	if err != nil {
		return cli.ExitWith(cli.ExitNo, fmt.Errorf("cannot create a directory for the members' data: %w", err))
	}
	defer os.RemoveAll(dir)
	version, revision := cli.BuildVersion()
	report := &harness.Report{Name: name, Step: step, Machine: harness.Describe(dir, version+" ("+revision+")")}
	report.Words = fmt.Sprintf("%s, %d members, values of %d bytes.\n", binary, b.nodes, b.keys.ValueBytes)
	status := cli.NewStatusLine(cmd.ErrOrStderr())
	status.Show("starting members", false)
	cluster, err := local.Start(ctx, proc.Options{Binary: binary, Members: b.nodes, Dir: dir, Args: []string{fmt.Sprintf("--quota-backend-bytes=%d", localQuota)}}, b.keys, b.connect)
	if err == nil {
		report.Results, err = do(ctx, cluster, status)
		err = errors.Join(err, cluster.Close())
	}
	status.Clear()
	err = interrupted(err)
	if len(report.Results) == 0 {
		return err
	}
	return errors.Join(err, b.out.write(cmd, report))
}

// serverParam names the server in results that are compared.
func (b *benchLocal) serverParam() harness.Param {
	return harness.Param{Name: "server", Value: strings.TrimSuffix(filepath.Base(b.binary), ".exe")}
}

func newBenchFailover() *cobra.Command {
	b := &benchLocal{}
	cmd := &cobra.Command{
		Use:   "failover",
		Short: "Measure failover time after the leader is killed",
		Long:  "Kill the leader with SIGKILL and measure the time until another member completes a write.\n" + benchLocalHelp,
		Example: `  holdfast bench failover
  holdfast bench failover --binary /usr/local/bin/etcd --rounds 10`,
		Args: cobra.NoArgs,
	}
	b.bind(cmd, 3, 5, 1)
	cmd.RunE = cli.Run(func(cmd *cobra.Command, _ []string) error {
		if b.nodes < 3 {
			return cli.ExitWith(cli.ExitUsage, errors.New("--nodes must be 3 or more: a smaller cluster loses its quorum with the leader"))
		}
		return b.measure(cmd, "Failover", "failover", func(ctx context.Context, c *local.Cluster, status *cli.StatusLine) ([]harness.Result, error) {
			result := harness.NewResult(&harness.Case{Params: []harness.Param{b.serverParam()}, Records: 1})
			for round := range b.rounds {
				status.Show(fmt.Sprintf("killing the leader, %d of %d", round+1, b.rounds), false)
				took, err := c.Failover(ctx)
				if err != nil {
					return []harness.Result{result}, err
				}
				h := harness.NewHistogram()
				harness.Record(h, took)
				result.AddRound(h, 1/took.Seconds())
			}
			return []harness.Result{result}, nil
		})
	})
	return cmd
}

func newBenchStall() *cobra.Command {
	b := &benchLocal{}
	rate := 1000
	var works strings.Builder
	for _, w := range local.Works {
		fmt.Fprintf(&works, "  %-16s %s\n", w.Name, w.Does)
	}
	cmd := &cobra.Command{
		Use:   "stall",
		Short: "Measure write latency during compaction, snapshots and other maintenance",
		Long: `Write keys at a constant rate while the member runs each of these operations:
` + works.String() + `
Latency counts from the time at which a write was due, so max is the longest that any
client would have waited.

Every machine delays some writes by itself, so each operation is followed by a control
run of the same length. The row "nothing" combines the control runs. max-without-ms is
the control run's maximum latency, and more-ms is how much the operation added to it. Both
are medians over the rounds; use an odd number, and more rounds on a busy machine.
` + benchLocalHelp,
		Example: `  holdfast bench stall
  holdfast bench stall --keys 1000000 --rate 1500 --binary /usr/local/bin/etcd`,
		Args: cobra.NoArgs,
	}
	b.bind(cmd, 1, 3, 100_000)
	cmd.Flags().IntVar(&b.keys.Count, "keys", 100_000, "how many different keys the benchmark uses")
	cmd.Flags().IntVar(&rate, "rate", rate, "writes per second")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, _ []string) error {
		if rate < 1 {
			return cli.ExitWith(cli.ExitUsage, errors.New("--rate must be 1 or more"))
		}
		return b.measure(cmd, "Stall", "put", func(ctx context.Context, c *local.Cluster, status *cli.StatusLine) ([]harness.Result, error) {
			return b.stalls(ctx, c, status, float64(rate))
		})
	})
	return cmd
}

func (b *benchLocal) stalls(ctx context.Context, c *local.Cluster, status *cli.StatusLine, rate float64) ([]harness.Result, error) {
	err := c.Fill(ctx, func(n int) { status.Show(fmt.Sprintf("writing keys: %d of %d", n, b.keys.Count), false) })
	if err != nil {
		return nil, err
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	c.Dropper = []string{self, "bench", "drop"}
	result := func(during string) harness.Result {
		return harness.NewResult(&harness.Case{Params: []harness.Param{b.serverParam(), {Name: "during", Value: during}}, Records: 1})
	}
	results := []harness.Result{result("nothing")}
	for _, w := range local.Works {
		results = append(results, result(w.Name))
	}
	for round := range b.rounds {
		quiet, sent, took, failed := harness.NewHistogram(), 0.0, 0.0, int64(0)
		for i, w := range local.Works {
			status.Show(fmt.Sprintf("round %d of %d: %s", round+1, b.rounds, w.Name), false)
			s, err := c.Stall(ctx, w, rate)
			if err != nil {
				return results, fmt.Errorf("%s: %w", w.Name, err)
			}
			results[i+1].AddRound(s.With.Latency, s.With.PerSecond(), stallMetrics(s.With.Failed, ms(s.Took), ms(time.Duration(s.Without.Latency.Max())), ms(s.More()))...)
			results[i+1].AddRequests(s.With.Sent, s.With.Failed)
			results[0].AddRequests(s.Without.Sent, s.Without.Failed)
			if len(s.With.Errors) > 0 {
				results[i+1].Case.Note = "failed " + errorTexts(s.With.Errors)
			}
			quiet.Merge(s.Without.Latency)
			sent, took, failed = sent+float64(s.Without.Answered()), took+s.Without.Took.Seconds(), failed+s.Without.Failed
		}
		results[0].AddRound(quiet, sent/took, stallMetrics(failed, math.NaN(), math.NaN(), math.NaN())...)
	}
	return results, nil
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

func stallMetrics(failed int64, work, without, more float64) []harness.Metric {
	return []harness.Metric{{Unit: "failed", Value: float64(failed)}, {Unit: "work-ms", Value: work}, {Unit: "max-without-ms", Value: without}, {Unit: "more-ms", Value: more}}
}

// newBenchDrop returns the hidden command that `bench stall` starts to read a response with all keys.
func newBenchDrop() *cobra.Command {
	return &cobra.Command{
		Use: "drop ADDRESS METHOD MESSAGE", Short: "Call a method, discard the response and print its size", Args: cobra.ExactArgs(3), Hidden: true,
		RunE: cli.Run(func(cmd *cobra.Command, args []string) error {
			leaveProcessors()
			return local.Drop(cli.CommandContext(cmd), args, cmd.OutOrStdout())
		}),
	}
}
