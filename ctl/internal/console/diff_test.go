package console

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// textOf returns a diff as one line, with the marks in «».
func textOf(lines []line) string {
	var texts []string
	for _, l := range lines {
		text := l.Op
		for i, part := range l.Parts {
			if i%2 == 1 {
				part = "«" + part + "»"
			}
			text += part
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, "|")
}

func TestLimitsKeepBothSides(t *testing.T) {
	long := strings.Repeat(`"a":1,`, 5000)
	for name, c := range map[string][3]string{
		"a long line":   {long + "5432," + long, long + "6543," + long, "«6543»"},
		"a long change": {long, long + strings.Repeat("é", 5000), "éé»|\\the rest of this line is not shown"},
		"many lines":    {strings.Repeat("old\n", 500), strings.Repeat("new\n", 300), "\\300 removed and 0 added lines are not shown|+"},
	} {
		got := textOf(changeOf(changeset.Change{Old: &changeset.Entry{Value: c[0]}, New: &changeset.Entry{Value: c[1]}}).Lines)
		if !strings.Contains(got, c[2]) || len(got) > 2*listedDiff.lineBytes {
			t.Errorf("%s: %d bytes: %.500s", name, len(got), got)
		}
	}
}

// TestPreviewsNameEveryDeletion puts the deletions after more changes than a preview has diffs for.
func TestPreviewsNameEveryDeletion(t *testing.T) {
	endpoint, client := startMember(t, manyOps)
	s := startConsole(t, false, endpoint)
	write := func(prefix string, n int, value string) int64 {
		var pairs []string
		for i := range n {
			pairs = append(pairs, fmt.Sprintf("%s%03d", prefix, i), value)
		}
		return put(t, client, pairs...)
	}
	write("r/a", 110, "old")
	before := write("r/b", 1, "old")
	write("r/a", 110, "new")
	write("r/z", 20, "new")
	ok(t)(client.Delete(t.Context(), "r/b000"))
	for operation, want := range map[string]string{
		"plan-rollback": "delete 20 20+0, change 110 100+10, add 1 1+0, ",
		"diff":          "delete 1 1+0, change 110 100+10, add 20 20+0, ",
	} {
		q, got := fields{"key": "r/", "prefix": true, "revision": before}, ""
		if operation == "diff" {
			q["since"], q["revision"] = before, 0
		}
		for _, g := range ask[comparison](t, s, operation, q).Groups {
			got += fmt.Sprintf("%s %d %d+%d, ", g.Kind, g.Count, len(g.Changes), len(g.Names))
		}
		if got != want {
			t.Errorf("%s: got %s want %s", operation, got, want)
		}
	}
	if plan := ask[outcome](t, s, "plan-delete", fields{"key": "r/"}); plan.Count != 130 || len(plan.Sample) != 130 {
		t.Errorf("the deletion of %d keys names %d", plan.Count, len(plan.Sample))
	}
}
