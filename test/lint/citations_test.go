package lint

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	citedSection = regexp.MustCompile(`([\w./-]+\.md), "([^"]+)"`)
	citedSteps   = regexp.MustCompile(`([\w./-]+\.md), recovery steps? (\d+(?:(?:,| to| and) \d+)*)`)
	number       = regexp.MustCompile(`\d+`)
)

// TestCommentsCiteSectionsThatExist: where a comment names a section of a document, or a numbered step, the document has it.
func TestCommentsCiteSectionsThatExist(t *testing.T) {
	p := readTree(t)
	seen := 0
	for _, file := range p.files {
		for _, c := range p.comments[file] {
			for _, cited := range citations(c.text) {
				seen++
				documents := p.find(path.Dir(file), cited.document)
				if !slices.ContainsFunc(documents, func(name string) bool { return cited.in(readProject(t, name)) }) {
					t.Errorf("%s:%d: %s has no line %q", file, c.line, cited.document, cited.line)
				}
			}
		}
	}
	if seen < 10 {
		t.Errorf("only %d citations were found: the patterns no longer match", seen)
	}
}

// citation is a heading of a document, or a step in a numbered list: a pattern for how its line begins.
type citation struct{ document, line string }

func citations(comment string) (list []citation) {
	comment = strings.Join(strings.Fields(comment), " ")
	for _, m := range citedSection.FindAllStringSubmatch(comment, -1) {
		list = append(list, citation{m[1], "#+ " + regexp.QuoteMeta(m[2])})
	}
	for _, m := range citedSteps.FindAllStringSubmatch(comment, -1) {
		for _, n := range number.FindAllString(m[2], -1) {
			list = append(list, citation{m[1], n + `\. `})
		}
	}
	return list
}

func (c citation) in(document string) bool {
	return regexp.MustCompile("(?m)^" + c.line).MatchString(document)
}

func TestCitationsAreFound(t *testing.T) {
	comment := "ends (docs/a.md, \"Failing\ndisks\"), and begins (docs/a.md, recovery steps 3 to 6\nand 8)."
	want := []citation{{"docs/a.md", "#+ Failing disks"}, {"docs/a.md", `3\. `}, {"docs/a.md", `6\. `}, {"docs/a.md", `8\. `}}
	if got := citations(comment); !slices.Equal(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
	for document, has := range map[string]bool{"a\n## Failing disks\n": true, "# Failing disks: two\n": true, "Failing disks\n": false, "3. x\n": false} {
		if want[0].in(document) != has {
			t.Errorf("%q in %q: %t", want[0].line, document, !has)
		}
	}
}
