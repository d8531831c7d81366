package docs

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// command is a command of a page.
type command struct {
	page   string
	line   int // in the page, from 1
	text   string
	stays  bool     // until Ctrl-C
	prints []string // what it must print before the next command is run
	later  []string // what it must print before the end of the page
	soon   bool     // it is repeated until it prints what it must
	fails  bool
	stop   bool // no command, but Ctrl-C in the terminal of the last one that stays
}

func (c command) String() string { return fmt.Sprintf("%s:%d: %s", c.page, c.line, c.text) }

var (
	fence  = regexp.MustCompile("^```(.*)$")
	notRun = regexp.MustCompile(`^<!-- not run: \S.* -->$`)
	stays  = regexp.MustCompile(`\s+# until Ctrl-C.*$`)
	serves = regexp.MustCompile(`^(\w+=\S+ )*(holdfast serve( --\S+=.*)?|etcd)$`)
)

// stopMark stands between blocks, where the text tells the reader to stop a process.
const stopMark = "<!-- test: stop -->"

// parse returns the commands of a page.
func parse(page, text string) (commands []command, err error) {
	inside, runs, before, begun := false, false, "", ""
	for i, line := range strings.Split(text, "\n") {
		if part, goesOn := strings.CutSuffix(line, `\`); inside && goesOn {
			begun += part
			continue
		}
		line, begun = begun+line, ""
		m := fence.FindStringSubmatch(line)
		switch {
		case m != nil && !inside:
			inside, runs = true, m[1] == "sh" && !notRun.MatchString(before)
		case m != nil:
			inside = false
		case !inside && line == stopMark:
			commands = append(commands, command{page: page, line: i + 1, text: line, stop: true})
		case inside && runs:
			if commands, err = add(commands, command{page: page, line: i + 1}, line); err != nil {
				return nil, err
			}
		}
		if strings.TrimSpace(line) != "" {
			before = line
		}
	}
	return commands, nil
}

// add reads one line of a block.
func add(commands []command, c command, line string) ([]command, error) {
	expected, prints := strings.CutPrefix(line, "# prints: ")
	later, printsLater := strings.CutPrefix(line, "# prints later: ")
	if f, ok := strings.CutPrefix(line, "# fails: "); ok {
		expected, c.fails = f, true
	}
	if s, ok := strings.CutPrefix(line, "# prints soon: "); ok {
		expected, c.soon = s, true
	}
	switch answer := prints || printsLater || c.soon || c.fails; {
	case answer && len(commands) == 0:
		return nil, fmt.Errorf("%s:%d: no command stands above %q", c.page, c.line, line)
	case printsLater:
		last := &commands[len(commands)-1]
		last.later = append(last.later, later)
	case answer:
		last := &commands[len(commands)-1]
		last.prints, last.soon, last.fails = append(last.prints, expected), last.soon || c.soon, last.fails || c.fails
	case line == "# Ctrl-C":
		c.text, c.stop = line, true
		commands = append(commands, c)
	case line != "" && !strings.HasPrefix(line, "#"):
		c.text, c.stays = stays.ReplaceAllString(line, ""), stays.MatchString(line) || serves.MatchString(line)
		commands = append(commands, c)
	}
	return commands, nil
}

// tools are the first words of commands that need more than Go and curl, with their languages.
var tools = map[string]string{
	"mvn": "java", "npm": "node", "node": "node", "python3": "python",
	"examples/python/.venv/bin/pip": "python", "examples/python/.venv/bin/python": "python",
	"examples/curl/basics.sh": "curl", "examples/curl/discovery.sh": "curl", "examples/curl/lock.sh": "curl",
}

// wanted reports whether -languages has a command's language.
func (c command) wanted() bool {
	language, special := tools[strings.Fields(c.text)[0]]
	return !special || slices.Contains(strings.Split(*languages, ","), language)
}

func TestMarksAreParsed(t *testing.T) {
	got, err := parse("P", strings.ReplaceAll(`Text
'''sh
make run          # until Ctrl-C
# prints later: x
# prints later: y
# a remark
echo '# no' done  # a remark
# prints: # no done
false
# fails: nothing
# Ctrl-C
echo a \
  b
'''
'''text
echo no command
'''
<!-- not run: takes long -->

'''sh
sleep 1000
'''
'''sh
true
holdfast serve --help
holdfast serve --name=a
'''
<!-- test: stop -->
'''sh
date
# prints soon: 0
'''
`, "'''", "```"))
	want := []command{
		{page: "P", line: 3, text: "make run", stays: true, later: []string{"x", "y"}},
		{page: "P", line: 7, text: "echo '# no' done  # a remark", prints: []string{"# no done"}},
		{page: "P", line: 9, text: "false", prints: []string{"nothing"}, fails: true},
		{page: "P", line: 11, text: "# Ctrl-C", stop: true},
		{page: "P", line: 13, text: "echo a   b"},
		{page: "P", line: 24, text: "true"},
		{page: "P", line: 25, text: "holdfast serve --help"},
		{page: "P", line: 26, text: "holdfast serve --name=a", stays: true},
		{page: "P", line: 28, text: stopMark, stop: true},
		{page: "P", line: 30, text: "date", prints: []string{"0"}, soon: true},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%#v (%v)", got, err)
	}
	if _, err := parse("P", "```sh\n# prints: what?\n```"); err == nil {
		t.Error("a block that begins with an answer was taken")
	}
}

// pages returns the documents whose commands are run.
func pages(t *testing.T) (pages []string) {
	t.Helper()
	for _, pattern := range []string{
		"README.md", "docs/members.md", "docs/monitoring.md", "docs/tls.md", "docs/troubleshooting.md", "docs/backup.md", "docs/archive.md", "docs/keys.md",
		"docs/from-etcd.md", "docs/data-model.md", "docs/clients.md", "docs/uses/*.md", "docs/reference/comparison.md", "docs/lab/protocol-commands.md", "docs/lab/search.md",
	} {
		found, err := filepath.Glob(filepath.Join(root, pattern))
		if err != nil || len(found) == 0 {
			t.Fatalf("%s: %v, %v", pattern, found, err)
		}
		for _, path := range found {
			page, err := filepath.Rel(root, path)
			if err != nil {
				t.Fatal(err)
			}
			pages = append(pages, page)
		}
	}
	return pages
}

// readFile returns a file of the checkout.
func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, path))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func read(t *testing.T, page string) []command {
	t.Helper()
	commands, err := parse(page, readFile(t, page))
	if err != nil {
		t.Fatal(err)
	}
	return commands
}
