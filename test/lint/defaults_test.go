package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/deterministic"
)

// withDefaults are the deterministic packages that give library users real I/O or random salts when an option is nil.
// Only their defaults.go may do so.
var withDefaults = []string{"wal", "snapshot", "member/replica"}

// seamFields are the options that another deterministic package must set, so that the simulator never gets a default.
var seamFields = map[string][]string{"wal.Options": {"FS", "Salt"}, "snapshot.Options": {"FS"}}

func TestDeterministicCodeTakesNoDefaults(t *testing.T) {
	for _, p := range list(t) {
		if _, ok := deterministic.Find(p.name()); !ok {
			continue
		}
		for _, file := range p.GoFiles {
			if isDefaults(p.name(), file) {
				continue
			}
			tree, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, file), nil, 0)
			if err != nil {
				t.Fatal(err)
			}
			for _, problem := range realWorld(tree) {
				t.Errorf("%s/%s: %s in a deterministic package", p.name(), file, problem)
			}
		}
	}
}

func isDefaults(pkg, file string) bool {
	return file == "defaults.go" && slices.Contains(withDefaults, pkg)
}

// realWorld lists the uses of the operating system's file system and entropy in a file, explicit or by an omitted option.
func realWorld(file *ast.File) (problems []string) {
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			if name := qualifiedName(n); slices.Contains([]string{"vfs.OS", "disk.OS", "disk.ReadOnly", "disk.Entropy"}, name) {
				problems = append(problems, name)
			}
		case *ast.CompositeLit:
			for _, field := range seamFields[qualifiedName(n.Type)] {
				if !slices.ContainsFunc(n.Elts, func(e ast.Expr) bool { return setsField(e, field) }) {
					problems = append(problems, qualifiedName(n.Type)+" without "+field)
				}
			}
		}
		return true
	})
	return problems
}

func qualifiedName(e ast.Expr) string {
	if selector, ok := e.(*ast.SelectorExpr); ok {
		if pkg, ok := selector.X.(*ast.Ident); ok {
			return pkg.Name + "." + selector.Sel.Name
		}
	}
	return ""
}

func setsField(e ast.Expr, field string) bool {
	pair, ok := e.(*ast.KeyValueExpr)
	return ok && pair.Key.(*ast.Ident).Name == field
}

func TestDefaultsAreSeen(t *testing.T) {
	const source = `package p
var a, b, c, d = vfs.OS(), wal.Options{FS: fs}, snapshot.Options{Path: "p"}, wal.Options{FS: fs, Salt: salt}`
	tree, err := parser.ParseFile(token.NewFileSet(), "p.go", source, 0)
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"vfs.OS", "wal.Options without Salt", "snapshot.Options without FS"}
	if got := realWorld(tree); !slices.Equal(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
}
