package redirect

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// alias is the name of package simos in a rewritten file.
const alias = "holdfast_simos"

// Refusal is a piece of code that the simulated disk can't model.
type Refusal struct {
	File string `json:"file"`
	Line int    `json:"line"`
	What string `json:"what"`
	// Trappable reports that the rewritten code fails the test before it makes the call.
	Trappable bool `json:"trappable"`
}

// rewriter changes the text of one file. No edit adds or removes a line.
type rewriter struct {
	positions *token.FileSet
	// functions has the functions of the packages with a rule, as in "os.Open".
	functions map[string]bool
	imports   map[string]*ast.ImportSpec // of the packages with a rule, by their names in the file
	needed    map[*ast.ImportSpec]bool   // the imports that are still used after the edits
	edits     []edit
	refusals  []Refusal
}

type edit struct {
	from, to token.Pos
	text     string
}

// rewrite returns a file with its file calls redirected, and with a trap before each refused call.
func rewrite(name string, text []byte, functions map[string]bool) ([]byte, []Refusal, error) {
	r := &rewriter{positions: token.NewFileSet(), functions: functions, imports: map[string]*ast.ImportSpec{}, needed: map[*ast.ImportSpec]bool{}}
	file, err := parser.ParseFile(r.positions, name, text, parser.ParseComments)
	if err != nil {
		return nil, nil, err
	}
	for _, spec := range file.Imports {
		r.noteImport(spec)
	}
	for _, group := range file.Comments {
		for _, comment := range group.List {
			r.noteLinkname(comment)
		}
	}
	ast.PreorderStack(file, nil, func(node ast.Node, parents []ast.Node) bool {
		if selector, ok := node.(*ast.SelectorExpr); ok {
			r.visit(selector, parents)
		}
		return true
	})
	if r.edits == nil {
		return text, r.refusals, nil
	}
	r.insert(file.Name.End(), fmt.Sprintf("; import %s %q", alias, standInPackage))
	for _, spec := range r.imports {
		if !r.needed[spec] {
			r.edits = append(r.edits, edit{spec.Pos(), spec.Path.Pos(), " _ "})
		}
	}
	return r.apply(text, file.FileStart), r.refusals, nil
}

func importPath(spec *ast.ImportSpec) string {
	imported, _ := strconv.Unquote(spec.Path.Value) // the parser has checked the literal
	return imported
}

func (r *rewriter) noteImport(spec *ast.ImportSpec) {
	imported := importPath(spec)
	_, hasRule := ruleOf(imported)
	switch {
	case imported == "C":
		r.refuse(spec, nil, "cgo")
	case !hasRule:
	case spec.Name == nil:
		r.imports[path.Base(imported)] = spec
	case spec.Name.Name == ".":
		r.refuse(spec, nil, "a dot import of "+imported)
	default:
		r.imports[spec.Name.Name] = spec
	}
}

var linkname = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^//go:linkname\s+\S+\s+((?:\S*/)?\w+)\.(\S+)`) })

// noteLinkname refuses a directive that reaches a package with a rule, because that access needs no import.
func (r *rewriter) noteLinkname(comment *ast.Comment) {
	target := linkname().FindStringSubmatch(comment.Text)
	if target == nil {
		return
	}
	imported, name := target[1], target[2]
	if rule, hasRule := ruleOf(imported); hasRule && !rule.isHarmless(name) {
		r.refuse(comment, nil, "go:linkname to "+imported+"."+name)
	}
}

func (r *rewriter) visit(selector *ast.SelectorExpr, parents []ast.Node) {
	qualifier, ok := selector.X.(*ast.Ident)
	if !ok || r.imports[qualifier.Name] == nil || qualifier.Obj != nil { // Obj is a local declaration that hides the import
		return
	}
	spec, name := r.imports[qualifier.Name], selector.Sel.Name
	rule, _ := ruleOf(importPath(spec))
	qualified := importPath(spec) + "." + name
	switch standIn := rule.standIn(name); {
	case name == "Mmap" && !mapsReadOnly(parents[len(parents)-1]):
		r.refuse(selector, parents, path.Base(qualified)+" of a mapping that may be writable")
	case standIn != "":
		r.edits = append(r.edits, edit{qualifier.Pos(), qualifier.End(), alias}, edit{selector.Sel.Pos(), selector.End(), standIn})
		return
	case r.functions[qualified] && !rule.isHarmless(name), name == "Stat_t": // FileInfo.Sys has no Stat_t
		r.refuse(selector, parents, path.Base(qualified))
	}
	r.needed[spec] = true
}

// mapsReadOnly reports whether a node is a call of Mmap whose protection is the constant PROT_READ.
func mapsReadOnly(node ast.Node) bool {
	call, ok := node.(*ast.CallExpr)
	if !ok || len(call.Args) != 5 {
		return false
	}
	protection, ok := call.Args[3].(*ast.SelectorExpr)
	return ok && protection.Sel.Name == "PROT_READ"
}

func (r *rewriter) refuse(node ast.Node, parents []ast.Node, what string) {
	statement := enclosingStatement(parents)
	if statement != nil {
		r.insert(statement.Pos(), fmt.Sprintf("%s.Trap(%q); ", alias, what))
	}
	position := r.positions.Position(node.Pos())
	r.refusals = append(r.refusals, Refusal{position.Filename, position.Line, what, statement != nil})
}

// enclosingStatement returns the innermost parent before which a trap can stand, or nil.
func enclosingStatement(parents []ast.Node) ast.Stmt {
	for i := len(parents) - 1; i > 0; i-- {
		var list []ast.Stmt
		switch outer := parents[i-1].(type) {
		case *ast.BlockStmt:
			list = outer.List
		case *ast.CaseClause:
			list = outer.Body
		case *ast.CommClause:
			list = outer.Body
		}
		switch statement := parents[i].(type) {
		case *ast.CaseClause, *ast.CommClause:
		case *ast.LabeledStmt: // a goto would skip the trap
			return nil
		case ast.Stmt:
			if slices.Contains(list, statement) {
				return statement
			}
		}
	}
	return nil
}

func (r *rewriter) insert(at token.Pos, text string) { r.edits = append(r.edits, edit{at, at, text}) }

func (r *rewriter) apply(text []byte, start token.Pos) (result []byte) {
	slices.SortStableFunc(r.edits, func(a, b edit) int { return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(a.to, b.to)) })
	done := start
	for _, e := range r.edits {
		result = append(result, text[done-start:e.from-start]...)
		result = append(result, e.text...)
		done = e.to
	}
	return append(result, text[done-start:]...)
}

// systemCall matches the instructions that enter the kernel, and the symbols of package syscall.
var systemCall = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\b(SYSCALL|SYSENTER|SVC|SWI|ECALL|INT\s+\$0x80)\b|\bsyscall·`)
})

// assemblyRefusals returns the system calls of an assembly file. Other assembly, such as a checksum, stays as it is.
func assemblyRefusals(name, text string) (refusals []Refusal) {
	for i, line := range strings.Split(text, "\n") {
		if code, _, _ := strings.Cut(line, "//"); systemCall().MatchString(code) {
			refusals = append(refusals, Refusal{File: name, Line: i + 1, What: "a system call in assembly"})
		}
	}
	return refusals
}
