package options

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
)

type cause struct {
	line *regexp.Regexp
	why  string
}

// causes returns mistakes that the YAML parser reports in words of its own, or some
// lines later.
func causes() []cause {
	return []cause{
		{regexp.MustCompile(`^\s*(export\s+)?ETCD_\w+=`), "this is a list of environment variables, not a configuration file: load it into the environment (systemd: EnvironmentFile=)"},
		{regexp.MustCompile("^\\s*```"), "a code fence is not part of the file: remove the line"},
		{regexp.MustCompile(`\{\{.*\}\}|^\s*\{%`), "a template placeholder was not substituted"},
		{regexp.MustCompile(`^\s*[\w-]+：`), `write the colon as ":"`},
		{regexp.MustCompile(`^\s*[\w-]+:(/[^/]|[^\s/])`), "a space is missing after the colon"},
		{regexp.MustCompile(`^\s*--?[a-z-]+([= ]|$)`), `this is a flag; in a file, write "key: value"`},
		{regexp.MustCompile(`^\s*[\w-]+\s*=`), `write "key: value", with a colon`},
		{regexp.MustCompile(`^\s*[\w-]+:\s+("[^"]*|'[^']*)$`), "the quotation mark is not closed"},
		{regexp.MustCompile(`^\s*[\w-]+:\s+[^"'\s#][^"'#]*:\s`), "the value must be quoted, because it contains a colon and a space"},
		{regexp.MustCompile("^\\s*[\\w-]+:\\s+[@`%&*!|>]"), "the value must be quoted, because of its first character"},
	}
}

// unmarshalLine is one of several mistakes in the parser's second form of an error.
var unmarshalLine = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\n  (line \d+: .*)`) })

// explainYAML says which line is to blame for a parser's error, and why if that is
// known.
func explainYAML(text string, err error) error {
	message := strings.TrimPrefix(strings.TrimPrefix(err.Error(), "error converting YAML to JSON: "), "yaml: ")
	if parts := unmarshalLine().FindAllStringSubmatch(message, -1); parts != nil {
		var all []string
		for _, p := range parts {
			all = append(all, p[1])
		}
		if strings.Contains(message, "already set") {
			all = append(all, "remove the earlier occurrence of the key, since etcd uses the last")
		}
		return errors.New(strings.Join(all, "; "))
	}
	lines := strings.Split(text, "\n")
	if i := blamedTab(lines, message); i >= 0 {
		return fmt.Errorf("line %d: the line is indented with a tab, which YAML forbids: use spaces", i+1)
	}
	at, message := blamedLine(lines, message)
	for _, c := range causes() {
		for i := at; i >= max(0, at-1); i-- {
			if c.line.MatchString(lines[i]) {
				return fmt.Errorf("line %d: %s: %q", i+1, c.why, shown(lines[i]))
			}
		}
	}
	if i := contentBefore(lines, at); i >= 0 && indent(lines[at]) > indent(lines[i]) && strings.Contains(message, "mapping values") {
		message = fmt.Sprintf("indented more than line %d", i+1)
	}
	return fmt.Errorf("line %d: %s: %q", at+1, message, shown(lines[at]))
}

// mayHavePassword also matches the discovery user, which can be written as USER:PASSWORD.
var mayHavePassword = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?i)passw|username|discovery.user`) })

var numbered = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^line (\d+): `) })

// blamedTab returns the index of the line if the parser has stopped at a tab in its indentation, and otherwise -1.
func blamedTab(lines []string, message string) int {
	if !strings.Contains(message, "tab character") && !strings.Contains(message, "cannot start any token") {
		return -1
	}
	at := 0 // the parser leaves the first line out
	if m := numbered().FindStringSubmatch(message); m != nil {
		number, _ := strconv.Atoi(m[1]) // a number by the expression
		at = min(number, len(lines)) - 1
	}
	if !strings.HasPrefix(strings.TrimLeft(lines[at], " "), "\t") {
		return -1
	}
	return at
}

// blamedLine returns the index of the line that the parser's message is about, and the
// message without it.
func blamedLine(lines []string, message string) (int, string) {
	at := 0 // the parser leaves the first line out
	if m := numbered().FindStringSubmatch(message); m != nil {
		at, _ = strconv.Atoi(m[1]) // a number by the expression
		message = message[len(m[0]):]
		if !strings.Contains(message, "did not find expected") {
			at-- // those errors count from 0, the others from 1
		}
	}
	at = min(at, len(lines)-1)
	if strings.Contains(message, "unexpected end of stream") { // a quotation mark that is never closed
		for i, line := range lines {
			if openQuote().MatchString(line) {
				return i, message
			}
		}
	}
	if i := contentBefore(lines, at+1); i >= 0 {
		return i, message
	}
	for ; at < len(lines)-1 && !isContent(lines[at]); at++ {
	}
	return at, message
}

var openQuote = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`:\s+("[^"]*|'[^']*)$`) })

// shown returns a line for a message, without its value if that may be a password.
func shown(line string) string {
	line = strings.TrimSpace(line)
	separators := ":="
	if strings.HasPrefix(line, "--") {
		separators += " "
	}
	if i := strings.IndexAny(line, separators); i >= 0 && mayHavePassword().MatchString(line) {
		return line[:i+1] + "…"
	}
	return line
}

func isContent(line string) bool {
	line = strings.TrimSpace(line)
	return line != "" && line[0] != '#'
}

// contentBefore returns the index of the last line with content before line i, -1 for none.
func contentBefore(lines []string, i int) int {
	for i--; i >= 0 && !isContent(lines[i]); i-- {
	}
	return i
}

func indent(line string) int { return len(line) - len(strings.TrimLeft(line, " \t")) }

// checkWhole refuses a text of which the YAML parser reads only the beginning: it
// stops at a line that is indented less than the first, and at a second document.
func checkWhole(text string) error {
	first, ended := -1, -1
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		mark := strings.HasPrefix(line, "---") || strings.HasPrefix(line, "...")
		switch {
		case !isContent(line) || line[0] == '%':
		case mark && first < 0:
		case mark:
			ended = i
		case first < 0 && strings.TrimSpace(line)[0] == '{':
			return nil
		case first < 0:
			first = indent(line)
		case ended >= 0:
			return fmt.Errorf("line %d: settings after line %d (%q) would be ignored: merge the YAML documents", i+1, ended+1, lines[ended])
		case indent(line) < first:
			return fmt.Errorf("line %d: indented less than the first setting, so the line would be ignored: %q; align the settings, or remove the line", i+1, shown(line))
		}
	}
	return nil
}
