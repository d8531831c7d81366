package fold

import (
	"fmt"
	"slices"
	"testing"
)

func TestTrace(t *testing.T) {
	var exchange []string
	for i := range 100 {
		exchange = append(exchange, fmt.Sprintf("0.%06d n%d receives from n3 after %d.5ms: Append {Prev:4 Round:%d} [call %[1]d]", i, 1+i%2, i, i/2))
	}
	before := append(slices.Clone(exchange), "0.000100    action: reconnect")
	got := Trace(slices.Concat(before, exchange, []string{"0.000200 n1 stops"}))
	want := slices.Concat(before, exchange[:21], []string{
		"The next 79 lines repeat earlier lines:",
		"    40 × n2 receives from n3: Append {Prev:4 Round:10…49}",
		"    39 × n1 receives from n3: Append {Prev:4 Round:11…49}",
		"0.000200 n1 stops",
	})
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := Trace(exchange[:25]); !slices.Equal(got, exchange[:25]) {
		t.Errorf("a short repetition is folded: %q", got)
	}
}

func TestDifferentRepliesStayApart(t *testing.T) {
	var lines []string
	for i := range 9 {
		lines = append(lines, fmt.Sprintf("Reply {Term:%d Match:%d Round:%d}", 1+i/5, i%2*7, i))
	}
	want := []Group{{0, 5, "Reply {Term:1…2 Match:0 Round:0…8}"}, {1, 4, "Reply {Term:1…2 Match:7 Round:1…7}"}}
	if got := Groups(lines); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// FuzzGroups requires every line to be in a group, whatever a student's code logs.
func FuzzGroups(f *testing.F) {
	f.Add("0.1 n1 x 1", "0.2 n1 x 22")
	f.Fuzz(func(t *testing.T, a, b string) {
		if g := Groups([]string{a, b}); len(g)*g[0].Count != 2 {
			t.Errorf("got %+v", g)
		}
	})
}
