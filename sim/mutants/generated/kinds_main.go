package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// isGuard reports whether an if statement ends with a return, continue or break. An assertion ends with a panic.
func isGuard(s *ast.IfStmt) bool {
	if len(s.Body.List) == 0 {
		return false
	}
	switch s.Body.List[len(s.Body.List)-1].(type) {
	case *ast.ReturnStmt, *ast.BranchStmt:
		return true
	}
	return false
}

func (r *rewriter) dropGuard(s *ast.IfStmt, parent ast.Node) {
	text := r.text(s.Cond)
	if origin := errorOrigin(s, parent); origin != nil && text == "err != nil" {
		text = r.text(origin) + "; " + text
	}
	n := r.add(droppedGuard, s.Cond, text)
	r.call(n, "Guard", s.Cond)
}

// errorOrigin returns the assignment before a guard, if any. The assignment tells a function's tests of errors apart.
func errorOrigin(s *ast.IfStmt, parent ast.Node) ast.Stmt {
	if s.Init != nil {
		return s.Init
	}
	block, ok := parent.(*ast.BlockStmt)
	if !ok {
		return nil
	}
	if i := slices.Index(block.List, ast.Stmt(s)); i > 0 {
		if assignment, ok := block.List[i-1].(*ast.AssignStmt); ok {
			return assignment
		}
	}
	return nil
}

var comparisons = map[token.Token]string{token.LSS: "Less", token.LEQ: "AtMost", token.GTR: "Greater", token.GEQ: "AtLeast"}

// shiftGuard moves the boundary of a comparison by one, if the comparison is a term of a guard's condition.
func (r *rewriter) shiftGuard(e *ast.BinaryExpr, stack []ast.Node) {
	name := comparisons[e.Op]
	if name == "" || !isTermOfGuard(stack) {
		return
	}
	n := r.add(shiftedGuard, e, r.text(e))
	r.call(n, name, e)
	r.edits = append(r.edits, edit{n, e.OpPos, e.OpPos + token.Pos(len(e.Op.String())), ","})
}

// isTermOfGuard reports whether only logical operators and parentheses lie between a node and a guard.
func isTermOfGuard(stack []ast.Node) bool {
	for _, ancestor := range slices.Backward(stack) {
		switch ancestor := ancestor.(type) {
		case *ast.IfStmt:
			return isGuard(ancestor)
		case *ast.ParenExpr, *ast.UnaryExpr:
		case *ast.BinaryExpr:
			if !isLogical(ancestor) {
				return false
			}
		default:
			return false
		}
	}
	return false
}

func isLogical(e *ast.BinaryExpr) bool { return e.Op == token.LAND || e.Op == token.LOR }

func (r *rewriter) mutateDiskCall(call *ast.CallExpr, parent ast.Node) {
	method := r.diskMethod(call)
	if method == nil {
		return
	}
	var sync int
	if strings.HasPrefix(method.Name(), "Sync") {
		sync = r.add(droppedSync, call, r.text(call))
	}
	switch {
	case discardsError(parent):
	case method.Signature().Results().Len() == 1:
		r.call(r.add(ignoredError, call, r.text(call)), "Error", call)
	default:
		n := r.add(ignoredError, call, r.text(call))
		r.wrap(n, call, "mutation.Results(", fmt.Sprintf(").Ignore(%d)", n))
	}
	if sync != 0 {
		r.wrap(sync, call, fmt.Sprintf("mutation.Sync(%d, func() error { return ", sync), " })")
	}
}

// diskMethod returns the method of vfs.FS or vfs.File that a call invokes, or nil. Close is omitted, because the
// contract of vfs gives its error no meaning.
func (r *rewriter) diskMethod(call *ast.CallExpr) *types.Func {
	selector, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return nil
	}
	method, ok := r.info.Uses[selector.Sel].(*types.Func)
	if !ok || method.Signature().Recv() == nil || method.Name() == "Close" {
		return nil
	}
	switch method.Signature().Recv().Type().String() {
	case module + "internal/disk.FS", module + "internal/disk.File", "io.ReaderAt", "io.WriterAt":
		return method
	}
	return nil
}

// discardsError reports whether the statement around a call already ignores the call's error.
func discardsError(parent ast.Node) bool {
	switch s := parent.(type) {
	case *ast.ExprStmt, *ast.DeferStmt:
		return true
	case *ast.AssignStmt:
		return len(s.Rhs) == 1 && types.ExprString(s.Lhs[len(s.Lhs)-1]) == "_"
	}
	return false
}
