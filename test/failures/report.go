package failures

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/test/runner"
)

// tabulate returns the judged cells of the trials that finished, and the errors of those that failed.
func tabulate(jobs []*runner.Job) (cells []cell, err error) {
	first := map[string]int{} // the index of each trial's first cell
	for _, job := range jobs {
		o, finished := job.Outcome.(*outcome)
		if !finished {
			continue
		}
		if o.err != nil {
			err = errors.Join(err, fmt.Errorf("%s, %s: %w", job.Name, job.Server, o.err))
			continue
		}
		if _, ok := first[job.Name]; !ok {
			first[job.Name] = len(cells)
			condition, variant, _ := strings.Cut(job.Name, ".")
			for _, call := range calls {
				cells = append(cells, cell{Condition: condition, Variant: variant, Call: call.name, Results: map[string]result{}})
			}
		}
		for i, r := range o.results {
			c := &cells[first[job.Name]+i]
			c.Results[job.Server] = r
			c.Verdict = c.judge()
		}
	}
	return cells, err
}

// writeTable prints one row for the variants in which a call has the same results under a condition.
func writeTable(w io.Writer, cells []cell) {
	const variantColumn = 2
	var rows [][]string
	for _, condition := range conditions {
		for _, call := range calls {
			first := len(rows)
			for _, c := range cells {
				if c.Condition != condition.name || c.Call != call.name {
					continue
				}
				row := c.row()
				i := slices.IndexFunc(rows[first:], func(r []string) bool { return slices.Equal(r[variantColumn+1:], row[variantColumn+1:]) })
				if i < 0 {
					rows = append(rows, row)
				} else {
					rows[first+i][variantColumn] += " " + c.Variant
				}
			}
		}
	}
	runner.WriteTable(w, append([]string{"condition", "call", "variants", "verdict"}, servers...), rows)
}

// row leaves out the results that repeat Holdfast's.
func (c cell) row() []string {
	row := []string{c.Condition, c.Call, c.Variant, c.Verdict}
	for _, server := range servers {
		r, ran := c.Results[server]
		if ours, ok := c.Results[runner.Holdfast]; !ran || ok && server != runner.Holdfast && r.String() == ours.String() {
			row = append(row, "")
		} else {
			row = append(row, r.String())
		}
	}
	return row
}
