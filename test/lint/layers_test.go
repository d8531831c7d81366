package lint

import (
	"slices"
	"testing"
)

// layers orders the module from the bottom up. A package belongs to the first pattern that matches it. A package may
// import the packages of its own pattern and of lower layers. Tests, their helpers and the suites in test may import anything.
var layers = [][]string{
	{"internal/...", module},
	{"vfs/..."},
	{"raft/..."},
	// Users write batching policies against server/batch, so that package keeps its path although the member imports it.
	{"wal/...", "snapshot/...", "mvcc/...", "transport/...", "linearizability/...", "server/batch"},
	{"member/..."},
	{"server/...", "sim/..."},
	{"ctl/...", "torture/...", "bench/...", "course/..."},
	{"cmd/..."},
	{"examples/..."},
}

// layerOf returns a package's layer and pattern. The layer is -1 if no pattern matches.
func layerOf(name string) (layer int, pattern string) {
	for layer, patterns := range layers {
		for _, pattern := range patterns {
			if matches(name, pattern) {
				return layer, pattern
			}
		}
	}
	return -1, ""
}

func mayImport(importer, imported string) bool {
	upper, ownPattern := layerOf(importer)
	lower, pattern := layerOf(imported)
	return lower < upper || pattern == ownPattern
}

func TestImportsRunDownward(t *testing.T) {
	for _, p := range list(t) {
		name := p.name()
		if forTests(name) || len(p.GoFiles) == 0 {
			continue
		}
		if layer, _ := layerOf(name); layer < 0 {
			t.Errorf("%s is in a new top-level folder: add the folder to layers", name)
			continue
		}
		for _, imported := range ownImports(p) {
			if !mayImport(name, imported) {
				t.Errorf("%s imports %s, which is not in a lower layer: move one of the two packages", name, imported)
			}
		}
	}
}

func TestOrderOfLayers(t *testing.T) {
	for _, c := range []struct {
		importer, imported string
		want               bool
	}{
		{"sim/operator", "member/replica", true},
		{"server", "server/internal/driver", true},
		{"member/batching", "server/batch", true},
		{"server/batch", "server/api", false},
		{"member/replica", "server/api", false},
		{"sim", "server/api", false},
		{"server", "sim", false},
		{"internal/cli", "raft", false},
		{"linearizability", "mvcc", false},
	} {
		if mayImport(c.importer, c.imported) != c.want {
			t.Errorf("mayImport(%s, %s) = %t", c.importer, c.imported, !c.want)
		}
	}
}

// fileSystem has the packages behind vfs, and their only dependency.
var fileSystem = []string{"vfs", "internal/disk", "internal/base/platform", "golang.org/x/sys/..."}

// libraries lists everything that a library may link besides the standard library, directly or indirectly. A program
// that imports one library gets only these packages, and an oracle shares no code with the system that it checks.
var libraries = map[string][]string{
	"raft":            nil,
	"vfs":             fileSystem,
	"wal":             append([]string{"raft"}, fileSystem...),
	"snapshot":        append([]string{"raft", "github.com/klauspost/compress/...", "github.com/cespare/xxhash/v2"}, fileSystem...),
	"mvcc":            {"github.com/google/btree"},
	"transport":       {"raft"},
	"transport/tcp":   {"raft", "transport/...", "internal/base/...", "golang.org/x/sys/..."},
	"linearizability": {"github.com/anishathalye/porcupine"},
	"server/batch":    nil,
	"sim/consensus":   nil,
}

func TestDependenciesOfLibraries(t *testing.T) {
	packages := list(t)
	for library, permitted := range libraries {
		if !slices.ContainsFunc(packages, func(p goPackage) bool { return p.name() == library }) {
			t.Errorf("%s doesn't exist: correct its line in libraries", library)
		}
		for name, chain := range linkedBy(packages, library) {
			if name != library && !standard(packages, name) && !matches(name, permitted...) {
				t.Errorf("a library has a new dependency: %s; remove one of these imports", chain)
			}
		}
	}
}

// TestStoreLinksNoLaboratory keeps the laboratory, the course and the embedded sources out of production code.
func TestStoreLinksNoLaboratory(t *testing.T) {
	laboratory := []string{"sim/...", "linearizability/...", "torture/...", "bench/...", "course/...", "mvcc/mvccmodel", "member/auth/authmodel", module}
	linked := linkedBy(list(t), "cmd/holdfastd")
	for name, chain := range linked {
		if matches(name, laboratory...) {
			t.Errorf("holdfastd links the laboratory: %s; remove one of these imports", chain)
		}
	}
	if linked["raft"] == "" {
		t.Errorf("the imports of holdfastd were not followed: found only %v", linked)
	}
}

func TestBinaryLinksNoTestCode(t *testing.T) {
	linked := linkedBy(list(t), "cmd/holdfast", "cmd/holdfastd")
	for name, chain := range linked {
		if forTests(name) || name == "testing" {
			t.Errorf("a program links a test suite, a test helper or package testing: %s; separate the shipped code from the test code", chain)
		}
	}
	if linked["raft"] == "" || linked[module] == "" {
		t.Errorf("the imports of the programs were not followed: found only %v", linked)
	}
}

func forTests(name string) bool { return matches(name, "test/...", "internal/test/...") }
