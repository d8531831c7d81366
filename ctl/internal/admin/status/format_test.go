package status

import (
	"strings"
	"testing"
)

func TestRaiseIsSuggested(t *testing.T) {
	for name, c := range map[string]struct {
		change    func(rows []Row)
		suggested bool
	}{
		"all members are upgraded":   {func([]Row) {}, true},
		"a member is too old":        {func(rows []Row) { rows[2].FormatMax = 1 }, false},
		"a member doesn't report":    {func(rows []Row) { rows[2].Format, rows[2].FormatMax = 0, 0 }, false},
		"one member knows the raise": {func(rows []Row) { rows[0].Format = 2 }, false},
	} {
		rows := rowsAt(0, 1, 2)
		for i := range rows {
			rows[i].Format, rows[i].FormatMax = 1, 2
		}
		c.change(rows)
		if got := notesText(rows); strings.Contains(got, "the format can be raised") != c.suggested || verdict(rows) != nil {
			t.Errorf("%s: notes %q, verdict %v", name, got, verdict(rows))
		}
	}
}
