package lab

import (
	"fmt"
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// function is a lab's function in the production code.
type function struct {
	name string
	head string // comment and signature
	body string // with its braces
}

// split is a package without some of its functions.
type split struct {
	// changed has the files that had the functions, by their names in the module.
	changed   map[string][]byte
	functions []function
}

// strip removes the lab's functions from the sources. The functions are returned in the lab's order.
func (l *Lab) strip(sources fs.FS) (*split, error) {
	names, err := fs.Glob(sources, l.Package+"/*.go")
	if err != nil {
		return nil, err
	}
	s := &split{changed: map[string][]byte{}, functions: make([]function, len(l.Functions))}
	for _, name := range names {
		text, err := fs.ReadFile(sources, name)
		if err != nil {
			return nil, err
		}
		if err := l.stripFile(s, name, string(text)); err != nil {
			return nil, err
		}
	}
	for i, f := range s.functions {
		if f.name == "" {
			return nil, fmt.Errorf("lab %s: package %s has no function %s", l.Name, l.Package, l.Functions[i])
		}
	}
	return s, nil
}

func (l *Lab) stripFile(s *split, name, text string) error {
	file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	between := func(from, to token.Pos) string { return text[from-file.FileStart : to-file.FileStart] }
	rest, from := "", file.FileStart
	for _, d := range file.Decls {
		f, ok := d.(*ast.FuncDecl)
		if !ok {
			continue
		}
		i := slices.Index(l.Functions, qualifiedName(f))
		if i < 0 {
			continue
		}
		start := f.Pos()
		if f.Doc != nil {
			start = f.Doc.Pos()
		}
		s.functions[i] = function{f.Name.Name, between(start, f.Body.Pos()), between(f.Body.Pos(), f.End())}
		rest += between(from, start) + fmt.Sprintf("// %s is in %s.", f.Name.Name, path.Base(l.File()))
		from = f.End()
	}
	if rest != "" {
		s.changed[name], err = withoutUnusedImports(name, rest+between(from, file.FileEnd))
	}
	return err
}

func qualifiedName(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return f.Name.Name
	}
	receiver := f.Recv.List[0].Type
	if pointer, ok := receiver.(*ast.StarExpr); ok {
		receiver = pointer.X
	}
	return fmt.Sprintf("%v.%s", receiver, f.Name.Name)
}

// withoutUnusedImports formats a file, and drops the imports that only the removed functions used.
func withoutUnusedImports(name, text string) ([]byte, error) {
	file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	used := map[string]bool{}
	ast.Inspect(file, func(n ast.Node) bool {
		if selector, ok := n.(*ast.SelectorExpr); ok {
			if x, ok := selector.X.(*ast.Ident); ok {
				used[x.Name] = true
			}
		}
		return true
	})
	for _, d := range slices.Backward(file.Decls) {
		group, ok := d.(*ast.GenDecl)
		if !ok || group.Tok != token.IMPORT {
			continue
		}
		var unused []ast.Node
		for _, spec := range group.Specs {
			if i := spec.(*ast.ImportSpec); i.Name == nil && !used[path.Base(strings.TrimSuffix(importPath(i), "/v2"))] {
				unused = append(unused, i)
			}
		}
		if len(unused) == len(group.Specs) {
			unused = []ast.Node{group}
		}
		for _, n := range slices.Backward(unused) {
			text = text[:n.Pos()-file.FileStart] + strings.TrimLeft(text[n.End()-file.FileStart:], "\r\n")
		}
	}
	return format.Source([]byte(text))
}

func importPath(i *ast.ImportSpec) string {
	name, _ := strconv.Unquote(i.Path.Value) // the parser has checked the literal
	return name
}

// unwritten begins the panic of a function that the student has not written yet.
const unwritten = "not written yet: "

// stubs returns the student's file as a new workspace has it.
func (l *Lab) stubs(s *split) ([]byte, error) {
	text := fmt.Sprintf("// Lab %s: see %s. Only this file is graded. You may add imports and functions.\n\npackage %s\n", l.Name, HandoutFile, l.Package)
	for _, f := range s.functions {
		text += fmt.Sprintf("\n%s{\npanic(%q)\n}\n", f.head, unwritten+f.name)
	}
	return format.Source([]byte(text))
}
