package lint

import (
	"slices"
	"strings"
	"testing"
)

// layers orders the top-level folders from the bottom up. A package may import packages of its own folder and of earlier
// folders. Tests, and the packages in internal/test that serve them, may import anything.
var layers = []string{
	"internal", "vfs", "raft", "wal", "snapshot", "mvcc", "transport", "linearizability", "server", "ctl", "sim", "bench", "course", "cmd", "examples",
}

// upward lists the packages that import from a later folder, with the reason why each can't move there.
var upward = map[string]rule{
	"internal/laboratory/protocols": {[]string{"sim/consensus", "sim/consensus/flexibleraft", "sim/consensus/holdfastraft", "sim/consensus/shortraft"},
		"sim and course both use it, and course can't import sim/internal"},
	"internal/laboratory/external": {[]string{"sim/consensus"}, "sim and course both use it, and course can't import sim/internal"},
	"internal/laboratory/simflag":  {[]string{"sim", "sim/sweep"}, "sim and course both use it, and course can't import sim/internal"},
	"internal/member/recovery": {[]string{"raft", "wal", "snapshot", "transport", "server/state", "server/replica"},
		"server and sim both drive it, and sim can't import server/internal"},
	"internal/member/peering":    {[]string{"raft", "transport"}, "transport/tcp, server and sim all drive it, and users don't need it"},
	"internal/testbed/mvccmodel": {[]string{"mvcc"}, "an oracle for the tests of mvcc and for sim; it shares only types with mvcc"},
	"internal/testbed/authmodel": {[]string{"server/auth"}, "an oracle for the tests of server/auth and for sim; it shares only types with server/auth"},
	"internal/member/batching":   {[]string{"raft", "wal", "server/batch"}, "server, sim and bench all use it, and only server could import server/internal"},
	"internal/member/feed":       {[]string{"raft"}, "server and ctl both use it, and ctl can't import server/internal"},
	"internal/member/fork":       {[]string{"raft", "wal", "snapshot"}, "server/replica and recovery both use it, and recovery can't import server/internal"},
	"internal/member/asidedir":   {[]string{"vfs"}, "server/replica and recovery both use it, and recovery can't import server/internal"},
	"internal/member/setaside":   {[]string{"wal"}, "server and ctl both use it, and ctl can't import server/internal"},
}

func forTests(name string) bool { return strings.HasPrefix(name, "internal/test/") }

// ownImports returns the packages of this module that p imports directly.
func ownImports(p goPackage) (names []string) {
	for _, imported := range p.Imports {
		if name, own := strings.CutPrefix(imported, module+"/"); own || imported == module {
			names = append(names, name)
		}
	}
	return names
}

func layerOf(name string) int {
	folder, _, _ := strings.Cut(name, "/")
	return slices.Index(layers, folder)
}

func TestImportsBetweenFoldersRunOneWay(t *testing.T) {
	used := map[[2]string]bool{}
	for _, p := range list(t) {
		name := p.name()
		if forTests(name) || len(p.GoFiles) == 0 || name == module { // the root package imports nothing
			continue
		}
		if layerOf(name) < 0 {
			t.Errorf("%s is in a new top-level folder: add the folder to layers", name)
			continue
		}
		for _, imported := range ownImports(p) {
			if layerOf(imported) <= layerOf(name) {
				continue
			}
			used[[2]string{name, imported}] = true
			if !slices.Contains(upward[name].may, imported) {
				t.Errorf("%s imports %s, which is in a higher layer: move one of the two packages", name, imported)
			}
		}
	}
	for name, r := range upward {
		for _, imported := range r.may {
			if !used[[2]string{name, imported}] {
				t.Errorf("%s no longer imports %s: remove the exception", name, imported)
			}
		}
	}
}

// linkedBy returns the packages of this module that roots import, directly or indirectly, and the roots themselves.
// Each package maps to a chain of imports that leads to it.
func linkedBy(packages []goPackage, roots ...string) map[string]string {
	imports, chains := map[string][]string{}, map[string]string{}
	for _, p := range packages {
		imports[p.name()] = ownImports(p)
	}
	for _, root := range roots {
		chains[root] = root
	}
	for queue := slices.Clone(roots); len(queue) > 0; queue = queue[1:] {
		for _, imported := range imports[queue[0]] {
			if chains[imported] == "" {
				chains[imported] = chains[queue[0]] + " -> " + imported
				queue = append(queue, imported)
			}
		}
	}
	return chains
}

func TestBinaryLinksNoTestCode(t *testing.T) {
	packages := list(t)
	linked := linkedBy(packages, "cmd/holdfast", "cmd/holdfastd")
	for _, p := range packages {
		if chain := linked[p.name()]; chain != "" && (forTests(p.name()) || slices.Contains(p.Imports, "testing")) {
			t.Errorf("a program links internal/test or package testing: %s; separate the shipped code from the test code", chain)
		}
	}
	if linked["raft"] == "" || linked[module] == "" {
		t.Errorf("the imports of the programs were not followed: found only %v", linked)
	}
}

// TestStoreLinksNoLaboratory keeps the laboratory, the course and the embedded sources out of production code.
func TestStoreLinksNoLaboratory(t *testing.T) {
	production := []string{"raft/...", "wal/...", "snapshot/...", "mvcc/...", "transport/...", "vfs/...", "server/...", "ctl/...", "cmd/holdfastd"}
	laboratory := []string{"sim/...", "linearizability/...", "bench/...", "course/...", "internal/laboratory/...", module}
	packages := list(t)
	var roots []string
	for _, p := range packages {
		if allowed(p.name(), production) {
			roots = append(roots, p.name())
		}
	}
	if !slices.Contains(roots, "cmd/holdfastd") {
		t.Fatalf("holdfastd is not among the checked packages: %v", roots)
	}
	for name, chain := range linkedBy(packages, roots...) {
		if allowed(name, laboratory) {
			t.Errorf("production code links the laboratory: %s; remove one of these imports", chain)
		}
	}
}
