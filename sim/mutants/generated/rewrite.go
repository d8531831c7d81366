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
	tree   *ast.File
	pkg    *types.Package
	info   *types.Info

	earlier  int // the number of mutants in the files before
	mutants  []*mutant
	function string // the function that is being visited
	edits    []edit
}

// edit replaces the source between two positions, if the build has the mutant with that number.
type edit struct {
	number   int // 0 for an edit that changes no behavior, and that every rewritten file gets
	from, to token.Pos
	text     string
}

// find lists the file's mutants and their edits.
func (r *rewriter) find() {
	for _, decl := range r.tree.Decls {
		if f, ok := decl.(*ast.FuncDecl); ok && f.Body != nil {
			r.function = functionName(f)
			ast.PreorderStack(f.Body, nil, r.visit)
		}
	}
	r.insert(0, r.tree.Name.End(), fmt.Sprintf("; import mutation %q", switchPackage))
}

// rewrite returns the source with the chosen mutants, or "" if the file has none of them. The other mutants are left
// out, because their calls would slow the runs, and cause allocations that tests count.
func (r *rewriter) rewrite(chosen map[int]bool) string {
	if !slices.ContainsFunc(r.edits, func(e edit) bool { return chosen[e.number] }) {
		return ""
	}
	edits := filter(r.edits, func(e edit) bool { return e.number == 0 || chosen[e.number] })
	slices.SortStableFunc(edits, func(a, b edit) int { return cmp.Compare(a.from, b.from) })
	var b strings.Builder
	from := r.tree.FileStart
	for _, e := range edits {
		b.WriteString(r.between(from, e.from) + e.text)
		from = e.to
	}
	return b.String() + r.between(from, r.tree.FileEnd)
}

func functionName(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return f.Name.Name
	}
	return strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*") + "." + f.Name.Name
}

func (r *rewriter) visit(node ast.Node, stack []ast.Node) bool {
	if len(stack) == 0 {
		return true
	}
	// A shifted guard takes its node apart, so the other mutants of that node must be wrapped around the shifted guard.
	r.mutateForEstimate(node, stack)
	parent := stack[len(stack)-1]
	switch node := node.(type) {
	case *ast.IfStmt:
		if isGuard(node) {
			r.dropGuard(node, parent)
		}
	case *ast.BinaryExpr:
		r.shiftGuard(node, stack)
	case *ast.CallExpr:
		r.mutateDiskCall(node, parent)
	}
	return true
}

// add lists a mutant, and returns its number.
func (r *rewriter) add(k kind, at ast.Node, text string) int {
	m := &mutant{kind: k, file: r.name, function: r.function, text: text, occurrence: 1, line: r.file.Line(at.Pos())}
	m.number = r.earlier + len(r.mutants) + 1
	for _, other := range r.mutants {
		if other.text == m.text && other.kind == m.kind && other.function == m.function {
			m.occurrence++
		}
	}
	r.mutants = append(r.mutants, m)
	return m.number
}

// call makes a node the argument of a function of package active.
func (r *rewriter) call(number int, function string, node ast.Node) {
	r.wrap(number, node, fmt.Sprintf("mutation.%s(%d, ", function, number), ")")
}

// wrap surrounds a node. Outer nodes are wrapped first, so an inner node's closing text goes before the earlier edits.
func (r *rewriter) wrap(number int, node ast.Node, before, after string) {
	r.insert(number, node.Pos(), before)
	r.edits = slices.Insert(r.edits, 0, edit{number, node.End(), node.End(), after})
}

func (r *rewriter) insert(number int, at token.Pos, text string) {
	r.edits = append(r.edits, edit{number, at, at, text})
}

func (r *rewriter) between(from, to token.Pos) string {
	return r.source[r.file.Offset(from):r.file.Offset(to)]
}

// text returns a node's source on one line.
func (r *rewriter) text(node ast.Node) string {
	return strings.Join(strings.Fields(r.between(node.Pos(), node.End())), " ")
}
