package scripts

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// releasedCommands returns the commands of the last release. The manual comes from the history, so that a change can't
// adapt an example to a new behavior.
func releasedCommands() (commands []*command, err error) {
	text, err := exec.Command("git", "show", proc.Releases[0]+":docs/reference/commands.md").Output()
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w; run git fetch --unshallow", proc.ErrNoCommit, proc.Releases[0], err)
	}
	for _, e := range append(parseManual(string(text)), furtherExamples()...) {
		if omitted.MatchString(e.line) || slices.ContainsFunc(commands, func(c *command) bool { return c.line == e.line }) {
			continue
		}
		c, err := newCommand(e)
		if err != nil {
			return nil, err
		}
		commands = append(commands, c)
	}
	return commands, nil
}

// example is a command line, as a user would write it.
type example struct {
	line    string
	primary bool // the example stands for its command in every context
}

var (
	commandHeading = regexp.MustCompile(`(?m)^#+ holdfast `)
	usageLine      = regexp.MustCompile(`(?m)^Usage: (holdfast [^\[\n]*)`)
	examplesBlock  = regexp.MustCompile("(?s)\nExamples:\n(.*?)```")
	comment        = regexp.MustCompile(`(^|\s)#.*`)

	// arguments turns a usage line into an example.
	arguments = strings.NewReplacer("NAME", "alice", "ROLE", "reader", "KEY", "/app/", "TTL", "600", "ID", `"$lease"`, "DIR", "n1.etcd")
)

// parseManual returns the examples in a command reference. A command without an example gets its usage line, and a
// command with --output gets a further example for JSON.
func parseManual(text string) (examples []example) {
	for _, block := range examplesBlock.FindAllStringSubmatch(text, -1) {
		for line := range strings.Lines(strings.ReplaceAll(block[1], "\\\n", "")) {
			line = strings.Join(strings.Fields(comment.ReplaceAllString(line, "")), " ")
			if strings.Contains(line, "holdfast ") && !omitted.MatchString(line) {
				examples = append(examples, example{line: line})
			}
		}
	}
	for _, section := range commandHeading.Split(text, -1)[1:] {
		name, _, _ := strings.Cut("holdfast "+section, "\n")
		usage := usageLine.FindStringSubmatch(section)
		if usage == nil || strings.Contains(text, "# "+name+" ") {
			continue // the subcommands have their own sections
		}
		i := slices.IndexFunc(examples, func(e example) bool { return strings.HasPrefix(e.line+" ", name+" ") })
		if i < 0 {
			i = len(examples)
			examples = append(examples, example{line: arguments.Replace(strings.TrimSpace(usage[1]))})
		}
		examples[i].primary = true
		if line := examples[i].line; strings.Contains(section, "`-o, --output") && !strings.Contains(line, " -o ") {
			examples = append(examples, example{line: strings.Replace(line, name, name+" -o json", 1)})
		}
	}
	return examples
}
