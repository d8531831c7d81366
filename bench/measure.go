package bench

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/bench/internal/load"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/web/page"
)

// kvLoad is a load on a cluster: a rate, or a number of clients.
type kvLoad struct {
	cluster int
	rate    float64
	clients int
}

func (l kvLoad) String() string {
	switch {
	case l.clients == 1:
		return "1 client"
	case l.clients > 0:
		return fmt.Sprintf("%d clients", l.clients)
	}
	return strconv.FormatFloat(l.rate, 'f', -1, 64) + "/s"
}

// kvMeasurement measures loads on one cluster, or on several in turn.
type kvMeasurement struct {
	*benchKV
	status   *cli.StatusLine
	clusters []*benchCluster
	results  map[kvLoad]*kvResult
	noCPU    bool // what requests cost the servers isn't known of each round
}

// kvResult holds the measurements of all rounds of a load.
type kvResult struct {
	harness.Result
	held   int64         // rounds that held
	late   time.Duration // by which one of a hundred requests left this program in the worst round, if that says something
	errors map[string]int64
}

// measure prepares the clusters and runs all loads in rounds.
func (m *kvMeasurement) measure(ctx context.Context) error {
	m.results = map[kvLoad]*kvResult{}
	for _, c := range m.clusters {
		err := c.prepare(ctx, m.workload, m.settings, func(n int) {
			m.status.Show(fmt.Sprintf("%swriting keys: %d of %d", c.title(), n, m.keys.Count), false)
		})
		if err != nil {
			return err
		}
	}
	if err := m.first(ctx); err != nil {
		return err
	}
	for round := 2; round <= m.rounds; round++ {
		loads := m.loads()
		if round%2 == 0 {
			slices.Reverse(loads) // no cluster is always the first
		}
		if err := m.round(ctx, round, loads); err != nil {
			return err
		}
	}
	return nil
}

func (m *kvMeasurement) round(ctx context.Context, round int, loads []kvLoad) error {
	for i, l := range loads {
		left := time.Duration((m.rounds-round)*len(loads)+len(loads)-i) * m.slice
		m.status.Show(fmt.Sprintf("round %d of %d, %v left: %s%s, %v", round, m.rounds, left.Round(time.Second), m.clusters[l.cluster].title(), m.workload.Name, l), false)
		if _, err := m.try(ctx, l); err != nil {
			return err
		}
	}
	return nil
}

// first is the first round. Without rates and clients it finds the rates by measuring them.
func (m *kvMeasurement) first(ctx context.Context) error {
	var loads []kvLoad
	for i := range m.clusters {
		for _, rate := range m.rates {
			loads = append(loads, kvLoad{i, float64(rate), 0})
		}
		for _, clients := range m.clients {
			loads = append(loads, kvLoad{i, 0, clients})
		}
		if len(m.rates)+len(m.clients) == 0 {
			if err := m.climb(ctx, i); err != nil {
				return err
			}
		}
	}
	slices.SortFunc(loads, compareLoads)
	return m.round(ctx, 1, loads)
}

// loads returns the measured loads in order: one load on all clusters, then the next.
func (m *kvMeasurement) loads() []kvLoad {
	return slices.SortedFunc(maps.Keys(m.results), compareLoads)
}

func compareLoads(a, b kvLoad) int {
	return cmp.Or(cmp.Compare(a.rate, b.rate), cmp.Compare(a.clients, b.clients), cmp.Compare(a.cluster, b.cluster))
}

// climbStart is a rate that nearly any disk can follow.
const climbStart = 500

func (m *kvMeasurement) climb(ctx context.Context, cluster int) error {
	climb := load.Climb{Start: climbStart, Limit: m.maxLatency}
	var held, broke []float64
	for {
		rate := climb.Next(held, broke)
		if rate == 0 {
			return nil
		}
		l := kvLoad{cluster, rate, 0}
		m.status.Show(fmt.Sprintf("searching for the highest rate within --max-latency: %s, %v", m.workload.Name, l), false)
		o, err := m.try(ctx, l)
		if err != nil {
			return err
		}
		if climb.Holds(o) {
			held = append(held, rate)
		} else {
			broke = append(broke, rate)
		}
	}
}

// patience is how long answers are awaited after a load.
func (m *kvMeasurement) patience() time.Duration {
	if m.workload.Slow {
		return 5 * time.Minute
	}
	return 5 * time.Second
}

// try measures a load once.
func (m *kvMeasurement) try(ctx context.Context, l kvLoad) (*load.Outcome, error) {
	c := m.clusters[l.cluster]
	r := load.Run{Sender: c.sender, Rate: l.rate, Clients: l.clients, For: m.slice, Patience: m.patience(), Mixed: m.workload.Name == "mixed"}
	if len(m.rates) == 0 {
		r.Backlog = max(100, int(l.rate)) // a second's requests: that the latency is broken is clear by then
	}
	before, unknown := c.cpu(ctx)
	o, err := r.Do(ctx)
	if err != nil {
		return nil, err
	}
	after, stillUnknown := c.cpu(ctx)
	m.noCPU = m.noCPU || unknown != nil || stillUnknown != nil || after < before // a member that has restarted begins at 0
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if o.Answered() == 0 {
		return nil, fmt.Errorf("no request succeeded: %s", errorTexts(o.Errors))
	}
	climb := load.Climb{Limit: m.maxLatency}
	held := climb.Holds(o)
	m.add(l, o, held, float64(after-before)/float64(time.Microsecond)/float64(max(o.Answered(), 1)))
	if !held {
		c.Settle(ctx)
	}
	return o, nil
}

// cpuUnit names the last metric of a round.
const cpuUnit = "server-µs/op"

func (m *kvMeasurement) add(l kvLoad, o *load.Outcome, held bool, cost float64) {
	result := m.results[l]
	if result == nil {
		params := []harness.Param{{Name: "operation", Value: m.workload.Name}}
		if len(m.clusters) > 1 {
			params = append(params, harness.Param{Name: "server", Value: m.clusters[l.cluster].name})
		}
		if l.clients > 0 {
			params = append(params, harness.Param{Name: "clients", Value: strconv.Itoa(l.clients)})
		} else {
			params = append(params, harness.Param{Name: "rate", Value: strconv.FormatFloat(l.rate, 'f', -1, 64)})
		}
		result = &kvResult{Result: harness.NewResult(&harness.Case{Params: params, Records: m.workload.Events(m.settings)}), errors: map[string]int64{}}
		m.results[l] = result
	}
	metrics := slices.Concat([]harness.Metric{{Unit: "failed", Value: float64(o.Failed)}}, latencyMetrics("read", o.Reads), latencyMetrics("write", o.Writes))
	result.AddRound(o.Latency, o.PerSecond(), append(metrics, harness.Metric{Unit: cpuUnit, Value: cost})...)
	if held {
		result.held++
	}
	result.AddRequests(o.Sent, o.Failed)
	if late := time.Duration(o.Late.ValueAtPercentile(99)); 10*late > time.Duration(o.Latency.ValueAtPercentile(99)) {
		result.late = max(result.late, late)
	}
	for text, n := range o.Errors {
		result.errors[text] += n
	}
	result.Case.Note = result.note(m.maxLatency)
}

// latencyMetrics returns the percentiles of one kind of request in a mixed load. latency is nil for other loads.
func latencyMetrics(kind string, latency *hdrhistogram.Histogram) (metrics []harness.Metric) {
	if latency == nil {
		return nil
	}
	for _, percentile := range []float64{50, 99} {
		value := math.NaN()
		if latency.TotalCount() > 0 {
			value = float64(latency.ValueAtPercentile(percentile)) / float64(time.Microsecond)
		}
		metrics = append(metrics, harness.Metric{Unit: fmt.Sprintf("%s-p%v-µs", kind, percentile), Value: value})
	}
	return metrics
}

// note returns the caveats that apply to the result's figures.
func (r *kvResult) note(limit time.Duration) string {
	var notes []string
	if rounds := int64(len(r.Rounds)); r.held < rounds && r.Case.Params[len(r.Case.Params)-1].Name == "rate" {
		notes = append(notes, fmt.Sprintf("the rate was not sustained in %d of %d rounds (p99 limit %v)", rounds-r.held, rounds, limit))
	}
	if r.late > 0 {
		notes = append(notes, fmt.Sprintf("up to %s of p99 is the load generator's own wait for a CPU", harness.Short(r.late)))
	}
	if len(r.errors) > 0 {
		notes = append(notes, fmt.Sprintf("failures among %d requests: %s", r.Sent, errorTexts(r.errors)))
	}
	return strings.Join(notes, "; ")
}

// errorTexts lists errors with their numbers, the most frequent first.
func errorTexts(errors map[string]int64) string {
	texts := slices.SortedFunc(maps.Keys(errors), func(a, b string) int {
		return cmp.Or(cmp.Compare(errors[b], errors[a]), strings.Compare(a, b))
	})
	var list []string
	for _, text := range texts {
		list = append(list, fmt.Sprintf("%d with %q", errors[text], cli.Visible(text)))
	}
	return strings.Join(list, ", ")
}

func (m *kvMeasurement) list() (results []harness.Result) {
	for _, l := range m.loads() {
		result := m.results[l].Result
		for i := range result.Rounds {
			if m.noCPU {
				result.Rounds[i].Metrics = slices.DeleteFunc(result.Rounds[i].Metrics, func(m harness.Metric) bool { return m.Unit == cpuUnit })
			}
		}
		results = append(results, result)
	}
	return results
}

// judge adds the verdict's text and plots to the report.
func (m *kvMeasurement) judge(r *harness.Report) {
	var words strings.Builder
	for i, c := range m.clusters {
		if len(m.rates)+len(m.clients) == 0 {
			words.WriteString(m.verdict(i))
		}
		fmt.Fprintf(&words, "%s%s through %d connections; %d keys, values of %d bytes.\n", c.title(), c.servers, m.connections, m.keys.Count, m.keys.ValueBytes)
	}
	r.Words = words.String()
	if len(r.Results) > 1 && len(m.clusters) == 1 {
		r.Plots = []page.Part{m.curve(), m.percentiles()}
	}
}

// verdict names the highest rate that most rounds could follow.
func (m *kvMeasurement) verdict(cluster int) string {
	best, broke := kvLoad{}, 0.0
	for _, l := range m.loads() {
		switch r := m.results[l]; {
		case l.cluster != cluster:
		case 2*r.held > int64(len(r.Rounds)):
			best = l
		case broke == 0 || broke < best.rate:
			broke = l.rate
		}
	}
	if best.rate == 0 {
		return fmt.Sprintf("Even %v requests per second are not sustained within --max-latency.\n", broke)
	}
	text := fmt.Sprintf("The cluster sustains %v requests per second with a p99 latency of %s.", best.rate,
		page.WithFailed(harness.Short(m.results[best].Percentile(99)), m.results[best].FailedShare()))
	if broke > best.rate {
		text += fmt.Sprintf(" It does not sustain %v.", broke)
	}
	return text + "\n"
}

// curve shows latency by load.
func (m *kvMeasurement) curve() *page.Lines {
	across := page.Counts("requests sent per second, logarithmic")
	if len(m.clients) > 0 {
		across.Name = "clients, logarithmic"
	}
	across.Log = true
	plot := &page.Lines{Title: "Latency of " + m.workload.Name + " by load", X: across, Y: page.Durations("logarithmic")}
	for _, of := range []struct {
		percent float64
		name    string
	}{{50, "p50"}, {99, "p99"}, {100, "max"}} {
		line := page.Series{Name: of.name}
		for _, l := range m.loads() {
			point := page.Point{X: max(l.rate, float64(l.clients)), Y: float64(m.results[l].Percentile(of.percent))}
			if of.percent == 99 { // one note per load
				point.Note = page.Failed(m.results[l].FailedShare())
			}
			line.Points = append(line.Points, point)
		}
		plot.Series = append(plot.Series, line)
	}
	return plot
}

// percentiles shows for each load how long the slowest requests took: of a hundred, of a thousand and so on.
func (m *kvMeasurement) percentiles() *page.Lines {
	plot := &page.Lines{Title: "Tail latency", Y: page.Durations("logarithmic"), X: page.Axis{
		Name: "percentile", Log: true, Write: func(n float64) string { return fmt.Sprintf("%.4g%%", 100-100/n) },
	}}
	loads := m.loads()
	for _, l := range loads[max(0, len(loads)-linesMax):] {
		result := m.results[l]
		line := page.Series{Name: page.WithFailed(l.String(), result.FailedShare())}
		for n := 1.0; n <= float64(max(result.Latency.TotalCount(), 1)); n *= 10 {
			for _, step := range []float64{1, 2, 5} {
				line.Points = append(line.Points, page.Point{X: n * step, Y: float64(result.Percentile(100 - 100/(n*step)))})
			}
		}
		plot.Series = append(plot.Series, line)
	}
	return plot
}

// linesMax is the number of curves that colors can distinguish.
const linesMax = 6
