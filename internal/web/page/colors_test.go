package page

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

var (
	// conditional matches an at-rule with its nested rules, which converters skip.
	conditional = regexp.MustCompile(`@(media|supports)[^{]*\{([^{}]*\{[^{}]*\})*\s*\}`)
	// browserOnly matches the CSS that rsvg-convert or CairoSVG renders in a wrong color.
	browserOnly = regexp.MustCompile(`var\(|light-dark\(|color-mix\(|paint-order`)
)

// Generated and committed pictures must be legible outside a browser, and dark in a browser's dark mode.
func TestPicturesHavePlainColors(t *testing.T) {
	check := func(name, text string) {
		if found := browserOnly.FindString(conditional.ReplaceAllString(text, "")); found != "" {
			t.Errorf("%s uses %q outside @media and @supports; want plain colors", name, found)
		}
		if !strings.Contains(text, "prefers-color-scheme") {
			t.Errorf("%s has no override for dark mode", name)
		}
	}
	var generated strings.Builder
	if err := WriteSVG(&generated, samplePage().Parts[1].(Plot)); err != nil {
		t.Fatal(err)
	}
	check("a generated plot", generated.String())

	docs, committed := os.DirFS("../../../docs"), 0
	err := fs.WalkDir(docs, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".svg") {
			return err
		}
		text, err := fs.ReadFile(docs, name)
		check("docs/"+name, string(text))
		committed++
		return err
	})
	if err != nil || committed == 0 {
		t.Errorf("found %d pictures in docs (%v), want some", committed, err)
	}
}
