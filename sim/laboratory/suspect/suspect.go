// Package suspect finds code that breaks the rules of determinism in a protocol's sources. Repeating a run doesn't reveal
// all such code: with votes in a global variable, for example, a term has two leaders in every repetition.
//
// The package reads one Go package without its imports, and misses changes through a method or a copied reference.
package suspect

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// InDir is [In] for the Go files of a directory, except tests.
func InDir(dir string) (string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", err
	}
	code := map[string][]byte{}
	for _, e := range entries {
		name := e.Name()
		if e.IsDir() || path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") || name[0] == '.' || name[0] == '_' {
			continue
		}
		name = filepath.Join(dir, name)
		if code[name], err = os.ReadFile(name); err != nil {
			return "", err
		}
	}
	return In(code), nil
}

// In describes the first offense in a package's files, which are given by name, or returns "".
func In(code map[string][]byte) string {
	positions := token.NewFileSet()
	var files []*ast.File
	for _, name := range slices.Sorted(maps.Keys(code)) {
		if file, err := parser.ParseFile(positions, name, code[name], 0); err == nil {
			files = append(files, file)
		}
	}
	s := resolvedNames{}
	config := types.Config{Importer: emptyImports{}, Error: func(error) {}}
	_, _ = config.Check("protocol", positions, files, &types.Info{Uses: s}) // every imported name is an error
	for _, file := range files {
		for _, declaration := range file.Decls {
			if f, ok := declaration.(*ast.FuncDecl); ok && f.Recv == nil && f.Name.Name == "init" {
				continue
			}
			for node := range ast.Preorder(declaration) {
				if offense := s.offense(node); offense != "" {
					at := positions.Position(node.Pos())
					return fmt.Sprintf("%s:%d %s", at.Filename, at.Line, offense)
				}
			}
		}
	}
	return ""
}

// emptyImports lets the type checker resolve a package's own names without loading other packages.
type emptyImports struct{}

func (emptyImports) Import(name string) (*types.Package, error) {
	p := types.NewPackage(name, path.Base(strings.TrimSuffix(name, "/v2")))
	p.MarkComplete()
	return p, nil
}

// resolvedNames maps each use of a name to its declaration.
type resolvedNames map[*ast.Ident]types.Object

func (s resolvedNames) offense(node ast.Node) string {
	var changed []ast.Expr
	switch n := node.(type) {
	case *ast.GoStmt:
		return "starts a goroutine; do the work during the simulator's call"
	case *ast.IncDecStmt:
		changed = append(changed, n.X)
	case *ast.AssignStmt:
		changed = n.Lhs
	case *ast.CallExpr:
		if name, ok := n.Fun.(*ast.Ident); ok && len(n.Args) > 0 && slices.Contains([]string{"clear", "copy", "delete"}, name.Name) {
			changed = n.Args[:1]
		} else if function, ok := n.Fun.(*ast.SelectorExpr); ok {
			return s.forbiddenCall(function)
		}
	}
	for _, target := range changed {
		if name := s.global(target); name != "" {
			return "changes the global variable " + name + ", which all members share; make the variable a field of your node"
		}
	}
	return ""
}

var clockFunctions = strings.Fields("Now Since Until Sleep After AfterFunc Tick NewTimer NewTicker")

func (s resolvedNames) forbiddenCall(function *ast.SelectorExpr) string {
	qualifier, _ := function.X.(*ast.Ident)
	p, ok := s[qualifier].(*types.PkgName)
	switch name := function.Sel.Name; {
	case !ok:
	case p.Imported().Path() == "time" && slices.Contains(clockFunctions, name):
		return "calls time." + name + ", but the real clock doesn't follow simulated time; count the calls of Tick"
	case p.Imported().Name() == "rand" && !strings.HasPrefix(name, "New"):
		return "calls rand." + name + ", which differs between runs; use Host.Rand"
	}
	return ""
}

// global returns the name of the package's variable that contains the target of an assignment, or "".
func (s resolvedNames) global(target ast.Expr) string {
	switch e := ast.Unparen(target).(type) {
	case *ast.IndexExpr:
		return s.global(e.X)
	case *ast.SelectorExpr:
		return s.global(e.X)
	case *ast.SliceExpr:
		return s.global(e.X)
	case *ast.StarExpr:
		return s.global(e.X)
	case *ast.Ident:
		if v, ok := s[e].(*types.Var); ok && v.Parent() == v.Pkg().Scope() {
			return e.Name
		}
	}
	return ""
}
