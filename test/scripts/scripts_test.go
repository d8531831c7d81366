package scripts

import (
	"errors"
	"regexp"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

func releasedCases(t *testing.T) []testCase {
	commands, err := releasedCommands()
	if errors.Is(err, proc.ErrNoCommit) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	return combine(commands)
}

func TestSampleHasEveryContextAndState(t *testing.T) {
	var found []string
	for _, c := range releasedCases(t) {
		if slices.Contains(sampleCases, c.name()) {
			found = append(found, c.name(), c.state, c.context.name)
		}
	}
	want := slices.Concat(sampleCases, states)
	for _, context := range contexts {
		want = append(want, context.name)
	}
	if missing := without(want, found); len(missing) > 0 {
		t.Errorf("the sample doesn't run %q", missing)
	}
}

func TestListedDifferencesAreCurrent(t *testing.T) {
	cases := releasedCases(t)
	for _, d := range differences {
		names := regexp.MustCompile(d.cases)
		if !slices.ContainsFunc(cases, func(c testCase) bool { return names.MatchString(c.name()) }) {
			t.Errorf("the difference for %q concerns no case: remove it", d.cases)
		}
		if d.reason == "" {
			t.Errorf("the difference for %q needs a reason", d.cases)
		}
	}
}

func TestParseManual(t *testing.T) {
	const manual = "## holdfast user\nUsage: holdfast user <subcommand>\n\nExamples:\n  # two users\n" +
		"  holdfast user add \\\n    ann   # asks\n  holdfast user add bob\n  etcdctl user list\n```\n" +
		"### holdfast user add\nUsage: holdfast user add NAME [flags]\n" +
		"### holdfast user get\nUsage: holdfast user get NAME [flags]\n| `-o, --output string` |\n"
	want := []example{{"holdfast user add ann", true}, {"holdfast user add bob", false},
		{"holdfast user get alice", true}, {"holdfast user get -o json alice", false}}
	if got := parseManual(manual); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// TestRedirect only rewrites lines. An empty result stands for a refusal.
func TestRedirect(t *testing.T) {
	for line, want := range map[string]string{
		"holdfast backup --endpoints 10.0.0.2:2379 /mnt/b": "holdfast backup --endpoints $CLIENT2 ./mnt/b",
		"sudo -u holdfast holdfast check /var/lib/h":       "holdfast check ./var/lib/h",
		"holdfast console":                        "holdfast console --listen $FREE1",
		"holdfast get /app/a":                     "holdfast get /app/a",
		"holdfast check /srv/data":                "",
		"holdfast import a --data-dir=/var/lib/h": "",
		"holdfast export ~/a.db":                  "",
		"holdfast get a --endpoints 192.0.2.1":    "",
		"holdfast get a --endpoints host.invalid": "",
		"holdfast gateway start":                  "",
	} {
		if got, err := redirect(line); got != want || (err != nil) != (want == "") {
			t.Errorf("%q became %q, %v; want %q", line, got, err, want)
		}
	}
	if _, err := newCommand(example{line: "holdfast novel"}); err == nil {
		t.Error("a command without a rule was accepted")
	}
}

func TestComparison(t *testing.T) {
	listed := []difference{{now: ` LISTED$`}}
	for _, c := range []struct {
		name, was, now string
		differs        bool
	}{
		{"varying values", "n1  127.0.0.1:12001 c25de9e0e9b868b3 3ms\n", "n2 127.0.0.1:29002 7371b5780174e712 1.5s\n", false},
		{"count", "deleted 2\n", "deleted 3\n", true},
		{"further line", "a\n", "a\n\n", true},
		{"further column", "a 100\n", "a 100 200\n", true},
		{"order", "a\nb\n", "b\na\n", true},
		{"final newline", "a\n", "a", true},
		{"order of fields", `{"a":1,"b":2}` + "\n", `{"b":2,"a":1}` + "\n", false},
		{"type of a field", `{"a":100}` + "\n", `{"a":"100"}` + "\n", true},
		{"empty list", `{"a":[]}` + "\n", `{"a":null}` + "\n", true},
		{"listed column", "a\n", "a LISTED\n", false},
		{"change beside a listed column", "a\n", "b LISTED\n", true},
	} {
		got := unlisted(listed, outputLines(&command{}, c.was), outputLines(&command{}, c.now))
		if (len(got) > 0) != c.differs {
			t.Errorf("%s: the differences are %q", c.name, got)
		}
	}
}
