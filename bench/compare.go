package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/bench/internal/load"
	"github.com/holdfast-db/holdfast/bench/internal/versus"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/web/page"
)

const benchCompareHelp = `Put the same load on several clusters in turn, and print the ratios between them.

Each cluster is NAME=ENDPOINTS. Every round measures each load on each cluster back to
back, so that noise on the machine affects all clusters alike. Ratios are relative to the
first cluster, followed by their 95% confidence interval, which needs three rounds. Clusters
on one machine should have the same number of members and no other load.

Operations, loads, keys and exit codes are those of "holdfast bench kv". TLS and login
flags apply to all clusters; a scheme in a cluster's endpoints applies to that cluster.`

const benchCompareExample = `  # Holdfast against etcd: writes and linearizable reads with 1, 100 and 1000 clients
  holdfast bench compare etcd=10.0.0.1:2379 holdfast=10.0.0.2:2379

  # the same cluster twice shows how far noise alone moves the ratios
  holdfast bench compare a=10.0.0.1:2379 b=10.0.0.1:2379 --operation put

  # latency at fixed rates, with plots
  holdfast bench compare a=10.0.0.1:2379 b=10.0.0.2:2379 --rate 500,1000,2000 --report .`

// benchCompare holds the command's settings.
type benchCompare struct {
	benchKV
	operations []string
	clusters   []namedEndpoints
}

type namedEndpoints struct{ name, endpoints string }

func newBenchCompare() *cobra.Command {
	b := &benchCompare{}
	cmd := &cobra.Command{
		Use:     "compare NAME=ENDPOINTS NAME=ENDPOINTS…",
		Short:   "Compare the throughput and latency of several clusters",
		Long:    benchCompareHelp,
		Example: benchCompareExample,
		Args:    cobra.MinimumNArgs(2),
	}
	b.Flags.Bind(cmd)
	if err := cmd.Flags().MarkHidden("endpoints"); err != nil { // the arguments say them
		panic(err)
	}
	b.benchKV.bind(cmd)
	cmd.Flags().StringSliceVar(&b.operations, "operation", []string{"put", "get"}, "operations to measure, separated by commas")
	b.out.addFlags(cmd)
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		if err := cmp.Or(b.check(args), checkOperationFlags(cmd, b.operations...)); err != nil {
			return cli.ExitWith(cli.ExitUsage, err)
		}
		return b.run(cmd)
	})
	return cmd
}

func (b *benchCompare) check(args []string) error {
	for _, arg := range args {
		name, endpoints, found := strings.Cut(arg, "=")
		if !found || name == "" || endpoints == "" {
			return fmt.Errorf("%q is not of the form NAME=ENDPOINTS, such as new=10.0.0.1:2379", arg)
		}
		if slices.ContainsFunc(b.clusters, func(c namedEndpoints) bool { return c.name == name }) {
			return fmt.Errorf("two clusters are named %s", name)
		}
		b.clusters = append(b.clusters, namedEndpoints{name, endpoints})
	}
	if len(b.rates)+len(b.clients) == 0 {
		b.clients = []int{1, 100, 1000}
	}
	for _, operation := range b.operations {
		if err := b.benchKV.check(operation); err != nil {
			return err
		}
	}
	if len(b.operations) == 0 {
		return errors.New("--operation must name at least one operation")
	}
	return nil
}

func (b *benchCompare) run(cmd *cobra.Command) (err error) {
	ctx, stop := cli.UntilSignal(cli.CommandContext(cmd))
	defer stop()
	leaveProcessors()
	status := cli.NewStatusLine(cmd.ErrOrStderr())
	defer status.Clear()
	version, revision := cli.BuildVersion()
	report := &harness.Report{Name: "Compare", Step: "request", Machine: harness.DescribeClient(version + " (" + revision + ")")}
	var ratios []comparison
	for _, operation := range b.operations {
		if b.workload, err = load.Find(operation); err != nil {
			return err
		}
		m, problem := b.measure(ctx, status)
		if m != nil {
			report.Results = append(report.Results, m.list()...)
			ratios = append(ratios, m.compare()...)
			report.Words = m.servers()
		}
		if err = problem; err != nil {
			break
		}
	}
	status.Clear()
	if len(report.Results) == 0 {
		return err
	}
	table := ratioTable(ratios, b.clusters[0].name)
	report.Verdict = ratios
	if slices.ContainsFunc(ratios, func(c comparison) bool { return c.Estimate.Outcome == versus.Inconclusive }) {
		report.Words = versus.InconclusiveNote + "\n\n" + report.Words
	}
	report.Plots = []page.Part{page.Words{Text: report.Words}, table, report.SpeedPlot(), report.LatencyPlot()}
	report.Words = table.Title + ":\n\n" + table.Text() + "\n" + report.Words
	return errors.Join(err, b.out.write(cmd, report))
}

// measure puts one operation's loads on all clusters.
func (b *benchCompare) measure(ctx context.Context, status *cli.StatusLine) (m *kvMeasurement, err error) {
	m = &kvMeasurement{benchKV: &b.benchKV, status: status}
	defer func() {
		status.Show("deleting the benchmark's keys", false)
		for _, c := range m.clusters {
			err = errors.Join(err, c.close(ctx))
		}
	}()
	for _, named := range b.clusters {
		flags := b.Flags
		flags.Endpoints = named.endpoints
		c, err := openBench(ctx, &flags, b.connections, b.keys)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", named.name, err)
		}
		c.name = named.name
		m.clusters = append(m.clusters, c)
	}
	return m, interrupted(m.measure(ctx))
}

// servers describes the compared clusters and the load, for the head of the report.
func (m *kvMeasurement) servers() string {
	var text strings.Builder
	for _, c := range m.clusters {
		fmt.Fprintf(&text, "%s%s\n", c.title(), c.servers)
	}
	fmt.Fprintf(&text, "%d connections to each; %d keys, values of %d bytes.\n", m.connections, m.keys.Count, m.keys.ValueBytes)
	return text.String()
}

// comparison is the ratio of one cluster's figure to the first cluster's, under one load.
type comparison struct {
	Load   string       `json:"load"`
	Server string       `json:"server"`
	Figure string       `json:"figure"`
	Ratio  versus.Ratio `json:"ratio"`

	Estimate versus.Estimate `json:"estimate"`
	// The shares of requests that failed, on this server and on the first. Latencies omit these requests.
	Failed         float64 `json:"failed_share"`
	BaselineFailed float64 `json:"baseline_failed_share"`
}

// compared lists the figures of a round that have ratios. It includes the CPU time if all members report it.
var compared = []struct {
	name string
	of   func(harness.Round) float64
}{
	{"requests/s", func(r harness.Round) float64 { return r.PerSecond }},
	{"p50", func(r harness.Round) float64 { return float64(r.P50) }},
	{"p99", func(r harness.Round) float64 { return float64(r.P99) }},
	{"server CPU", func(r harness.Round) float64 { return r.Metrics[len(r.Metrics)-1].Value }},
}

func (m *kvMeasurement) compare() (list []comparison) {
	for _, l := range m.loads() {
		base := m.results[kvLoad{0, l.rate, l.clients}]
		if l.cluster == 0 || base == nil {
			continue
		}
		for _, c := range compared {
			if c.name == "server CPU" && m.noCPU {
				continue
			}
			own, first := figures(m.results[l], c.of), figures(base, c.of)
			list = append(list, comparison{m.workload.Name + ", " + l.String(), m.clusters[l.cluster].name, c.name,
				versus.Of(own, first), versus.Compare(own, first), m.results[l].FailedShare(), base.FailedShare()})
		}
	}
	return list
}

func figures(r *kvResult, of func(harness.Round) float64) (list []float64) {
	for _, round := range r.Rounds {
		list = append(list, of(round))
	}
	return list
}

// ratioTable has a row for each load and server.
func ratioTable(list []comparison, base string) *page.Table {
	t := &page.Table{Title: "Compared with " + base, Left: 2, Head: []string{"load", "server"}}
	for _, c := range list {
		if !slices.Contains(t.Head, c.Figure) {
			t.Head = append(t.Head, c.Figure)
		}
		last := len(t.Rows) - 1
		if last < 0 || t.Rows[last][0] != c.Load || t.Rows[last][1] != c.Server {
			t.Rows = append(t.Rows, []string{c.Load, c.Server})
			last++
		}
		t.Rows[last] = append(t.Rows[last], c.text(base))
	}
	return t
}

// text is the estimate. After failures it names them instead of comparing latencies, because a server
// that rejects its slowest requests would look faster.
func (c *comparison) text(base string) string {
	if latency := c.Figure == "p50" || c.Figure == "p99"; latency && c.Failed+c.BaselineFailed > 0 {
		return fmt.Sprintf("not comparable: %s failed (%s: %s)", page.Share(c.Failed), base, page.Share(c.BaselineFailed))
	}
	return c.Estimate.String()
}
