package lint

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	fenced      = regexp.MustCompile("(?ms)^```.*?^```")
	heading     = regexp.MustCompile(`(?m)^#+ (.*)$`)
	punctuation = regexp.MustCompile(`[^\pL\pN_ -]`)
	lineComment = regexp.MustCompile(`(?m)(^|\s)//.*$`)
	sectionLink = regexp.MustCompile(`\]\(([\w./-]+\.md)?#([^)]+)\)`)
)

// anchors returns the fragment identifiers that GitHub derives from a page's headings.
func anchors(page string) (ids []string) {
	for _, m := range heading.FindAllStringSubmatch(fenced.ReplaceAllString(page, ""), -1) {
		ids = append(ids, strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-"))
	}
	return ids
}

// TestLinksNameSections checks that every link to a section of a Markdown page finds its heading.
func TestLinksNameSections(t *testing.T) {
	seen := 0
	for _, page := range readTree(t).files {
		if !strings.HasSuffix(page, ".md") {
			continue
		}
		for _, m := range sectionLink.FindAllStringSubmatch(readProject(t, page), -1) {
			seen++
			target := page
			if m[1] != "" {
				target = path.Join(path.Dir(page), m[1])
			}
			if !slices.Contains(anchors(readProject(t, target)), m[2]) {
				t.Errorf("%s: %s has no section #%s", page, target, m[2])
			}
		}
	}
	if seen < 50 {
		t.Errorf("only %d links were found: the pattern no longer matches", seen)
	}
}

// TestIndexListsEveryPage checks that docs/reference and docs/lab list their own pages, and docs/README.md all others.
func TestIndexListsEveryPage(t *testing.T) {
	for _, file := range readTree(t).files {
		if !strings.HasPrefix(file, "docs/") || path.Ext(file) != ".md" || file == "docs/README.md" {
			continue
		}
		folder := path.Dir(file)
		if folder == "docs/uses" || path.Base(file) == "README.md" {
			folder = "docs"
		}
		if page := strings.TrimPrefix(file, folder+"/"); !strings.Contains(readProject(t, folder+"/README.md"), "]("+page+")") {
			t.Errorf("%s/README.md doesn't list %s; add a link to its table", folder, page)
		}
	}
}

// TestEveryLinkHasTarget checks that relative links lead to a file.
func TestEveryLinkHasTarget(t *testing.T) {
	for _, file := range readTree(t).files {
		if path.Ext(file) != ".md" || !isSource(file) || strings.HasPrefix(file, "test/lint/") {
			continue
		}
		for _, m := range link.FindAllStringSubmatch(fenced.ReplaceAllString(readProject(t, file), ""), -1) {
			target := path.Join(path.Dir(file), m[1])
			if _, err := os.Stat("../../" + target); err != nil && !strings.Contains(m[1], "://") {
				t.Errorf("%s links to %s, which doesn't exist", file, target)
			}
		}
	}
}

// TestManualQuotesExitReasons checks that the code contains every exit reason that operators look up in the manual.
func TestManualQuotesExitReasons(t *testing.T) {
	var code strings.Builder
	for _, file := range readTree(t).files {
		if strings.HasSuffix(file, ".go") && !noServer.MatchString(file) {
			code.WriteString(lineComment.ReplaceAllString(readProject(t, file), ""))
		}
	}
	_, table, _ := strings.Cut(readProject(t, "docs/troubleshooting.md"), "\n## A member exits\n")
	table, _, _ = strings.Cut(table, "\n## ")
	reasons := firstColumn(table)
	if len(reasons) < 10 {
		t.Fatalf("only %d exit reasons were found in docs/troubleshooting.md", len(reasons))
	}
	for _, reason := range reasons {
		text := strings.TrimPrefix(reason.String(), "^")
		if !regexp.MustCompile(text).MatchString(code.String()) {
			t.Errorf("docs/troubleshooting.md quotes an exit reason that no code has: %s", text)
		}
	}
}
