package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/bench/internal/load"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

const benchKVHelp = `Put load on a cluster of Holdfast, etcd or any other server with etcd's API, and measure
throughput and latency.

Operations (default: put):
%s
Without --rate and --clients, the rate rises until p99 latency exceeds --max-latency.
With --rate, requests are sent at that rate. Both are open loops: latency counts from the
time at which a request was due, so it includes server stalls. --clients runs a closed
loop, in which each client waits for its response before it sends again. A closed loop
shows the maximum throughput, but hides stalls. For mixed, further columns give the
latencies of reads and of writes, as medians over the rounds.

All keys are under holdfast-bench/ and a random name, and are deleted at the end, also
after Ctrl-C. Their history remains until the next compaction. With authentication, the
user needs a role with access to that prefix.

Exit codes: 0 measured, 1 requests rejected, 69 no member reachable.`

const benchKVExample = `  # what write throughput does this cluster sustain?
  holdfast bench kv --endpoints 10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379

  # latency of linearizable reads at 2000 requests per second
  holdfast bench kv get --rate 2000 --for 30s

  # a closed loop with 1, 100 and 1000 clients, and large values
  holdfast bench kv put --clients 1,100,1000 --value-size 100000

  # plot latency against the rate
  holdfast bench kv mixed --report .`

// benchKV holds the command's settings.
type benchKV struct {
	conn.Flags
	out         benchOutput
	workload    load.Workload
	settings    load.Settings
	keys        load.Keys
	rates       []int
	clients     []int
	connections int
	rounds      int
	slice       time.Duration
	maxLatency  time.Duration
}

func newBenchKV() *cobra.Command {
	b := &benchKV{}
	var operations strings.Builder
	var names []string
	for _, w := range load.Workloads {
		fmt.Fprintf(&operations, "  %-17s %s\n", w.Name, w.Does)
		names = append(names, w.Name)
	}
	cmd := &cobra.Command{
		Use:       "kv [OPERATION]",
		Short:     "Measure a cluster's throughput and latency",
		Long:      fmt.Sprintf(benchKVHelp, operations.String()),
		Example:   benchKVExample,
		Args:      cobra.MaximumNArgs(1),
		ValidArgs: names,
	}
	b.Flags.Bind(cmd)
	b.bind(cmd)
	b.out.addFlags(cmd)
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		operation := append(args, "put")[0]
		if err := cmp.Or(b.check(operation), checkOperationFlags(cmd, operation)); err != nil {
			return cli.ExitWith(cli.ExitUsage, err)
		}
		return b.run(cmd)
	})
	return cmd
}

// bind adds the flags that define the requests.
func (b *benchKV) bind(cmd *cobra.Command) {
	fs := cmd.Flags()
	fs.IntSliceVar(&b.rates, "rate", nil, "requests per second in an open loop; separate several rates with commas")
	fs.IntSliceVar(&b.clients, "clients", nil, "clients in a closed loop; separate several counts with commas")
	fs.IntVar(&b.connections, "connections", 10, "connections, spread over the endpoints")
	fs.IntVar(&b.rounds, "rounds", 3, "how often each measurement is repeated")
	fs.DurationVar(&b.slice, "for", 2*time.Second, "duration of each load in a round")
	fs.DurationVar(&b.maxLatency, "max-latency", 100*time.Millisecond, "stop raising the rate when p99 latency exceeds this")
	fs.IntVar(&b.keys.Count, "keys", 10_000, "how many different keys the benchmark uses")
	fs.IntVar(&b.keys.ValueBytes, "value-size", 256, "bytes that each put writes, without the key")
	fs.Int64Var(&b.settings.Limit, "limit", 10, "list: keys per response")
	fs.IntVar(&b.settings.Watchers, "watchers", 1000, "watch: watchers of the key")
	fs.IntVar(&b.settings.Events, "events", 100_000, "catch-up: events that the watcher has missed")
	fs.IntVar(&b.settings.Leases, "leases", 1000, "renew: how many leases are kept alive")
	fs.IntVar(&b.settings.Reads, "reads", 80, "mixed: percentage of reads")
}

func (b *benchKV) check(operation string) (err error) {
	if b.workload, err = load.Find(operation); err != nil {
		return err
	}
	if b.workload.Slow && len(b.rates) == 0 && len(b.clients) == 0 {
		b.clients = []int{1}
	}
	positive := func(numbers []int) bool { return !slices.ContainsFunc(numbers, func(n int) bool { return n < 1 }) }
	switch {
	case len(b.rates) > 0 && len(b.clients) > 0:
		return errors.New("--rate and --clients are mutually exclusive: choose an open or a closed loop")
	case !positive(b.rates), !positive(b.clients), !positive([]int{b.connections, b.rounds, b.keys.Count, int(b.settings.Limit), b.settings.Watchers, b.settings.Events, b.settings.Leases}):
		return errors.New("--rate, --clients and all other numbers except --reads and --value-size must be 1 or more")
	case b.keys.Count > load.KeysMax:
		return fmt.Errorf("--keys must be at most %d", load.KeysMax)
	case b.keys.ValueBytes < 0, b.settings.Reads < 0, b.settings.Reads > 100:
		return errors.New("--value-size must not be negative, and --reads must be between 0 and 100")
	case b.slice <= 0, b.maxLatency <= 0:
		return errors.New("--for and --max-latency must be above 0")
	}
	return b.out.check()
}

// checkOperationFlags refuses a flag that belongs to none of the chosen operations.
func checkOperationFlags(cmd *cobra.Command, chosen ...string) error {
	for _, own := range []struct{ flag, operation string }{
		{"limit", "list"}, {"watchers", "watch"}, {"events", "catch-up"}, {"leases", "renew"}, {"reads", "mixed"},
	} {
		if cmd.Flags().Changed(own.flag) && !slices.Contains(chosen, own.operation) {
			return fmt.Errorf("--%s has no effect without the operation %s; choose that operation, or remove the flag", own.flag, own.operation)
		}
	}
	return nil
}

func (b *benchKV) run(cmd *cobra.Command) error {
	ctx, stop := cli.UntilSignal(cli.CommandContext(cmd))
	defer stop()
	leaveProcessors()
	status := cli.NewStatusLine(cmd.ErrOrStderr())
	defer status.Clear()
	cluster, err := openBench(ctx, &b.Flags, b.connections, b.keys)
	if err != nil {
		return err
	}
	m := &kvMeasurement{benchKV: b, status: status, clusters: []*benchCluster{cluster}}
	status.Say(fmt.Sprintf("measuring %s\nkeys are under %s and are deleted at the end", cluster.servers, cluster.Keys.Prefix), false)
	err = interrupted(m.measure(ctx))
	status.Show("deleting the benchmark's keys", false)
	err = errors.Join(err, cluster.close(ctx))
	if len(m.results) == 0 {
		return err
	}
	version, revision := cli.BuildVersion()
	report := &harness.Report{Name: "KV", Step: "request", Machine: harness.DescribeClient(version + " (" + revision + ")"), Results: m.list()}
	m.judge(report)
	status.Clear()
	return errors.Join(err, b.out.write(cmd, report))
}

// interrupted turns the cancellation by Ctrl-C into an error that calls the results partial.
func interrupted(err error) error {
	if errors.Is(err, context.Canceled) {
		return cli.ExitWith(cli.ExitNo, errors.New("interrupted; the results are partial"))
	}
	return err
}

// leaveProcessors keeps this program from taking the processors that a server on the same machine needs.
func leaveProcessors() { runtime.GOMAXPROCS(max(1, runtime.NumCPU()/4)) }
