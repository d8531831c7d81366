package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// Mutants share one build (mutant schemata). Each function that a mutant changes begins with
// a guarded copy of the changed function, and a variable chooses the mutant at run time:
//
//	func (n *Node) f(i int) bool {
//		if activeMutant == "6" { return func(i int) bool { changed body }(i) }
//		original body
//	}

const mutantVariable = "ACTIVE_MUTANT"

const switchFile = "package %s\n\nimport \"os\"\n\nvar activeMutant = os.Getenv(%q)\n"

// source is a parsed Go file.
type source struct {
	text      string
	tree      *ast.File
	functions []*ast.FuncDecl // those with a body
}

func parseSource(name, text string) (*source, error) {
	tree, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	s := &source{text: text, tree: tree}
	for _, d := range tree.Decls {
		if f, ok := d.(*ast.FuncDecl); ok && f.Body != nil {
			s.functions = append(s.functions, f)
		}
	}
	return s, nil
}

func readSource(root, file string) (*source, error) {
	b, err := os.ReadFile(filepath.Join(root, filepath.FromSlash(file)))
	if err != nil {
		return nil, err
	}
	return parseSource(file, string(b))
}

func (s *source) between(from, to token.Pos) string {
	return s.text[from-s.tree.FileStart : to-s.tree.FileStart]
}

func (s *source) body(i int) string {
	b := s.functions[i].Body
	return s.between(b.Pos(), b.End())
}

// withBodies returns the file with the body of each function replaced.
func (s *source) withBodies(body func(i int) string) string {
	var b strings.Builder
	from := s.tree.FileStart
	for i, f := range s.functions {
		b.WriteString(s.between(from, f.Body.Pos()) + body(i))
		from = f.Body.End()
	}
	return b.String() + s.between(from, s.tree.FileEnd)
}

// guard returns the statement that runs function i of a mutant's file, or false if a function
// literal can't take the function's place.
func (s *source) guard(id string, i int) (string, bool) {
	f := s.functions[i]
	var arguments []string
	for _, p := range f.Type.Params.List {
		if len(p.Names) == 0 {
			return "", false
		}
		for _, name := range p.Names {
			if name.Name == "_" {
				return "", false
			}
			arguments = append(arguments, name.Name)
		}
		if _, variadic := p.Type.(*ast.Ellipsis); variadic {
			arguments[len(arguments)-1] += "..."
		}
	}
	call := fmt.Sprintf("func%s(%s)", s.between(f.Type.Params.Pos(), f.End()), strings.Join(arguments, ", "))
	statement := "return " + call
	if f.Type.Results == nil {
		statement = call + "; return"
	}
	// The line directives make compiler errors and stack traces name the mutant.
	return fmt.Sprintf("/*line mutant-%s:1*/if activeMutant == %q { %s };", id, id, statement), !strings.Contains(call, "recover()")
}

// function identifies a function by its position in a file.
type function struct {
	file  string
	index int
}

// guards returns a guard for each function that a mutant changes. It returns nil if the mutant
// needs a build of its own, as when it changes more than function bodies.
func (m *mutant) guards(root string) map[function]string {
	changed, err := m.apply(root)
	if err != nil {
		return nil // its own build reports the error
	}
	guards, none := map[function]string{}, func(int) string { return "" }
	for file, text := range changed {
		before, err := readSource(root, file)
		if err != nil {
			return nil
		}
		after, err := parseSource(file, text)
		if err != nil || before.withBodies(none) != after.withBodies(none) {
			return nil
		}
		for i := range before.functions {
			if before.body(i) == after.body(i) {
				continue
			}
			guard, ok := after.guard(m.id, i)
			if !ok {
				return nil
			}
			guards[function{file, i}] = guard
		}
	}
	return guards
}

// share returns the files of the shared build, and the ids of the mutants in it.
func share(root string, list []mutant) (files map[string]string, ids map[string]bool, err error) {
	files, ids = map[string]string{}, map[string]bool{}
	guards := map[function]string{}
	for i := range list {
		for f, guard := range list[i].guards(root) {
			guards[f] += guard
			ids[list[i].id] = true
		}
	}
	for f := range guards {
		if files[f.file] != "" {
			continue
		}
		s, err := readSource(root, f.file)
		if err != nil {
			return nil, nil, err
		}
		files[f.file] = s.withBodies(func(i int) string {
			line := 1 + strings.Count(s.between(s.tree.FileStart, s.functions[i].Body.Pos()), "\n")
			return fmt.Sprintf("{%s/*line %s:%d*/%s", guards[function{f.file, i}], path.Base(f.file), line, s.body(i)[1:])
		})
		files[path.Join(path.Dir(f.file), "active_mutant.go")] = fmt.Sprintf(switchFile, s.tree.Name.Name, mutantVariable)
	}
	return files, ids, nil
}
