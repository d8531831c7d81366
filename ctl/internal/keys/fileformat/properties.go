package fileformat

import (
	"regexp"
	"strconv"
	"strings"
	"sync"
	"unicode/utf16"

	"github.com/magiconair/properties"
	"go.yaml.in/yaml/v3"
)

// propertiesParser reads a file as Java's Properties.load does, and splits it into documents as Spring Boot does. The
// library gets one entry at a time, because it reports neither positions nor duplicates.
type propertiesParser struct {
	*reader
	documents  []*yaml.Node
	entries    int
	section    int // the indentation of the entry before if that entry is "name:", or else -1
	listIndent int // the indentation of the entry before if that entry ends with a comma, or else -1
}

func (r *reader) parseProperties(text string) ([]*yaml.Node, error) {
	p := &propertiesParser{reader: r, section: -1, listIndent: -1}
	var document *yaml.Node
	var comment byte // that starts the line before
	for number := 1; text != ""; number++ {
		var line string
		line, text, _ = strings.Cut(text, "\n")
		entry := strings.TrimLeft(line, propertiesSpace)
		if entry != "" && (entry[0] == '#' || entry[0] == '!') {
			if p.separatesDocuments(line, number, comment) {
				document = nil
			}
			comment = entry[0]
			continue
		}
		at := &yaml.Node{Line: number}
		indent := len(line) - len(entry)
		entry, text = p.joinContinued(entry, text, indent, &number)
		comment = 0
		if entry == "" {
			continue
		}
		if document == nil {
			document = &yaml.Node{Kind: yaml.MappingNode, Line: at.Line}
			p.documents = append(p.documents, document)
		}
		if err := p.add(document, at, entry); err != nil {
			return nil, err
		}
		p.checkIndentation(at, indent, entry)
		p.checkStructure(at, entry)
	}
	return p.documents, nil
}

// separatesDocuments reports whether a comment line is Spring Boot's separator. previous is the character that starts
// the preceding line, if that line is a comment.
func (p *propertiesParser) separatesDocuments(line string, number int, previous byte) bool {
	if strings.TrimRight(line[1:], propertiesSpace) != "---" {
		return false
	}
	if line[0] == previous && len(p.documents) > 0 && len(p.Warnings) < KeysMax {
		p.warn(&yaml.Node{Line: number}, false, "%c%s", previous, missedSeparator)
	}
	return line[0] != previous
}

const propertiesSpace = " \t\f"

var (
	windowsPath = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[^=:\s]+\s*[=:\s]\s*[A-Za-z]:\\[^\\]`) })
	windowsUser = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^[^=:\s]+\s*[=:\s]\s*[A-Z][A-Z\d-]+\\[tnrf][a-z][\w.-]*$`)
	})
	sectionHeader = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^\[[^=]+\]\s*([;#].*)?$`) })
	// needlessEscape finds a backslash that Java drops. Before a quote or a slash, the author expects that.
	needlessEscape = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(?:[^\\]|\\.)*?(\\[^tnrfu\\:=#!\s"'/])`) })
	propertyStart  = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[\pL_][\pL\pN_./\[\]-]* *(=|: )`) })
	// assignmentBreak matches the end of a line that text such as "a=1" can continue.
	assignmentBreak = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`([&?=]|\\n)\\$`) })
	// listBreak matches the end of a line that such text can continue if the value is a list of assignments.
	listBreak = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`[\s,;]\\$`) })
)

func endsInBackslash(line string) bool { return (len(line)-len(strings.TrimRight(line, `\`)))%2 == 1 }

func startsIndented(text string) bool {
	return strings.IndexAny(text[:min(1, len(text))], propertiesSpace) == 0
}

// joinContinued appends the lines that follow an odd number of backslashes, and counts them in number. It warns of an
// appended line that looks like an entry, and is indented no further than the first line, unless the value appears to
// be an unindented list of assignments.
func (p *propertiesParser) joinContinued(line, rest string, indent int, number *int) (entry, after string) {
	var b strings.Builder
	equalSigns, wasIndented := 0, false // in the lines so far
	for endsInBackslash(line) {
		b.WriteString(line[:len(line)-1])
		equalSigns += strings.Count(line, "=")
		intended := !wasIndented && (assignmentBreak().MatchString(line) || equalSigns > 1 && listBreak().MatchString(line))
		var next string
		next, rest, _ = strings.Cut(rest, "\n")
		line = strings.TrimLeft(next, propertiesSpace)
		indented := len(next)-len(line) > indent
		wasIndented = wasIndented || indented
		if !indented && !intended && len(p.Warnings) < KeysMax && propertyStart().MatchString(line) {
			p.warn(&yaml.Node{Line: *number}, true,
				`the backslash at the end joins line %d to this value, as in Java: remove the backslash, write it as \\, or indent a line that continues the value`, *number+1)
		}
		*number++
	}
	if trimmed := strings.TrimRight(line, propertiesSpace); trimmed != line && endsInBackslash(trimmed) && startsIndented(rest) {
		p.warn(&yaml.Node{Line: *number}, true, "a space follows the backslash, so line %d is a new entry, as in Java: remove the space", *number+1)
	}
	return b.String() + line, rest
}

func (p *propertiesParser) add(document, at *yaml.Node, entry string) error {
	if p.entries++; p.entries > KeysMax {
		return errorAt(at, "%s", tooManyValues)
	}
	switch {
	case entry[0] == '=' || entry[0] == ':':
		return errorAt(at, "the key is empty: give it a name")
	case hasLoneSurrogate(entry):
		return errorAt(at, `the entry has half of a surrogate pair, which is not a character: correct the \u escape`)
	}
	loaded, err := (&properties.Loader{Encoding: properties.UTF8, DisableExpansion: true}).LoadBytes([]byte(joinSurrogates(entry)))
	if err != nil { // the checks above leave no other cause
		return errorAt(at, `\u is not followed by four hexadecimal digits: write a backslash as \\`)
	}
	for name, value := range loaded.Map() {
		if signs := "：＝\u00a0"; strings.ContainsAny(name, signs) && strings.ContainsAny(entry, signs) { // an escaped sign is intended
			p.warn(at, true, "the name %s has a full-width sign or a no-break space: separate the name and the value by =", shown(name))
		}
		if name == "export" && strings.HasPrefix(entry, "export ") && envEntry().MatchString(value) {
			p.warn(at, true, "export is read as the name, because a space ends a name: remove the word, or pass --format env")
		}
		p.checkBackslashes(at, entry, value)
		document.Content = append(document.Content, textNode(name, at.Line, 0), textNode(value, at.Line, 0))
	}
	return nil
}

var surrogatePair = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\\u[dD][89abAB][[:xdigit:]]{2}\\u[dD][c-fC-F][[:xdigit:]]{2}|\\.`)
})

// joinSurrogates replaces each escaped surrogate pair by its character. The library would return U+FFFD twice.
func joinSurrogates(entry string) string {
	return surrogatePair().ReplaceAllStringFunc(entry, func(escape string) string {
		if len(escape) < len(`\ud800\udc00`) {
			return escape
		}
		high, _ := strconv.ParseUint(escape[2:6], 16, 16)
		low, _ := strconv.ParseUint(escape[8:], 16, 16)
		return string(utf16.DecodeRune(rune(high), rune(low)))
	})
}

// checkIndentation warns of YAML, and of a list that continues without a backslash. In a properties file, indentation
// has no meaning.
func (p *propertiesParser) checkIndentation(at *yaml.Node, indent int, entry string) {
	if p.section >= 0 && indent > p.section {
		p.warn(at, true, "the line is indented as in YAML, but a properties file has no nesting: remove the indentation, or pass --format nested")
	}
	p.section = -1
	if strings.HasSuffix(strings.TrimRight(entry, propertiesSpace), ":") && !strings.Contains(entry, "=") {
		p.section = indent
	}
	if p.listIndent >= 0 && indent > p.listIndent {
		p.warn(at, true, `the line is read as a new entry: end the previous line with a backslash, or remove the indentation`)
	}
	p.listIndent = -1
	if strings.HasSuffix(strings.TrimRight(entry, propertiesSpace), ",") {
		p.listIndent = indent
	}
}

// checkStructure warns of a line that divides a file in another format, but is a name in a properties file.
func (p *propertiesParser) checkStructure(at *yaml.Node, entry string) {
	switch {
	case sectionHeader().MatchString(entry):
		p.warn(at, true, "the line looks like a section header, but a properties file has no sections: remove the line, and put the section in each name")
	case strings.TrimRight(entry, propertiesSpace) == "---":
		p.warn(at, true, "--- is read as a name: write #--- to separate documents")
	case entry[0] == ';' || strings.HasPrefix(entry, "//"):
		p.warn(at, false, "the line is read as an entry: start a comment with #")
	}
}

// checkBackslashes warns of a backslash that is probably meant as text.
func (p *propertiesParser) checkBackslashes(at *yaml.Node, entry, value string) {
	if !strings.Contains(entry, `\`) {
		return
	}
	if windowsPath().MatchString(entry) || windowsUser().MatchString(entry) || decodedPath().MatchString(value) {
		p.warn(at, false, `the value looks like a Windows path or account, but a backslash starts an escape, as in Java: write each backslash as \\`)
	} else if m := needlessEscape().FindStringSubmatch(entry); m != nil {
		p.warn(at, false, `the backslash before %s is dropped, as in Java: write a backslash as \\`, shown(m[1][1:]))
	}
}

const missedSeparator = "--- directly after a comment is also a comment, as in Spring Boot: to separate documents, put an empty line before this line"
