package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

const (
	module        = "github.com/holdfast-db/holdfast/"
	switchPackage = module + "sim/laboratory/active"
)

// rewriter finds the mutants of one file, and wraps each in a call of package active. Every line keeps its number.
type rewriter struct {
	name   string // relative to the module
	source string
	file   *token.File
	info   *types.Info

	mutants  []*mutant // of this file and the files before
	function string    // the function that is being visited
	edits    []edit
}

// edit replaces the source between two positions.
type edit struct {
	from, to token.Pos
	text     string
}

// rewrite returns the changed source, or "" if the file has no mutant.
func (r *rewriter) rewrite(tree *ast.File) string {
	for _, decl := range tree.Decls {
		if f, ok := decl.(*ast.FuncDecl); ok && f.Body != nil {
			r.function = functionName(f)
			ast.PreorderStack(f.Body, nil, r.visit)
		}
	}
	if len(r.edits) == 0 {
		return ""
	}
	r.insert(tree.Name.End(), fmt.Sprintf("; import mutation %q", switchPackage))
	slices.SortStableFunc(r.edits, func(a, b edit) int { return cmp.Compare(a.from, b.from) })
	var b strings.Builder
	from := tree.FileStart
	for _, e := range r.edits {
		b.WriteString(r.between(from, e.from) + e.text)
		from = e.to
	}
	return b.String() + r.between(from, tree.FileEnd)
}

func functionName(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return f.Name.Name
	}
	return strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*") + "." + f.Name.Name
}

func (r *rewriter) visit(node ast.Node, stack []ast.Node) bool {
	switch node := node.(type) {
	case *ast.IfStmt:
		if isGuard(node) {
			r.dropGuard(node, stack[len(stack)-1])
			r.shiftComparisons(node.Cond)
		}
	case *ast.CallExpr:
		r.mutateDiskCall(node, stack[len(stack)-1])
	}
	return true
}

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
	r.wrap(s.Cond, fmt.Sprintf("mutation.Guard(%d, ", n), ")")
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

// shiftComparisons moves the boundary of each comparison in a condition by one.
func (r *rewriter) shiftComparisons(condition ast.Expr) {
	switch e := ast.Unparen(condition).(type) {
	case *ast.UnaryExpr:
		r.shiftComparisons(e.X)
	case *ast.BinaryExpr:
		if e.Op == token.LAND || e.Op == token.LOR {
			r.shiftComparisons(e.X)
			r.shiftComparisons(e.Y)
		}
		if name := comparisons[e.Op]; name != "" {
			n := r.add(shiftedGuard, e, r.text(e))
			r.wrap(e, fmt.Sprintf("mutation.%s(%d, ", name, n), ")")
			r.edits = append(r.edits, edit{e.OpPos, e.OpPos + token.Pos(len(e.Op.String())), ","})
		}
	}
}

func (r *rewriter) mutateDiskCall(call *ast.CallExpr, parent ast.Node) {
	method := r.diskMethod(call)
	if method == nil {
		return
	}
	var before, after string
	if strings.HasPrefix(method.Name(), "Sync") {
		before = fmt.Sprintf("mutation.Sync(%d, func() error { return ", r.add(droppedSync, call, r.text(call)))
		after = " })"
	}
	switch {
	case discardsError(parent):
	case method.Signature().Results().Len() == 1:
		before = fmt.Sprintf("mutation.Error(%d, %s", r.add(ignoredError, call, r.text(call)), before)
		after += ")"
	default:
		before = "mutation.Results("
		after = fmt.Sprintf(").Ignore(%d)", r.add(ignoredError, call, r.text(call)))
	}
	if before != "" {
		r.wrap(call, before, after)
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

// add lists a mutant, and returns its number.
func (r *rewriter) add(k kind, at ast.Node, text string) int {
	m := &mutant{kind: k, file: r.name, function: r.function, text: text, occurrence: 1, line: r.file.Line(at.Pos()), number: len(r.mutants) + 1}
	for _, other := range r.mutants {
		if other.text == m.text && other.kind == m.kind && other.function == m.function && other.file == m.file {
			m.occurrence++
		}
	}
	r.mutants = append(r.mutants, m)
	return m.number
}

// wrap surrounds a node. Outer nodes are wrapped first, so an inner node's closing text goes before the earlier edits.
func (r *rewriter) wrap(node ast.Node, before, after string) {
	r.insert(node.Pos(), before)
	r.edits = slices.Insert(r.edits, 0, edit{node.End(), node.End(), after})
}

func (r *rewriter) insert(at token.Pos, text string) { r.edits = append(r.edits, edit{at, at, text}) }

func (r *rewriter) between(from, to token.Pos) string {
	return r.source[r.file.Offset(from):r.file.Offset(to)]
}

// text returns a node's source on one line.
func (r *rewriter) text(node ast.Node) string {
	return strings.Join(strings.Fields(r.between(node.Pos(), node.End())), " ")
}
