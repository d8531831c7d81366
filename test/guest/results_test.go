//go:build linux

package guest

import (
	"io"
	"testing"

	"github.com/holdfast-db/holdfast/test/guest/agent"
)

func TestOnlyCompleteResultsPass(t *testing.T) {
	for _, c := range []struct {
		name   string
		second agent.Report
		errs   []string
		want   bool
	}{
		{"a result", agent.Report{Part: "b"}, nil, true},
		{"only progress", agent.Report{Part: "b", Progress: "writing"}, nil, false},
		{"a finding", agent.Report{Part: "b", Findings: []string{"lost"}}, nil, false},
		{"a shutdown that hangs", agent.Report{Part: "b"}, []string{"silent"}, false},
	} {
		r := newResults([]agent.Part{{Name: "a"}, {Name: "b"}})
		r.add(agent.Report{Part: "a"})
		r.add(c.second)
		r.errs = c.errs
		if got := r.write(io.Discard); got != c.want {
			t.Errorf("%s: passed is %v", c.name, got)
		}
	}
}
