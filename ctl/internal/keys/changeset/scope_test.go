package changeset

import (
	"path"
	"slices"
	"strings"
	"testing"
)

func TestPatterns(t *testing.T) {
	keys := strings.Fields("/a /a/x /a/b/x /a/b/x/1 /a/b/xy /a/b/c/x /a/*/x /a/\xff/x /ax /a.[?")
	for pattern, want := range map[string]string{
		"/a":      "/a",
		"/a/b/":   "/a/b/x /a/b/x/1 /a/b/xy /a/b/c/x",
		"/a/*/x":  "/a/b/x /a/*/x /a/\xff/x",
		"/a/*/x/": "/a/b/x/1",
		"/a/**/x": "/a/x /a/b/x /a/b/c/x /a/*/x /a/\xff/x",
		"/a**/x":  "/a/x /a/b/x /a/b/c/x /a/*/x /a/\xff/x",
		"**y":     "/a/b/xy",
		`/a/\*/x`: "/a/*/x",
		"/*.[?":   "/a.[?",
	} {
		scope := must(ParsePattern(pattern))
		if got := strings.Join(slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !scope.Has(key) }), " "); got != want {
			t.Errorf("%s matches %q, want %q", pattern, got, want)
		}
	}
}

// FuzzPattern compares the syntax that patterns share with path.Match.
func FuzzPattern(f *testing.F) {
	f.Add("/a/*/x*", "/a/\n/xy")
	f.Add("*.b", "a/.b")
	f.Fuzz(func(t *testing.T, pattern, key string) {
		scope, err := ParsePattern(pattern)
		if err != nil || strings.ContainsAny(pattern, "?[\\\ufffd") || strings.Contains(pattern, "**") || strings.HasSuffix(pattern, "/") {
			return
		}
		if want := must(path.Match(pattern, key)); scope.Has(key) != want {
			t.Errorf("%q and %q: want %v", pattern, key, want)
		}
	})
}
