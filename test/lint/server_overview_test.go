package lint

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestServerListsItsInternalPackages requires server/doc.go to describe exactly the packages in server/internal.
func TestServerListsItsInternalPackages(t *testing.T) {
	unlisted := map[string]bool{}
	for _, file := range readTree(t).files {
		if parent, name := path.Split(path.Dir(file)); parent == "server/internal/" && path.Ext(file) == ".go" {
			unlisted[name] = true
		}
	}
	_, section, _ := strings.Cut(readProject(t, "server/doc.go"), "// # Internal packages\n")
	section, _, _ = strings.Cut(section, "// # ")
	for _, line := range regexp.MustCompile(`(?m)^//\t(\w+) +\S`).FindAllStringSubmatch(section, -1) {
		if !unlisted[line[1]] {
			t.Errorf("server/doc.go lists %s twice, or server/internal has no such package: remove the line", line[1])
		}
		delete(unlisted, line[1])
	}
	for _, name := range slices.Sorted(maps.Keys(unlisted)) {
		t.Errorf("server/doc.go omits server/internal/%s: add a line to the section \"Internal packages\"", name)
	}
}
