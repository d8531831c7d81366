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
	"internal/laboratory/simflag": {[]string{"sim", "sim/sweep"}, "sim and course both use it, and course can't import sim/internal"},
	"internal/member/recovery": {[]string{"raft", "wal", "snapshot", "transport", "server/state", "server/replica"},
		"server and sim both drive it, and sim can't import server/internal"},
	"internal/member/peering":    {[]string{"raft", "transport"}, "transport/tcp, server and sim all drive it, and users don't need it"},
	"internal/testbed/mvccmodel": {[]string{"mvcc"}, "an oracle for the tests of mvcc and for sim; it shares only types with mvcc"},
	"internal/testbed/authmodel": {[]string{"server/auth"}, "an oracle for the tests of server/auth and for sim; it shares only types with server/auth"},
	"internal/member/batching":   {[]string{"raft", "wal", "server/batch"}, "server, sim and bench all use it, and only server could import server/internal"},
	"internal/member/feed":       {[]string{"raft"}, "server and ctl both use it, and ctl can't import server/internal"},
	"internal/member/setaside":   {[]string{"wal"}, "server and ctl both use it, and ctl can't import server/internal"},
}

func forTests(name string) bool { return strings.HasPrefix(name, "internal/test/") }

// ownImports returns the packages of this module that p imports directly.
func ownImports(p goPackage) (names []string) {
	for _, imported := range p.Imports {
		if name, own := strings.CutPrefix(imported, module+"/"); own {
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

// TestBinaryLinksNoTestCode follows the imports of cmd/holdfast through this module.
func TestBinaryLinksNoTestCode(t *testing.T) {
	packages := map[string]goPackage{}
	for _, p := range list(t) {
		packages[p.name()] = p
	}
	linked := []string{"cmd/holdfast"}
	for i := 0; i < len(linked); i++ {
		p := packages[linked[i]]
		if slices.Contains(p.Imports, "testing") {
			t.Errorf("the binary links package testing through %s", linked[i])
		}
		for _, imported := range ownImports(p) {
			if forTests(imported) {
				t.Errorf("the binary links %s through %s: move the shipped code out of internal/test", imported, linked[i])
			} else if !slices.Contains(linked, imported) {
				linked = append(linked, imported)
			}
		}
	}
	if !slices.Contains(linked, "raft") {
		t.Errorf("the imports of the binary were not followed: found only %v", linked)
	}
}
