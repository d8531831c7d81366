package fileformat

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"go.yaml.in/yaml/v3"
)

// The .env format has no specification. parseEnv follows Docker Compose, but expands nothing and reads no environment;
// docs/reference/key-files.md lists the other differences. It is not a library because the libraries change values: compose-go and
// godotenv always expand $NAME, and go-envparse cuts abc#1 to abc.
var (
	envName = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(?:export[ \t]+)?([\pL\pN_./\[\]-]+(?::[\pL\pN_./\[\]-]+)*)(?:[ \t]*=|:[ \t])`)
	})
	envColonName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(?:export[ \t]+)?(` + composeName + `)[ \t]*:`) })
	envBareName  = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(?:export[ \t]+)?(` + composeName + `)(?:[ \t]+#.*|[ \t]*)$`)
	})
	envComment = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`[ \t]#`) })
	envEscapes = strings.NewReplacer(`\n`, "\n", `\r`, "\r", `\t`, "\t", `\"`, `"`, `\\`, `\`, `\$`, `$`)
)

const composeName = `[\pL\pN_.\[\]-]+`

// parseEnv returns the file's one document, which can have duplicate names.
func (r *reader) parseEnv(text string) ([]*yaml.Node, error) {
	root := &yaml.Node{Kind: yaml.MappingNode, Line: 1}
	lines := locator{text: text}
	for rest := text; ; {
		if rest = strings.TrimLeft(rest, " \t\n"); rest == "" {
			return []*yaml.Node{root}, nil
		}
		line, after, _ := strings.Cut(rest, "\n")
		if line[0] == '#' {
			rest = after
			continue
		}
		number, _ := lines.at(len(text) - len(rest))
		at := &yaml.Node{Line: number}
		if len(root.Content)/2+len(r.Bare) == KeysMax {
			return nil, errorAt(at, "%s", tooManyValues)
		}
		m := matchEnvName(line, after)
		if m == nil {
			if m = envBareName().FindStringSubmatch(line); m == nil {
				return nil, errorAt(at, "expected NAME=value: correct the line, or pass --format if this is not a .env file")
			}
			r.Bare, rest = append(r.Bare, BareName{m[1], number}), after
			continue
		}
		value, after, fault := envValue(rest[len(m[0]):])
		if fault != "" {
			return nil, errorAt(at, "the value of %s %s", shown(m[1]), fault)
		}
		source := strings.TrimLeft(rest[len(m[0]):len(rest)-len(after)], " \t")
		before := text[:len(text)-len(rest)]
		r.checkShellSyntax(at, m[1], value, source)
		r.checkQuotes(at, m[1], value, source, len(before)-len(strings.TrimRight(before, " \t")))
		r.checkComment(at, m[1], value, source)
		root.Content, rest = append(root.Content, textNode(m[1], number, 0), textNode(value, number, 0)), after
	}
}

// matchEnvName returns the text before a line's value and the name in that text, or nil. after is the rest of the file.
func matchEnvName(line, after string) []string {
	if m := envName().FindStringSubmatch(line); m != nil {
		return m
	}
	m := envColonName().FindStringSubmatch(line)
	if m == nil || strings.HasPrefix(line[len(m[0]):], "//") || m[0] == line && startsIndented(strings.TrimLeft(after, "\n")) {
		return nil // a URL and a section of YAML are not assignments
	}
	return m
}

// checkBareNames drops the bare names that another line assigns, and warns of the others.
func (r *reader) checkBareNames() {
	r.Bare = slices.DeleteFunc(r.Bare, func(b BareName) bool { return r.defined[b.Key] != nil })
	for _, b := range r.Bare {
		at := &yaml.Node{Line: b.Line}
		if b.Key == "---" || sectionHeader().MatchString(b.Key) {
			r.warn(at, true, "%s is skipped, because a .env file has no sections: remove the line, or pass --format", shown(b.Key))
		} else {
			r.note(at, "%s has no value, and none is taken from the environment, so its key is left as it is: to set the key, add = and a value", shown(b.Key))
		}
	}
}

// These patterns find a second assignment in an unquoted value. Text such as Server=x;UID=y is a single value.
var (
	envStatement = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`[ \t;&]export[ \t]+([A-Za-z_]\w*)=|^[^=]*;[ \t]*([A-Z_][A-Z\d_]*)=`)
	})
	envSecondWord = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(?:-\d|[^-=\s])[^=\s]*[ \t]+(?:&&[ \t]+)?([A-Za-z_]\w*)=`)
	})
)

// secondAssignment returns the name of another variable that a line seems to assign, as in A=1 B=2, or "". Options,
// sentences and names in another case than the first name are ordinary values: FLAGS=--verbose level=2.
func secondAssignment(name, value string) string {
	if m := envStatement().FindStringSubmatch(value); m != nil {
		return m[1] + m[2]
	}
	if m := envSecondWord().FindStringSubmatch(value); m != nil && (m[1] == strings.ToUpper(m[1])) == (name == strings.ToUpper(name)) {
		return m[1]
	}
	return ""
}

// checkShellSyntax warns of a value that a shell reads differently. source is the value as the file spells it.
func (r *reader) checkShellSyntax(at *yaml.Node, name, value, source string) {
	if value == "" || source[0] == '\'' {
		return
	}
	if strings.Contains(strings.ReplaceAll(source, `\\`, ""), "\\\n") {
		r.warn(at, false, "the value of %s has a backslash at the end of a line, which is kept, although a shell would join the lines: "+
			"join them, or put the value in single quotes", shown(name))
	}
	switch second := secondAssignment(name, value); {
	case source[0] == '"':
	case second != "":
		r.warn(at, true, "the value of %s includes the assignment to %s, unlike in a shell: put each assignment on its own line, or quote the value", shown(name), shown(second))
	case source[0] == '`':
		r.warn(at, false, "the value of %s keeps its backticks, which neither quote text nor run a command here: use single quotes", shown(name))
	case inTypographicQuotes(value):
		r.warn(at, false, "the value of %s keeps its typographic quotes: replace them with plain quotes", shown(name))
	case strings.IndexAny(value, ";=") == len(value)-1 && strings.HasSuffix(value, ";"):
		r.warn(at, false, "the value of %s ends with a semicolon, which a shell would drop: remove it, or quote the value", shown(name))
	}
}

var (
	envEntry = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(?:export[ \t]+)?([\pL_][\pL\pN_.-]*)[ \t]*=[ \t]*[^=\s\\]`)
	})
	envEmptyEntry = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(?:export[ \t]+)?([A-Z_][A-Z\d_]*)=\s*$`) })
	base64End     = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(?:[A-Z\d]{4})*[A-Z\d]{2}[AEIMQUY048]=\s*$`) })
)

// assignedName returns the name in a line that looks like an assignment, or "". The padding at the end of base64 is
// not an assignment.
func assignedName(line string) string {
	m := envEntry().FindStringSubmatch(line)
	if m == nil && !base64End().MatchString(line) {
		m = envEmptyEntry().FindStringSubmatch(line)
	}
	if m == nil {
		return ""
	}
	return m[1]
}

// checkQuotes warns of a value that ends later than its author probably intended, or that has unintended
// escapes. source is the value as the file spells it, with any comment, and indent is the indentation of the name.
func (r *reader) checkQuotes(at *yaml.Node, name, value, source string, indent int) {
	switch {
	case value == "":
		return
	case quotedShare().MatchString(source):
		r.warnOfPath(at, name)
	case source[0] == '"':
		r.checkPath(at, name, value)
	case source[0] != '\'':
		return
	}
	_, continuation, _ := strings.Cut(source[:closingQuote(source)], "\n")
	for line := range strings.Lines(continuation) {
		entry := strings.TrimLeft(line, " \t")
		if assigned := assignedName(entry); assigned != "" && len(line)-len(entry) <= indent {
			r.warn(at, true, `the quoted value of %s includes the line that assigns %s: add the closing quote, or write each line break as \n inside double quotes`,
				shown(name), shown(assigned))
			return
		}
	}
}

var unspacedComment = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^#[^\s#]`) })

// checkComment warns of a comment that is probably meant as a part of the value. source is as in checkQuotes.
func (r *reader) checkComment(at *yaml.Node, name, value, source string) {
	switch {
	case !strings.Contains(source, "#"):
	case source[0] == '"' || source[0] == '\'':
		if unspacedComment().MatchString(source[closingQuote(source)+1:]) {
			r.warn(at, false, `the value of %s is cut, because # after a closing quote starts a comment: put the whole value in double quotes, and write a quote inside it as \"`, shown(name))
		}
	case value == "" && unspacedComment().MatchString(source):
		r.warn(at, false, emptiedByComment, shown(name))
	case closesInComment(value, source[len(value):]):
		r.warn(at, false, "the value of %s is cut inside quotes or brackets, because # after a space starts a comment: quote the whole value", shown(name))
	case numberComment().MatchString(source[len(value):]):
		r.warn(at, false, "the value of %s is cut, because # after a space starts a comment: quote the value, or put a space after the #", shown(name))
	}
}

// quotedShare matches "\\server\share", which loses one of its first two backslashes.
var quotedShare = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^"\\\\([^\\"\s]+\\[^\\"]|[\w.-]{2,}")`) })

var apostrophe = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\pL'\pL`) })

// closesInComment reports whether a quote or bracket is open at the end of value, and closes in the comment.
func closesInComment(value, comment string) bool {
	if !strings.ContainsAny(comment, `"')]}`) {
		return false
	}
	value, comment = apostrophe().ReplaceAllString(value, ""), apostrophe().ReplaceAllString(comment, "")
	for _, quote := range []string{`"`, `'`} {
		if strings.Count(value, quote)%2 == 1 && strings.Count(comment, quote)%2 == 1 {
			return true
		}
	}
	for _, pair := range []string{"()", "[]", "{}"} {
		open := func(s string) int { return strings.Count(s, pair[:1]) - strings.Count(s, pair[1:]) }
		if open(value) > 0 && open(comment) < 0 {
			return true
		}
	}
	return false
}

// envValue reads the value at the start of text, and returns the text after its last line.
func envValue(text string) (value, rest, fault string) {
	quoted := strings.TrimLeft(text, " \t")
	if quoted == "" || quoted[0] != '"' && quoted[0] != '\'' {
		value, rest, _ = strings.Cut(text, "\n")
		if comment := envComment().FindStringIndex(value); comment != nil {
			value = value[:comment[0]]
		}
		return strings.Trim(value, " \t"), rest, ""
	}
	end := closingQuote(quoted)
	if end < 0 {
		return "", "", "has no closing quote: add the quote"
	}
	_, rest, _ = strings.Cut(quoted[end+1:], "\n")
	if !endsLine(quoted[end+1:]) {
		return "", "", `continues after its closing quote: put the whole value in double quotes, and write a quote inside it as \"`
	}
	value = quoted[1:end]
	if quoted[0] == '"' {
		return envEscapes.Replace(value), rest, ""
	}
	return strings.ReplaceAll(value, `\'`, `'`), rest, ""
}

// endsLine reports whether text has only spaces or a comment before its first line break.
func endsLine(text string) bool {
	text = strings.TrimLeft(text, " \t")
	return text == "" || text[0] == '\n' || text[0] == '#'
}

// closingQuote returns the index of the quote that matches text[0], or -1. A backslash escapes a quote, except for
// the first single quote if the line ends there: 'C:\dir\' is complete, as in a shell.
func closingQuote(text string) int {
	if i := 1 + strings.IndexByte(text[1:], text[0]); text[0] == '\'' && i > 0 && endsLine(text[i+1:]) {
		return i
	}
	for i := 1; i < len(text); i++ {
		if text[i] == text[0] {
			return i
		}
		if text[i] == '\\' {
			i++
		}
	}
	return -1
}
