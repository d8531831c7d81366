package docs

import (
	"regexp"
	"strings"
	"testing"
)

// programBlock matches a block in the language of an example, with the comment that names its file, if any.
var programBlock = regexp.MustCompile("(?ms)^(?:<!-- excerpt: (\\S+) -->\n)?```(?:go|java|python|bash)\n(.*?)^```")

// TestExcerptsMatchPrograms checks that the code in the pages for application developers is the code that the tests run.
func TestExcerptsMatchPrograms(t *testing.T) {
	for _, page := range pages(t) {
		if page != "docs/clients.md" && !strings.HasPrefix(page, "docs/uses/") {
			continue
		}
		blocks := programBlock.FindAllStringSubmatch(readFile(t, page), -1)
		if len(blocks) == 0 && page != "docs/uses/README.md" {
			t.Errorf("%s shows no code", page)
		}
		for _, m := range blocks {
			file, excerpt := m[1], m[2]
			if !strings.HasPrefix(file, "examples/") {
				t.Errorf("%s: this block names no program; put <!-- excerpt: examples/FILE --> before it:\n%s", page, excerpt)
			} else if !hasExcerpt(readFile(t, file), excerpt) {
				t.Errorf("%s: this excerpt differs from %s; copy it again:\n%s", page, file, excerpt)
			}
		}
	}
}

// hasExcerpt reports whether a program has the excerpt's lines, possibly indented as the members of a Java class are. Blank
// lines must surround them, so that an excerpt also goes out of date when a line is added at its start or end.
func hasExcerpt(program, excerpt string) bool {
	program = "\n\n" + program + "\n"
	outdented := strings.ReplaceAll(program, "\n  ", "\n")
	excerpt = "\n\n" + excerpt + "\n"
	return strings.Contains(program, excerpt) || strings.Contains(outdented, excerpt)
}

func TestChangedExcerptIsNoticed(t *testing.T) {
	const excerpt = "def f():\n    a()\n"
	for program, want := range map[string]bool{
		"def f():\n    a()\n":                         true,
		"x\n\ndef f():\n    a()\n\ny\n":               true,
		"class C {\n\n  def f():\n      a()\n\n}\n":   true,
		"def f():\n    b()\n":                         false,
		"def f():\n    a()\n    b()\n":                false,
		"@cached\ndef f():\n    a()\n":                false,
		"def f():\n        a()\n":                     false,
		"def f():\n    a()  # and a remark\n\nmore\n": false,
	} {
		if hasExcerpt(program, excerpt) != want {
			t.Errorf("%q: want a match: %t", program, want)
		}
	}
}
