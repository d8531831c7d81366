package procedures

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/test/runner"
)

// TestManual checks that the manual's table lists exactly the program's exceptions.
func TestManual(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/procedures.md")
	if err != nil {
		t.Fatal(err)
	}
	var exceptions []string
	var order []*exception
	for _, p := range procedures {
		if (p.exception == nil) != (p.wayOut == nil) {
			t.Errorf("%s: an exception and a way out need each other", p.name)
		}
		if p.exception != nil && !slices.Contains(order, p.exception) {
			order = append(order, p.exception)
		}
	}
	for _, e := range order {
		exceptions = append(exceptions, fmt.Sprintf("| %s | %s | %s |", e.action, e.prevents, e.wayOut))
	}
	_, section, _ := strings.Cut(strings.ReplaceAll(string(page), "\r", ""), "\n## Exceptions\n")
	_, table, _ := strings.Cut(section, "---|\n")
	table, _, _ = strings.Cut(table, "\n\n")
	if got := strings.Split(strings.TrimSpace(table), "\n"); !slices.Equal(got, exceptions) {
		t.Errorf("the table of exceptions in docs/reference/procedures.md must have these rows:\n%s", strings.Join(exceptions, "\n"))
	}
}

func TestFailure(t *testing.T) {
	members := func(states ...string) *outcome {
		o := &outcome{}
		for i, state := range states {
			o.Members = append(o.Members, runner.MemberState{Name: fmt.Sprint("n", i+1), State: state})
		}
		return o
	}
	after := func(o, wayOut *outcome) *outcome { o.WayOut = wayOut; return o }
	stuck := &outcome{FailedStep: "put: timeout", Members: members(runner.Serves, runner.Serves).Members}
	plain, beyond, excepted := procedure{}, procedure{beyondEtcd: true}, procedure{exception: &exception{}}
	both := members(runner.Serves, runner.Serves)
	for _, c := range []struct {
		name         string
		p            procedure
		ours, theirs *outcome
		fails        bool
	}{
		{"both serve", plain, both, both, false},
		{"only etcd serves", plain, members(runner.Serves, runner.Exits), both, true},
		{"the same member fails", plain, members(runner.Serves, runner.Exits), members(runner.Serves, runner.NoWrite), false},
		{"another member fails", plain, members(runner.Serves, runner.Exits), members(runner.NoWrite, runner.Serves), true},
		{"no member is left", plain, members(), both, true},
		{"without etcd", plain, members(runner.Serves, runner.NoRead), nil, true},
		{"without Holdfast", plain, nil, members(runner.Exits), false},
		{"beyond etcd", beyond, members(runner.Serves, runner.Exits), members(runner.Serves, runner.Exits), true},
		{"both lose keys", plain, members(runner.LacksKeys), members(runner.LacksKeys), true},
		{"a step fails on Holdfast", plain, stuck, members(runner.Exits, runner.Exits), true},
		{"a step fails on etcd", plain, both, stuck, true},
		{"a step fails on etcd, beyond etcd", beyond, both, stuck, false},
		{"the way out works", excepted, after(members(runner.Exits, runner.Exits), both), both, false},
		{"the way out fails", excepted, after(members(runner.Exits, runner.Exits), members(runner.Serves, runner.Exits)), both, true},
		{"wrong data before the way out", excepted, after(members(runner.NotUndone), both), both, true},
	} {
		if got := failure(c.p, c.ours, c.theirs); (got != "") != c.fails {
			t.Errorf("%s: failure is %q, want a failure: %t", c.name, got, c.fails)
		}
	}
}

// TestVerdictDetectsLoss runs real members that lack acknowledged keys.
func TestVerdictDetectsLoss(t *testing.T) {
	binary, err := proc.ServerUnderTest(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for want, steps := range map[string]func(*runner.Trial){
		"n1 lacks acknowledged keys": func(t *runner.Trial) {
			t.Boot(1)
			t.Kill(1)
			t.Wipe(1)
			t.Start(1)
		},
		// Only the verdict's own writes reveal that the members form two clusters.
		"lacks acknowledged keys": func(t *runner.Trial) {
			t.Configure(1)
			t.Configure(2)
			t.Start(1, 2)
			t.Await(1, 2)
		},
	} {
		run := runner.NewTrial(t.Context(), runner.Holdfast, runner.Programs{Holdfast: binary}, t.TempDir())
		got := follow(run, procedure{steps: steps})
		if err := run.Close("", ""); err != nil {
			t.Error(err)
		}
		if got.FailedStep != "" || !strings.Contains(got.String(), want) {
			t.Errorf("got %q, want %q\n%s", got, want, strings.Join(got.Details(), "\n"))
		}
	}
}
