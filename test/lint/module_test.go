package lint

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/holdfast-db/holdfast"

// goPackage is the part of `go list -json` that the rules look at. Imports are direct ones, of code that is not a test.
type goPackage struct {
	ImportPath string
	Dir        string
	Imports    []string
	GoFiles    []string
}

// name is the path inside the module.
func (p goPackage) name() string { return strings.TrimPrefix(p.ImportPath, module+"/") }

func list(t *testing.T) []goPackage {
	t.Helper()
	cmd := exec.Command("go", "list", "-e", "-json=ImportPath,Dir,Imports,GoFiles", "./...")
	cmd.Dir = "../.."
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	var packages []goPackage
	for d := json.NewDecoder(bytes.NewReader(out)); ; {
		var p goPackage
		if err := d.Decode(&p); errors.Is(err, io.EOF) {
			return packages
		} else if err != nil {
			t.Fatal(err)
		}
		packages = append(packages, p)
	}
}

// ownImports returns the packages of this module that p imports directly.
func ownImports(p goPackage) (names []string) {
	for _, imported := range p.Imports {
		if name, own := strings.CutPrefix(imported, module+"/"); own || imported == module {
			names = append(names, name)
		}
	}
	return names
}

// linkedBy returns the roots, the packages of this module that the roots import directly or indirectly, and the other
// packages that any of those imports directly. Each package maps to a chain of imports that leads to it.
func linkedBy(packages []goPackage, roots ...string) map[string]string {
	imports, chains := map[string][]string{}, map[string]string{}
	for _, p := range packages {
		imports[p.name()] = p.Imports
	}
	for _, root := range roots {
		chains[root] = root
	}
	for queue := slices.Clone(roots); len(queue) > 0; queue = queue[1:] {
		for _, imported := range imports[queue[0]] {
			name := strings.TrimPrefix(imported, module+"/")
			if chains[name] == "" {
				chains[name] = chains[queue[0]] + " -> " + name
				queue = append(queue, name)
			}
		}
	}
	return chains
}

// standard reports whether a name from linkedBy is a package of the standard library.
func standard(packages []goPackage, name string) bool {
	first, _, _ := strings.Cut(name, "/")
	return !strings.Contains(first, ".") && !slices.ContainsFunc(packages, func(p goPackage) bool { return p.name() == name })
}

// matches reports whether a package matches any pattern. A pattern that ends in /... matches a package and all packages below it.
func matches(name string, patterns ...string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		tree, recursive := strings.CutSuffix(pattern, "/...")
		return name == tree || recursive && strings.HasPrefix(name, tree+"/")
	})
}
