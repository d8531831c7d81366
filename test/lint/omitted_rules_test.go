package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"testing"
)

// TestServerCannotOmitRules: the simulator's lessons remove Raft rules through the field Node.omitted. Package raft
// only tests that field, only sim and its adapter of raft import the package that sets it, and the server links none of them.
func TestServerCannotOmitRules(t *testing.T) {
	const setter = "sim/internal/omit"
	all, packages := list(t), map[string]goPackage{}
	for _, p := range all {
		packages[p.name()] = p
		if p.name() != "sim" && p.name() != "sim/consensus/holdfastraft" && slices.Contains(ownImports(p), setter) {
			t.Errorf("%s imports %s; only sim and its adapter of raft may", p.name(), setter)
		}
	}
	if !slices.Contains(ownImports(packages["sim"]), setter) {
		t.Errorf("sim does not import %s; update this test", setter)
	}
	if linked := linkedBy(all, "server", "ctl"); linked[setter] != "" || linked["raft"] == "" {
		t.Errorf("the server must link raft and not %s, but links %v", setter, linked)
	}
	if mentions, tests := usesOfOmitted(t, packages["raft"]); tests == 0 || mentions != tests+1 {
		t.Errorf("raft mentions Node.omitted %d times; want the declaration and %d tests of the form !n.omitted.rule", mentions, tests)
	}
}

// usesOfOmitted counts the identifiers "omitted" in a package, and the expressions !n.omitted.rule.
func usesOfOmitted(t *testing.T, p goPackage) (mentions, tests int) {
	for _, file := range p.GoFiles {
		tree, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, file), nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(tree, func(n ast.Node) bool {
			if id, ok := n.(*ast.Ident); ok && id.Name == "omitted" {
				mentions++
			}
			if not, ok := n.(*ast.UnaryExpr); ok && not.Op == token.NOT {
				if rule, ok := not.X.(*ast.SelectorExpr); ok {
					if field, ok := rule.X.(*ast.SelectorExpr); ok && field.Sel.Name == "omitted" {
						tests++
					}
				}
			}
			return true
		})
	}
	return mentions, tests
}
