package compare

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/bench/internal/versus"
	"github.com/holdfast-db/holdfast/internal/base/marked"
	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
	"github.com/holdfast-db/holdfast/internal/web/page"
)

// ResultsFile holds the published results. All paths here are relative to the checkout.
const ResultsFile = "bench/results.json"

const (
	pageFile   = "docs/lab/benchmarks.md"
	chartFile  = "docs/plots/throughput.svg"
	readmeFile = "README.md"
)

// Publish renders the table, the chart and the README's headline figures from ResultsFile. It measures nothing.
func Publish() error {
	root, err := checkout.Root()
	if err != nil {
		return err
	}
	rendered, err := render(root)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(rendered)) {
		if err := os.WriteFile(filepath.Join(root, name), []byte(rendered[name]), 0o644); err != nil {
			return err
		}
		say("wrote %s", name)
	}
	return nil
}

// render returns the new content of each generated file.
func render(root string) (map[string]string, error) {
	r, err := readResults(filepath.Join(root, ResultsFile))
	if err != nil {
		return nil, err
	}
	var chart bytes.Buffer
	if err := page.WriteSVG(&chart, r.chart()); err != nil {
		return nil, err
	}
	rendered := map[string]string{chartFile: chart.String()}
	for name, part := range map[string]string{pageFile: r.section(), readmeFile: r.headline()} {
		document, err := marked.Read(filepath.Join(root, name), "results", 1)
		if err != nil {
			return nil, err
		}
		document.Set(0, part)
		rendered[name] = document.String()
	}
	return rendered, nil
}

// entry is a published row with its result.
type entry struct {
	row
	record *record
}

// entries returns the published rows that have a result, by topic.
func (r *results) entries() (list []entry) {
	for _, t := range topics {
		for _, w := range rows {
			if record := r.find(w.number, w.name); w.topic == t && record != nil {
				list = append(list, entry{w, record})
			}
		}
	}
	return list
}

// advantage is the pair's ratio, oriented so that a value above 1 favours Holdfast.
func (p pair) advantage() versus.Ratio {
	if p.metric.higherIsBetter() {
		return versus.Of(p.own, p.other)
	}
	return versus.Of(p.other, p.own)
}

// publishable excludes the difference to a control run, which serves a goal and may be negative.
func (p pair) publishable() bool { return p.metric != addedLatency && p.comparable() }

// origins lists the distinct origins of the entries, the most frequent first.
func origins(entries []entry) (list []origin) {
	count := map[origin]int{}
	for _, e := range entries {
		if count[e.record.origin]++; count[e.record.origin] == 1 {
			list = append(list, e.record.origin)
		}
	}
	slices.SortStableFunc(list, func(a, b origin) int { return count[b] - count[a] })
	return list
}

// section is the generated part of the benchmarks page.
func (r *results) section() string {
	entries := r.entries()
	if len(entries) == 0 {
		return "No results have been recorded yet.\n"
	}
	from := origins(entries)
	var b strings.Builder
	fmt.Fprintf(&b, "Commit %s against etcd %s, on %s.\n", from[0].Commit, from[0].Etcd, from[0].Machine)
	for i, o := range from[1:] {
		machine := o.Machine
		if machine == from[0].Machine {
			machine = "the same machine"
		}
		fmt.Fprintf(&b, "Rows marked <sup>%d</sup>: commit %s against etcd %s, on %s.\n", i+1, o.Commit, o.Etcd, machine)
	}
	b.WriteString(r.diskSpeed(from[0].Machine))
	fmt.Fprintf(&b, "\n![Throughput of Holdfast relative to etcd, by workload](%s)\n\n", "../"+strings.TrimPrefix(chartFile, "docs/"))
	fmt.Fprintf(&b, "%s\n### Where Holdfast is slower or larger\n\n%s", table(entries, from).Markdown(), losses(entries))
	return b.String()
}

// diskSpeed states how long a sync takes on a machine, or returns "" if that was not measured there.
func (r *results) diskSpeed(machine string) string {
	for _, e := range r.entries() {
		if e.name == loneAppendRow && e.record.Machine == machine {
			return fmt.Sprintf("On this disk, appending and syncing one WAL record takes %s.\n", e.record.pair(e.row, p50).ownText())
		}
	}
	return ""
}

func table(entries []entry, from []origin) *page.Table {
	t := &page.Table{Left: 2, Head: []string{"workload", "metric", "etcd", "Holdfast", "advantage"}}
	for i, e := range entries {
		if i == 0 || e.topic != entries[i-1].topic {
			t.Rows = append(t.Rows, []string{"**" + string(e.topic) + "**", "", "", "", ""})
		}
		name := e.name
		if n := slices.Index(from, e.record.origin); n > 0 {
			name += fmt.Sprintf(" <sup>%d</sup>", n)
		}
		for _, f := range e.figures {
			if p := e.record.pair(e.row, f.metric); p.publishable() {
				advantage := p.advantage().String()
				if e.name == defragmentationRow {
					advantage = "(a no-op in Holdfast)"
				}
				t.Rows = append(t.Rows, []string{name, string(f.metric), p.otherText(), p.ownText(), advantage})
				name = ""
			}
		}
	}
	return t
}

// losses lists every recorded metric whose median is worse for Holdfast, also those that the table omits.
func losses(entries []entry) string {
	var b strings.Builder
	for _, e := range entries {
		var worse []string
		for _, m := range slices.Sorted(maps.Keys(e.record.Values)) {
			if p := e.record.pair(e.row, m); p.publishable() && p.advantage().Median < 1 {
				worse = append(worse, fmt.Sprintf("%s %s against %s", m, p.ownText(), p.otherText()))
			}
		}
		if len(worse) > 0 {
			fmt.Fprintf(&b, "- %s: %s.\n", e.name, strings.Join(worse, "; "))
		}
	}
	if b.Len() == 0 {
		return "Holdfast's median is at least as good in every recorded metric.\n"
	}
	return "Holdfast's median is worse in these recorded metrics:\n\n" + b.String()
}

// chart shows every throughput figure of the table.
func (r *results) chart() *page.Bars {
	chart := &page.Bars{
		Title: "Throughput relative to etcd", Series: []string{""}, Reference: 1,
		Note: "Median requests per second, Holdfast ÷ etcd. The dashed line is etcd; thin lines span the rounds. " +
			"Workloads that name neither Go clients nor etcd's benchmark use a load generator, and show the server's limit.",
		Axis: page.Axis{Name: "higher is better", Write: func(v float64) string { return fmt.Sprintf("%g×", math.Round(100*v)/100) }},
	}
	for _, e := range r.entries() {
		p := e.record.pair(e.row, throughput)
		if p.comparable() && slices.ContainsFunc(e.figures, func(f figure) bool { return f.metric == throughput }) {
			ratio := p.advantage()
			chart.Rows = append(chart.Rows, page.Row{Label: e.name, Values: []float64{ratio.Median}, Low: ratio.Low, High: ratio.High})
		}
	}
	return chart
}

// headlines are the figures in the README: a few of the table's, including one in which etcd has been ahead.
var headlines = []struct {
	name   string
	metric metric
	label  string
}{
	{ordinaryPutRow, throughput, "puts per second: etcd's Go client, 1000 callers, all members"},
	{ordinaryPutRow, cpuPerRequest, "server CPU per put"},
	{ordinaryGetRow, throughput, "linearizable gets per second, same client"},
	{ordinaryGetRow, cpuPerRequest, "server CPU per get"},
	{slowPutRow, throughput, "puts per second, same client, 2 ms added to each sync"},
	{putRow, throughput, "the server's limit: puts per second from a load generator at the leader"},
	{loneRenewalRow, throughput, "lease keep-alives per second, one at a time"},
	{failoverRow, elapsed, "failover after SIGKILL of the leader"},
	{lostMachineRow, elapsed, "failover after the loss of the leader's machine"},
	{restartRow, elapsed, "restart of one member with a million keys"},
}

// headline is the generated part of the README.
func (r *results) headline() string {
	entries := r.entries()
	if len(entries) == 0 {
		return "No results have been recorded yet.\n"
	}
	t := &page.Table{Left: 1, Head: []string{"", "etcd " + origins(entries)[0].Etcd, "Holdfast"}}
	var machines []string
	for _, h := range headlines {
		if i := slices.IndexFunc(entries, func(e entry) bool { return e.name == h.name }); i >= 0 {
			p := entries[i].record.pair(entries[i].row, h.metric)
			t.Rows = append(t.Rows, []string{h.label, p.otherText(), p.ownText()})
			if m := entries[i].record.Machine; !slices.Contains(machines, m) {
				machines = append(machines, m)
			}
		}
	}
	text := t.Markdown()
	for _, m := range machines {
		text += fmt.Sprintf("\nMeasured on %s.\n%s", m, r.diskSpeed(m))
	}
	return text
}
