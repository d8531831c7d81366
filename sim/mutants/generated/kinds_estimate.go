package main

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"slices"
)

// mutateForEstimate adds the mutants of the estimate's kinds that change a node. The stack has the node's ancestors.
func (r *rewriter) mutateForEstimate(node ast.Node, stack []ast.Node) {
	if slices.ContainsFunc(stack, exempt) {
		return
	}
	switch node := node.(type) {
	case *ast.SwitchStmt:
		r.nameTag(node)
	case *ast.AssignStmt:
		if node.Tok != token.DEFINE && types.ExprString(node.Lhs[0]) != "_" {
			r.deleteAssignment(node, stack[len(stack)-1])
		}
	case *ast.IncDecStmt:
		r.deleteAssignment(node, stack[len(stack)-1])
	case ast.Expr:
		r.dropCase(node, stack)
		r.dropOperand(node, stack[len(stack)-1])
		r.raiseConstant(node, stack)
	}
}

// exempt reports whether a node has no mutants inside. An assertion does nothing in a correct program, and the other
// nodes need constants.
func exempt(node ast.Node) bool {
	switch node := node.(type) {
	case *ast.IfStmt:
		return node.Else == nil && len(node.Body.List) == 1 && panics(node.Body.List[0])
	case *ast.GenDecl:
		return node.Tok != token.VAR
	case *ast.ArrayType:
		return true
	}
	return panics(node)
}

func panics(node ast.Node) bool {
	statement, ok := node.(*ast.ExprStmt)
	if !ok {
		return false
	}
	call, ok := statement.X.(*ast.CallExpr)
	return ok && types.ExprString(call.Fun) == "panic"
}

// deleteAssignment omits the statements in the header of an if, a for or a switch.
func (r *rewriter) deleteAssignment(s ast.Stmt, parent ast.Node) {
	switch parent.(type) {
	case *ast.BlockStmt, *ast.CaseClause:
		n := r.add(deletedAssignment, s, r.text(s))
		r.wrap(n, s, fmt.Sprintf("if mutation.Guard(%d, true) { ", n), " }")
	}
}

// hasFreeHeader reports whether a switch has a tag, and room in its header for a variable that holds the tag.
func hasFreeHeader(s *ast.SwitchStmt) bool { return s.Tag != nil && s.Init == nil }

// nameTag begins to turn a switch on a value into a switch on conditions, which dropCase completes.
func (r *rewriter) nameTag(s *ast.SwitchStmt) {
	if hasFreeHeader(s) {
		r.wrap(0, s.Tag, "mutationTag := ", ";")
	}
}

// switchOf returns the switch that has an expression as a case, or nil. The stack has the expression's ancestors.
func switchOf(stack []ast.Node) *ast.SwitchStmt {
	if _, ok := stack[len(stack)-1].(*ast.CaseClause); !ok {
		return nil
	}
	s, _ := stack[len(stack)-3].(*ast.SwitchStmt)
	return s
}

func (r *rewriter) dropCase(e ast.Expr, stack []ast.Node) {
	s := switchOf(stack)
	if s == nil || s.Tag != nil && !hasFreeHeader(s) {
		return
	}
	r.call(r.add(droppedCase, e, r.text(e)), "Guard", e)
	if s.Tag != nil {
		r.wrap(0, e, "mutationTag == (", ")")
	}
}

// dropOperand makes an operand of || false, or an operand of && true. A chain such as a || b || c has three operands.
func (r *rewriter) dropOperand(e ast.Expr, parent ast.Node) {
	whole, ok := parent.(*ast.BinaryExpr)
	if !ok || !isLogical(whole) {
		return
	}
	if chain, ok := e.(*ast.BinaryExpr); ok && chain.Op == whole.Op {
		return
	}
	n := r.add(droppedOperand, e, r.text(e)+" in "+r.text(whole))
	if whole.Op == token.LOR {
		r.call(n, "Guard", e)
	} else {
		r.call(n, "Force", e)
	}
}

// raiseConstant adds 1 to a constant integer, such as 0, len(magic) or headerBytes+4.
func (r *rewriter) raiseConstant(e ast.Expr, stack []ast.Node) {
	parent := stack[len(stack)-1]
	if !r.isQuantity(e) || switchOf(stack) != nil || r.needsConstant(e, parent) {
		return
	}
	nameable := true
	name := types.TypeString(types.Default(r.info.TypeOf(e)), func(pkg *types.Package) string {
		if pkg == r.pkg {
			return ""
		}
		nameable = r.info.Scopes[r.tree].Lookup(pkg.Name()) != nil
		return pkg.Name()
	})
	if nameable {
		r.call(r.add(raisedConstant, e, r.text(e)+" in "+r.context(stack)), "Raise["+name+"]", e)
	}
}

// isQuantity reports whether an expression is a constant integer. A named constant of a type of the module is an
// enumerator, whose successor is another thing rather than a wrong amount.
func (r *rewriter) isQuantity(e ast.Expr) bool {
	known := r.info.Types[e]
	if known.Value == nil || known.Value.Kind() != constant.Int {
		return false
	}
	if basic, ok := known.Type.Underlying().(*types.Basic); !ok || basic.Info()&types.IsInteger == 0 {
		return false
	}
	if selector, ok := e.(*ast.SelectorExpr); ok {
		e = selector.Sel
	}
	name, ok := e.(*ast.Ident)
	if !ok {
		return true
	}
	_, enumerator := r.info.Uses[name].Type().(*types.Named)
	return !enumerator
}

// needsConstant reports whether a variable can't replace a constant: a part of a larger constant, or an array's key.
func (r *rewriter) needsConstant(e ast.Expr, parent ast.Node) bool {
	switch parent := parent.(type) {
	case *ast.KeyValueExpr:
		return parent.Key == e
	case ast.Expr:
		return r.info.Types[parent].Value != nil
	}
	return false
}

// context returns the text of a node's parent, which tells the constants of a function apart.
func (r *rewriter) context(stack []ast.Node) string {
	const runesMax = 100
	return fmt.Sprintf("%.*s", runesMax, r.text(stack[len(stack)-1]))
}
