package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/sim/internal/corpus"
	"github.com/holdfast-db/holdfast/sim/laboratory/counters"
)

// source lists the targets in the engine's code.
type source struct {
	blocks []block
	calls  []string // the calls that change the disk, outside excluded functions, such as "wal/log.go:248 sync"
}

type block struct {
	pkg, name string
	count     *uint32
	// excluded is set in a function of exclusions.txt, and assertion if the block only panics.
	excluded, assertion bool
}

// diskCall matches the methods of vfs that change the disk. The engine calls its file systems fs or FS.
var diskCall = regexp.MustCompile(`\b(?:fs|FS)\.(Create|Rename|Remove)$|\.(Mkdir)All$|\.(Write)At$|\.(Sync)Data$|\.(SyncDir|Truncate|Allocate)$`)

// readExclusions returns a key, "FILE FUNCTION", for each excluded function.
func readExclusions() (map[string]bool, error) {
	lines, err := corpus.ReadLines(home + "/exclusions.txt")
	keys := map[string]bool{}
	for _, line := range lines {
		words := strings.Fields(line)
		for _, function := range words[1:] {
			keys[words[0]+" "+function] = true
		}
	}
	return keys, err
}

func readSource(files []counters.File) (*source, error) {
	exclusions, err := readExclusions()
	if err != nil {
		return nil, err
	}
	s, positions := &source{}, token.NewFileSet()
	for _, c := range files {
		tree, err := parser.ParseFile(positions, c.Name, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		for _, decl := range tree.Decls {
			key := c.Name + " " + nameOf(decl)
			s.add(c, positions.File(tree.Pos()), decl, exclusions[key])
			delete(exclusions, key)
		}
	}
	if len(exclusions) > 0 {
		return nil, fmt.Errorf("%s/exclusions.txt lists functions that don't exist; correct or remove them: %v", home, exclusions)
	}
	return s, nil
}

func nameOf(decl ast.Decl) string {
	switch f, ok := decl.(*ast.FuncDecl); {
	case !ok:
		return "var"
	case f.Recv == nil:
		return f.Name.Name
	default:
		return strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*") + "." + f.Name.Name
	}
}

// add records the blocks and disk calls of a declaration.
func (s *source) add(c counters.File, file *token.File, decl ast.Decl, excluded bool) {
	var statements []ast.Stmt
	for node := range ast.Preorder(decl) {
		switch node := node.(type) {
		case *ast.BlockStmt:
		case ast.Stmt:
			statements = append(statements, node)
		case *ast.CallExpr:
			if m := diskCall.FindStringSubmatch(types.ExprString(node.Fun)); m != nil && !excluded {
				s.calls = append(s.calls, fmt.Sprintf("%s:%d %s", c.Name, file.Line(node.Lparen), strings.ToLower(strings.Join(m[1:], ""))))
			}
		}
	}
	s.calls = slices.Compact(s.calls)
	for i := range c.Counts {
		line, column := int(c.Positions[3*i]), int(c.Positions[3*i+2]&0xffff)
		if start := file.LineStart(line) + token.Pos(column-1); decl.Pos() <= start && start < decl.End() {
			first := slices.IndexFunc(statements, func(st ast.Stmt) bool { return st.Pos() >= start })
			s.blocks = append(s.blocks, block{
				pkg: path.Dir(c.Name), name: fmt.Sprintf("%s:%d:%d %s", c.Name, line, column, nameOf(decl)), count: &c.Counts[i], excluded: excluded,
				assertion: first >= 0 && file.Line(statements[first].Pos()) <= int(c.Positions[3*i+1]) && panics(statements[first]),
			})
		}
	}
}

func panics(st ast.Stmt) bool {
	call, ok := st.(*ast.ExprStmt)
	return ok && strings.HasPrefix(types.ExprString(call.X), "panic(")
}
