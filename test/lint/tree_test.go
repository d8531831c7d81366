package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
)

// tree is the project as documents and comments speak of it.
type tree struct {
	files []string // all, with slashes, from the project's root
	// declared are the functions, types, constants and variables of each Go file; a method is Type.Method.
	declared map[string]map[string]bool
	used     map[string]bool // every identifier in Go code, and every word in its constants
	comments map[string][]comment
	// unrelated are the statements in headers of if and switch that the condition doesn't depend on.
	unrelated []token.Position
}

type comment struct {
	line int
	text string
}

var word = regexp.MustCompile(`\w+`)

// readTree returns the project's tree, which all tests share.
func readTree(t *testing.T) *tree {
	t.Helper()
	p, err := parsedTree()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

var parsedTree = sync.OnceValues(func() (*tree, error) {
	p := &tree{declared: map[string]map[string]bool{}, used: map[string]bool{}, comments: map[string][]comment{}}
	root := "../.."
	err := filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			if base := entry.Name(); base == ".git" || base == "bin" || base == "node_modules" {
				return filepath.SkipDir
			}
			return nil
		}
		name, err = filepath.Rel(root, name)
		if err != nil {
			return err
		}
		name = filepath.ToSlash(name)
		p.files = append(p.files, name)
		if !strings.HasSuffix(name, ".go") {
			return nil
		}
		text, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			return err
		}
		return p.addGo(name, text)
	})
	return p, err
})

func (p *tree) addGo(name string, text []byte) error {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, name, text, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	p.declared[name] = declarations(file)
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Ident:
			p.used[n.Name] = true
		case *ast.BasicLit: // names of settings, metrics and fields of JSON
			for _, word := range word.FindAllString(n.Value, -1) {
				p.used[word] = true
			}
		}
		return true
	})
	if generated.Match(text) {
		return nil
	}
	for _, statement := range unrelatedStatements(file) {
		p.unrelated = append(p.unrelated, files.Position(statement.Pos()))
	}
	for _, group := range file.Comments {
		p.comments[name] = append(p.comments[name], comment{files.Position(group.Pos()).Line, group.Text()})
	}
	return nil
}

func declarations(file *ast.File) map[string]bool {
	names := map[string]bool{}
	for _, decl := range file.Decls {
		switch decl := decl.(type) {
		case *ast.FuncDecl:
			name := decl.Name.Name
			if decl.Recv != nil {
				names[receiver(decl.Recv.List[0].Type)+"."+name] = true
			}
			names[name] = true
		case *ast.GenDecl:
			for _, spec := range decl.Specs {
				switch spec := spec.(type) {
				case *ast.TypeSpec:
					names[spec.Name.Name] = true
				case *ast.ValueSpec:
					for _, name := range spec.Names {
						names[name.Name] = true
					}
				}
			}
		}
	}
	return names
}

func receiver(expr ast.Expr) string {
	switch expr := expr.(type) {
	case *ast.StarExpr:
		return receiver(expr.X)
	case *ast.IndexExpr:
		return receiver(expr.X)
	case *ast.Ident:
		return expr.Name
	}
	return ""
}

// find returns the files that a name can mean in a text that stands in folder: a path from there or from the root, else
// the end of a path. A name may be a pattern or a folder's.
func (p *tree) find(folder, name string) []string {
	name = strings.TrimSuffix(strings.TrimPrefix(name, "./"), "/")
	var found, ends []string
	base := path.Base(name)
	literal := !strings.ContainsAny(base, `*?[\`) && base != "." && base != ".."
	for _, file := range p.files {
		if literal && !strings.Contains(file, base) { // most files; matching is slow
			continue
		}
		for part := file; part != "."; part = path.Dir(part) { // the file and the folders that it is in
			if fits(path.Join(folder, name), part) || fits(name, part) {
				found = append(found, file)
				break
			}
			if i := strings.Count(part, "/") - strings.Count(name, "/"); i > 0 && fits(name, strings.SplitN(part, "/", i+1)[i]) {
				ends = append(ends, file)
				break
			}
		}
	}
	if len(found) > 0 {
		return found
	}
	return ends
}

func fits(pattern, name string) bool {
	ok, err := path.Match(pattern, name)
	return ok && err == nil
}
