package lint

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// sharedRaftFiles declare, validate, encode or print the state of both the paper and the extensions. Any other file of
// package raft whose name doesn't begin with ext is one of the paper's files.
var sharedRaftFiles = []string{
	"api.go", "codec.go", "default_config.go", "disk_state.go", "invariants.go", "message.go", "status.go", "strings.go", "types.go", "validate.go",
}

// hookName matches the hooks, and the structs by which the paper's types embed the extensions' state.
var hookName = regexp.MustCompile(`^ext[A-Z]`)

// raftPackage is package raft without its tests.
type raftPackage struct {
	positions *token.FileSet
	files     []*ast.File
	info      types.Info
}

func loadRaft(t *testing.T) *raftPackage {
	t.Helper()
	names, err := filepath.Glob("../../raft/*.go")
	if err != nil {
		t.Fatal(err)
	}
	p := &raftPackage{positions: token.NewFileSet()}
	p.info = types.Info{Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}}
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(p.positions, name, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		p.files = append(p.files, file)
	}
	config := types.Config{Importer: importer.Default()}
	if _, err := config.Check("raft", p.positions, p.files, &p.info); err != nil {
		t.Fatal(err)
	}
	return p
}

func (p *raftPackage) fileAt(pos token.Pos) string {
	return filepath.Base(p.positions.File(pos).Name())
}

// extensionNames returns the declarations of the files ext_*.go, the fields and constants after a comment "Extensions:",
// and the fields whose types are declared in those ways.
func (p *raftPackage) extensionNames() map[types.Object]bool {
	names := map[types.Object]bool{}
	for _, file := range p.files {
		whole := strings.HasPrefix(p.fileAt(file.Pos()), "ext")
		for _, declaration := range file.Decls {
			from := extensionsBegin(file, declaration)
			ast.Inspect(declaration, func(n ast.Node) bool {
				if id, ok := n.(*ast.Ident); ok && p.info.Defs[id] != nil && (whole || id.Pos() > from) {
					names[p.info.Defs[id]] = true
				}
				return true
			})
		}
	}
	for _, object := range p.info.Defs {
		if field, ok := object.(*types.Var); ok && field.IsField() {
			named, ok := field.Type().(*types.Named)
			names[field] = names[field] || ok && names[named.Obj()]
		}
	}
	return names
}

// extensionsBegin returns the position of the comment "Extensions:" in a declaration, or else the declaration's end.
func extensionsBegin(file *ast.File, declaration ast.Decl) token.Pos {
	for _, comment := range file.Comments {
		if comment.Text() == "Extensions:\n" && declaration.Pos() < comment.Pos() && comment.Pos() < declaration.End() {
			return comment.Pos()
		}
	}
	return declaration.End()
}

// TestPaperFilesNameOnlyHooks lets a reader of the Raft paper skip every extension.
func TestPaperFilesNameOnlyHooks(t *testing.T) {
	p := loadRaft(t)
	extensions := p.extensionNames()
	hookCalls := 0
	for id, object := range p.info.Uses {
		file := p.fileAt(id.Pos())
		if !extensions[object] || strings.HasPrefix(file, "ext") || slices.Contains(sharedRaftFiles, file) {
			continue
		}
		_, embedded := object.(*types.TypeName)
		_, field := object.(*types.Var)
		if !hookName.MatchString(id.Name) || !embedded && !field && p.fileAt(object.Pos()) != "extensions.go" {
			t.Errorf("%v: %s belongs to an extension: call a hook of raft/extensions.go instead", p.positions.Position(id.Pos()), id.Name)
		}
		hookCalls++
	}
	if hookCalls == 0 {
		t.Error("the paper's files call no hook, so this test checks nothing")
	}
}

// selectedName matches a field or method of the Node, a progress record or the leader's state in a lab's handout.
var selectedName = regexp.MustCompile(`\b[npl]\.(\w+)`)

func TestLabsAskForNoExtension(t *testing.T) {
	p := loadRaft(t)
	extensions := p.extensionNames()
	ofPaper := map[string]bool{}
	for _, object := range p.info.Defs {
		if object != nil && !extensions[object] {
			ofPaper[object.Name()] = true
		}
	}
	for _, lab := range []string{"quorum", "vote", "campaign", "commit", "append", "backtrack", "reads"} {
		handout, err := os.ReadFile("../../course/internal/lab/handouts/lab-" + lab + ".md")
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range selectedName.FindAllStringSubmatch(string(handout), -1) {
			if !ofPaper[match[1]] || hookName.MatchString(match[1]) {
				t.Errorf("lab %s names %s, which the paper's files don't declare: ask only for the paper's rules", lab, match[0])
			}
		}
	}
}
