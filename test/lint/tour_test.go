package lint

import (
	"fmt"
	"path"
	"regexp"
	"strings"
	"testing"
)

var (
	// linkedName matches a Go name that links to its file: [`Tick`](../../raft/node.go).
	linkedName = regexp.MustCompile("\\[`(\\w+)`\\]\\(([\\w./-]+\\.go)\\)")
	goBlock    = regexp.MustCompile("(?ms)^ *```go\n(.*?)^ *```")
)

// TestTourMatchesSource checks that each linked name in docs/lab/tour.md is declared in the file that it links to, and
// that each excerpt occurs in the file named on its first line.
func TestTourMatchesSource(t *testing.T) {
	checkLinkedNames(t, "docs/lab/tour.md", 50)
	excerpts := goBlock.FindAllStringSubmatch(readProject(t, "docs/lab/tour.md"), -1)
	if len(excerpts) < 5 {
		t.Fatalf("found only %d excerpts: the pattern no longer matches", len(excerpts))
	}
	for _, m := range excerpts {
		first, excerpt, _ := strings.Cut(m[1], "\n")
		file := strings.TrimPrefix(strings.TrimSpace(first), "// ")
		if err := findExcerpt(readProject(t, file), excerpt); err != nil {
			t.Errorf("docs/lab/tour.md: excerpt of %s: %v", file, err)
		}
	}
}

func TestSafetyArgumentMatchesSource(t *testing.T) { checkLinkedNames(t, "docs/lab/safety.md", 30) }

// checkLinkedNames checks that a page has at least the given number of linked names, each declared in the file that it links to.
func checkLinkedNames(t *testing.T, page string, least int) {
	t.Helper()
	links := linkedName.FindAllStringSubmatch(readProject(t, page), -1)
	if len(links) < least {
		t.Fatalf("%s has only %d linked names: the pattern no longer matches", page, len(links))
	}
	declared := readTree(t).declared
	for _, m := range links {
		if file := path.Join(path.Dir(page), m[2]); !declared[file][m[1]] {
			t.Errorf("%s: %s does not declare %s", page, file, m[1])
		}
	}
}

// findExcerpt checks that the lines of excerpt occur consecutively in source, ignoring indentation. The line "// ..."
// stands for any number of lines.
func findExcerpt(source, excerpt string) error {
	rest := "\n" + unindented(source)
	for run := range strings.SplitSeq(unindented(excerpt), "// ...\n") {
		_, after, found := strings.Cut(rest, "\n"+run)
		if !found {
			return fmt.Errorf("these lines are missing or out of order:\n%s", run)
		}
		rest = "\n" + after
	}
	return nil
}

func unindented(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		b.WriteString(strings.TrimSpace(line) + "\n")
	}
	return b.String()
}

func TestStaleExcerptsAreFound(t *testing.T) {
	const source = "a()\n\tif b {\n\t\tc()\n\t}\nd()\n"
	for excerpt, matches := range map[string]bool{
		"  if b {\n    c()\n":   true,
		"a()\n// ...\nd()\n":    true,
		"a()\nd()\n":            false, // lines omitted without a marker
		"d()\n// ...\na()\n":    false,
		"if !b {\n\tc()\n\t}\n": false,
		"b {\n":                 false, // part of a line
	} {
		if err := findExcerpt(source, excerpt); (err == nil) != matches {
			t.Errorf("%q: %v, want a match: %t", excerpt, err, matches)
		}
	}
}
