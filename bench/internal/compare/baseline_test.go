package compare

import (
	"slices"
	"testing"
)

func TestBaselineReplacesEtcd(t *testing.T) {
	p, _ := Rows("1,5,15,16")
	if err := p.setBaseline("2df0863d"); err != nil {
		t.Fatal(err)
	}
	if len(p.rows) != 2 || p.rows[0].stage != p.rows[1].stage {
		t.Fatalf("got %v, want rows 1 and 5 on the same clusters", p.rows)
	}
	if w := p.rows[0]; !slices.Equal(w.stage.programs, []string{"2df0863d", ours}) || w.figures[0].goal != (goal{}) {
		t.Errorf("row 1 compares %v, with the goal %v", w.stage.programs, w.figures[0].goal)
	}
	if w := rows[0]; w.stage.programs[0] != "etcd" || w.figures[0].goal == (goal{}) {
		t.Error("the shared table of rows has changed")
	}
}

func TestBaselineIsRefused(t *testing.T) {
	published, _ := Published("")
	libraries, _ := Rows("15,16")
	quick, _ := Rows("quick")
	for name, err := range map[string]error{
		"published results": published.setBaseline("2df0863d"),
		"no server":         libraries.setBaseline("2df0863d"),
		"unknown commit":    quick.Against("--no-such-commit"),
	} {
		if err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}
