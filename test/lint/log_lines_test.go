package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// logCalls are the functions that log above level info, by name, with the argument that is the text.
var logCalls = map[string]int{"Warn": 0, "Error": 0, "Log": 2, "warn": 0, "retry": 0, "LogRejected": 1}

// noServer are the folders and files whose code doesn't run in a member.
var noServer = regexp.MustCompile(`^(bench|course|examples|sim|torture|internal/disk/disktest|internal/test|test|server/proxy)/|^ctl/internal/serve/(grpc_proxy|gateway)|_test\.go$`)

// TestManualExplainsLogLines: docs/reference/log-messages.md explains every message that a member logs above level info, and
// no message that doesn't exist.
func TestManualExplainsLogLines(t *testing.T) {
	logged := loggedTexts(t)
	if len(logged) < 50 {
		t.Fatalf("only %d log lines were found: they are no longer recognized", len(logged))
	}
	explained := firstColumn(readProject(t, "docs/reference/log-messages.md"))
	for _, text := range explained {
		if !slices.ContainsFunc(logged, text.MatchString) {
			t.Errorf("docs/reference/log-messages.md explains a log line that no member writes: %v", text)
		}
	}
	for _, text := range logged {
		if !slices.ContainsFunc(explained, func(p *regexp.Regexp) bool { return p.MatchString(text) }) {
			t.Errorf("docs/reference/log-messages.md doesn't say what this line means: %s", text)
		}
	}
}

var (
	cell   = regexp.MustCompile(`(?m)^\| ([^|]+) \|`)
	quoted = regexp.MustCompile("`([^`]+)`")
)

// firstColumn returns the texts that tables quote in their first column, where … stands for any words.
func firstColumn(page string) (texts []*regexp.Regexp) {
	for _, row := range cell.FindAllStringSubmatch(page, -1) {
		for _, text := range quoted.FindAllStringSubmatch(row[1], -1) {
			texts = append(texts, regexp.MustCompile("^"+strings.ReplaceAll(regexp.QuoteMeta(text[1]), "…", ".*")))
		}
	}
	return texts
}

// loggedTexts returns the texts that a member's code logs above level info, sorted.
func loggedTexts(t *testing.T) []string {
	packages := map[string][]*ast.File{} // by folder
	for _, file := range readTree(t).files {
		if !strings.HasSuffix(file, ".go") || noServer.MatchString(file) {
			continue
		}
		text, err := os.ReadFile(filepath.Join("../..", file))
		if err != nil {
			t.Fatal(err)
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), file, text, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		packages[path.Dir(file)] = append(packages[path.Dir(file)], parsed)
	}
	found := map[string]bool{}
	for _, files := range packages {
		functions := functionsOf(files)
		for _, f := range functions {
			ast.Inspect(f, func(n ast.Node) bool {
				if call, ok := n.(*ast.CallExpr); ok {
					if i, logs := logCalls[called(call)]; logs && i < len(call.Args) {
						for _, text := range texts(call.Args[i], f, functions) {
							found[text] = true
						}
					}
				}
				return true
			})
		}
	}
	delete(found, "successfully checked hash on whole cluster") // at level info; a variable has both its text and a warning
	return slices.Sorted(maps.Keys(found))
}

func functionsOf(files []*ast.File) (functions []*ast.FuncDecl) {
	for _, file := range files {
		for _, d := range file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Body != nil {
				functions = append(functions, f)
			}
		}
	}
	return functions
}

// called returns the name of a called function or method.
func called(call *ast.CallExpr) string {
	switch f := call.Fun.(type) {
	case *ast.Ident:
		return f.Name
	case *ast.SelectorExpr:
		return f.Sel.Name
	}
	return ""
}

// unknown returns a placeholder for a part of a text that only a running member knows.
func unknown(texts []string) []string {
	if len(texts) == 0 {
		return []string{"…"}
	}
	return nil
}

// texts returns the texts that an expression in a function can stand for: a constant, what the function assigns to a
// variable, or what another function of the package returns. Parameters have none; logCalls has the functions that take one.
func texts(e ast.Expr, in *ast.FuncDecl, functions []*ast.FuncDecl) (found []string) {
	switch e := e.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(e.Value); err == nil && text != "" {
			found = append(found, text)
		}
	case *ast.BinaryExpr:
		left, right := texts(e.X, in, functions), texts(e.Y, in, functions)
		for _, begin := range append(left, unknown(left)...) {
			for _, end := range append(right, unknown(right)...) {
				found = append(found, begin+end)
			}
		}
	case *ast.CallExpr:
		if called(e) == "Sprintf" {
			return texts(e.Args[0], in, functions)
		}
		for _, f := range functions {
			if f.Name.Name == called(e) {
				ast.Inspect(f, func(n ast.Node) bool {
					if r, ok := n.(*ast.ReturnStmt); ok && len(r.Results) > 0 {
						found = append(found, texts(r.Results[0], f, functions)...)
					}
					return true
				})
			}
		}
	case *ast.Ident:
		ast.Inspect(in, func(n ast.Node) bool {
			if a, ok := n.(*ast.AssignStmt); ok {
				for i, to := range a.Lhs {
					if name, ok := to.(*ast.Ident); ok && name.Name == e.Name && (i < len(a.Rhs)) {
						found = append(found, texts(a.Rhs[i], in, functions)...)
					}
				}
			}
			return true
		})
	}
	return found
}
