package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"testing"
)

// A header such as `if errors.As(err, &unknown); applied > 0` reads as a test of the statement's result, and isn't one.
func TestHeadersTestTheirStatement(t *testing.T) {
	for _, at := range readTree(t).unrelated {
		t.Errorf("%s: the condition reads nothing that this statement assigns; move the statement to its own line", at)
	}
}

// unrelatedStatements returns the statements in the headers of if and switch that assign nothing that the condition
// reads. A call assigns nothing. A switch's condition is its tag and its cases.
func unrelatedStatements(file *ast.File) (found []ast.Stmt) {
	for n := range ast.Preorder(file) {
		statement, conditions := header(n)
		if statement == nil {
			continue
		}
		related := slices.ContainsFunc(assigned(statement), func(target ast.Expr) bool {
			return slices.ContainsFunc(conditions, func(condition ast.Node) bool { return reads(condition, target) })
		})
		if !related {
			found = append(found, statement)
		}
	}
	return found
}

// header returns the statement and the conditions of an if or a switch, and nil for any other node.
func header(n ast.Node) (statement ast.Stmt, conditions []ast.Node) {
	switch n := n.(type) {
	case *ast.IfStmt:
		return n.Init, []ast.Node{n.Cond}
	case *ast.TypeSwitchStmt:
		return n.Init, []ast.Node{n.Assign}
	case *ast.SwitchStmt:
		if n.Tag != nil {
			conditions = append(conditions, n.Tag)
		}
		for _, clause := range n.Body.List {
			for _, value := range clause.(*ast.CaseClause).List {
				conditions = append(conditions, value)
			}
		}
		return n.Init, conditions
	}
	return nil, nil
}

func assigned(statement ast.Stmt) []ast.Expr {
	switch statement := statement.(type) {
	case *ast.AssignStmt:
		return statement.Lhs
	case *ast.IncDecStmt:
		return []ast.Expr{statement.X}
	}
	return nil
}

// reads reports whether target occurs in condition as it is written. The field x.err is not the variable err.
func reads(condition ast.Node, target ast.Expr) (found bool) {
	want := types.ExprString(target)
	ast.Inspect(condition, func(n ast.Node) bool {
		if expr, ok := n.(ast.Expr); ok && types.ExprString(expr) == want {
			found = true
		}
		if selector, ok := n.(*ast.SelectorExpr); ok {
			found = found || reads(selector.X, target)
			return false
		}
		return !found
	})
	return found
}

func TestUnrelatedStatementsAreFound(t *testing.T) {
	for code, want := range map[string]int{
		"if ok {}":                                     0,
		"if err := f(); err != nil {}":                 0,
		"if v, ok := m[k]; ok {}":                      0,
		"if s.n++; s.n > limit {}":                     0,
		"if m[k] += n; m[k] > limit {}":                0,
		"if s.log = open(); s.log.empty() {}":          0,
		"switch n := f(); n {}":                        0,
		"switch n := f(); { case ok: case n > 0: }":    0,
		"switch v := f(); v.(type) {}":                 0,
		"switch v := f(); w := v.(type) {}":            0,
		"if errors.As(err, &unknown); applied > 0 {}":  1,
		"if s.flush(); s.empty() {}":                   1,
		"if slots <- 1; len(slots) > 1 {}":             1,
		"if n++; ok {}":                                1,
		"if s.a = 1; s.b {}":                           1,
		"if s.a = 1; s.valid() {}":                     1,
		"if m[i] = 1; m[j] > 0 {}":                     1,
		"if err := f(); s.err == nil {}":               1,
		"if err := f(); first == nil { first = err }":  1,
		"if n := f(); ok {} else if n > 0 {}":          1,
		"if ok {} else if f(); done {}":                1,
		"switch f(); { case ok: }":                     1,
		"switch n := f(); kind { case 1: use(n) }":     1,
		"switch f(); v.(type) {}":                      1,
		"if f(); ok { go func() { if g(); ok {} }() }": 2,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; func _() { "+code+" }", 0)
		if err != nil {
			t.Fatalf("%s: %v", code, err)
		}
		if got := len(unrelatedStatements(file)); got != want {
			t.Errorf("%s: %d unrelated statements, want %d", code, got, want)
		}
	}
}
