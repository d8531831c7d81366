package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/deterministic"
)

// banned imports of the standard library, with what to use instead.
var banned = map[string]string{
	"time":        "the clock is an input: ticks",
	"os":          "files are reached through internal/disk, so that the simulator can break them",
	"os/exec":     "a deterministic package starts nothing",
	"net":         "frames leave through transport.Network",
	"net/http":    "frames leave through transport.Network",
	"context":     "a deadline is a number of ticks, a cancellation an event",
	"log":         "events are values that the driver logs, counts and traces",
	"log/slog":    "events are values that the driver logs, counts and traces",
	"math/rand":   "an injected *math/rand/v2.Rand",
	"crypto/rand": "an injected *math/rand/v2.Rand",
	"runtime":     "behaviour must not depend on the scheduler or the collector",
	"weak":        "behaviour must not depend on the collector",
	"unsafe":      "bytes that depend on the machine are not the same on every replica",
	"maps":        "map order differs from run to run; range over sorted keys",
}

// TestEngineImportsAreListed keeps code that moves to a new package from leaving the checks of the engine unnoticed.
func TestEngineImportsAreListed(t *testing.T) {
	imports := map[string][]string{}
	for _, p := range list(t) {
		imports[p.name()] = p.Imports
	}
	for _, p := range slices.Concat(deterministic.Engine, deterministic.Simulators) {
		if _, exists := imports[p.Path]; !exists {
			t.Errorf("%s doesn't exist; correct its line in internal/testbed/deterministic", p.Path)
		}
	}
	earlier := map[string]bool{}
	for _, p := range deterministic.Engine {
		for _, imported := range imports[p.Path] {
			path, own := strings.CutPrefix(imported, module+"/")
			if own && !earlier[path] && deterministic.Excluded[path] == "" {
				t.Errorf("%s imports %s; list that package before its importer in internal/testbed/deterministic", p.Path, path)
			}
		}
		earlier[p.Path] = true
	}
}

func TestDeterministicImports(t *testing.T) {
	for _, p := range list(t) {
		listed, ok := deterministic.Find(p.name())
		if !ok {
			continue
		}
		for _, imported := range p.Imports {
			if instead, bad := banned[imported]; bad && !slices.Contains(listed.MayImport, imported) {
				t.Errorf("%s imports %s: %s", p.name(), imported, instead)
			}
		}
	}
}

// TestDeterministicCode looks at the statements: no goroutine, channel, select or lock, no reading of the wall clock, and
// nothing drawn from the global random source.
func TestDeterministicCode(t *testing.T) {
	for _, p := range list(t) {
		if _, ok := deterministic.Find(p.name()); !ok {
			continue
		}
		for _, file := range p.GoFiles {
			files := token.NewFileSet()
			tree, err := parser.ParseFile(files, filepath.Join(p.Dir, file), nil, 0)
			if err != nil {
				t.Fatal(err)
			}
			ast.Inspect(tree, func(n ast.Node) bool {
				if what := nondeterminism(n); what != "" {
					t.Errorf("%s/%s:%d: %s in a deterministic package", p.name(), file, files.Position(n.Pos()).Line, what)
				}
				return true
			})
		}
	}
}

// nondeterminism names the source of nondeterminism in a node, or returns "".
func nondeterminism(n ast.Node) string {
	switch n := n.(type) {
	case *ast.GoStmt:
		return "a goroutine"
	case *ast.SelectStmt:
		return "a select"
	case *ast.ChanType:
		return "a channel"
	case *ast.SelectorExpr:
		// One actor owns each state machine, so nothing needs a lock. OnceValue only defers the computation of a constant.
		if pkg, ok := n.X.(*ast.Ident); ok && pkg.Name == "sync" && pkg.Obj == nil && n.Sel.Name != "OnceValue" {
			return "sync." + n.Sel.Name
		}
	case *ast.CallExpr:
		if selector, ok := n.Fun.(*ast.SelectorExpr); ok {
			if pkg, ok := selector.X.(*ast.Ident); ok && pkg.Obj == nil { // Obj is set for a local variable of that name
				return call(pkg.Name, selector.Sel.Name)
			}
		}
	}
	return ""
}

func call(pkg, function string) string {
	switch {
	case pkg == "time" && slices.Contains([]string{"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "Tick", "NewTimer", "NewTicker"}, function):
		return "time." + function
	case pkg == "rand" && !strings.HasPrefix(function, "New"):
		return "the global source's rand." + function
	}
	return ""
}

func TestNondeterminismIsSeen(t *testing.T) {
	source := `package p
import ("time"; "math/rand/v2")
func f(rand2 *rand.Rand, rand *rand.Rand) {
	go f(nil, nil)
	time.Now()
	rand.IntN(3)
	rand2.IntN(3)
	select {}
	var _ chan int
	var _ sync.Mutex
	sync.OnceValue(g)
}
func g() { rand.IntN(3); rand.New(nil) }`
	tree, err := parser.ParseFile(token.NewFileSet(), "p.go", source, 0)
	if err != nil {
		t.Fatal(err)
	}
	var seen []string
	ast.Inspect(tree, func(n ast.Node) bool {
		if what := nondeterminism(n); what != "" {
			seen = append(seen, what)
		}
		return true
	})
	want := []string{"a goroutine", "time.Now", "a select", "a channel", "sync.Mutex", "the global source's rand.IntN"}
	if !slices.Equal(seen, want) {
		t.Errorf("seen %q, want %q", seen, want)
	}
}
