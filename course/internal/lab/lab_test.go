package lab

import (
	"errors"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast"
	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
	"github.com/holdfast-db/holdfast/sim"
)

func start(t *testing.T, l *Lab) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "my lab")
	if err := l.Start(holdfast.Sources(), dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

func write(t *testing.T, name string, text []byte) {
	t.Helper()
	if err := os.WriteFile(name, text, 0o644); err != nil {
		t.Fatal(err)
	}
}

// compiledImports returns an importer that reads the compiled imports of the labs' packages.
func compiledImports(t *testing.T, files *token.FileSet) types.Importer {
	args := []string{"list", "-deps", "-export", "-f", "{{.ImportPath}}\t{{.Export}}"}
	for _, l := range Labs {
		args = append(args, checkout.ModulePath+"/"+l.Package)
	}
	out, err := exec.Command("go", args...).Output()
	if err != nil {
		t.Fatal(err)
	}
	exports := map[string]string{}
	for line := range strings.Lines(string(out)) {
		name, file, _ := strings.Cut(strings.TrimSpace(line), "\t")
		exports[name] = file
	}
	return importer.ForCompiler(files, "gc", func(name string) (io.ReadCloser, error) { return os.Open(exports[name]) })
}

// TestWorkspacesTypeCheck checks each workspace as it is written, and with all its solutions.
func TestWorkspacesTypeCheck(t *testing.T) {
	files := token.NewFileSet()
	config := types.Config{Importer: compiledImports(t, files)}
	for _, l := range Labs {
		dir := start(t, l)
		check := func() {
			names, _ := fs.Glob(os.DirFS(dir), l.Package+"/*.go")
			var trees []*ast.File
			for _, name := range names {
				tree, err := parser.ParseFile(files, filepath.Join(dir, name), nil, parser.SkipObjectResolution)
				if err != nil {
					t.Fatal(err)
				}
				trees = append(trees, tree)
			}
			pkg, err := config.Check(l.Package, files, trees, nil)
			if err != nil {
				t.Fatalf("lab %s: %v", l.Name, err)
			}
			for _, imported := range pkg.Imports() {
				if own, ok := strings.CutPrefix(imported.Path(), checkout.ModulePath+"/"); ok {
					if _, err := os.Stat(filepath.Join(dir, own)); err != nil {
						t.Errorf("lab %s: %v", l.Name, err)
					}
				}
			}
		}
		check()
		write(t, filepath.Join(dir, l.File()), solution(t, l, allVariants(l)))
		check()
	}
}

// TestHandoutsMatchWorkspaces requires a handout to describe each function, and to name only code that the workspace has.
// The workspace must not have the solution.
func TestHandoutsMatchWorkspaces(t *testing.T) {
	code, word := regexp.MustCompile("`[^`]+`"), regexp.MustCompile(`\w+`)
	for _, l := range Labs {
		files, err := l.workspaceFiles(holdfast.Sources())
		if err != nil {
			t.Fatal(err)
		}
		var all strings.Builder
		for name, text := range files {
			if path.Dir(name) == l.Package {
				all.Write(text)
			}
		}
		known := map[string]bool{"go": true, "doc": true}
		for _, w := range word.FindAllString(all.String(), -1) {
			known[w] = true
		}
		task := embedded("handouts/lab-" + l.Name + ".md")
		for _, w := range word.FindAllString(strings.Join(code.FindAllString(task, -1), " "), -1) {
			if !known[w] {
				t.Errorf("the handout of lab %s names %s, which package %s doesn't have", l.Name, w, l.Package)
			}
		}
		s, _ := l.strip(holdfast.Sources())
		for _, f := range s.functions {
			if !strings.Contains(task, "**`"+f.name+"(") {
				t.Errorf("the handout of lab %s doesn't describe %s", l.Name, f.name)
			}
			if strings.Contains(all.String(), f.body) {
				t.Errorf("the workspace of lab %s has the body of %s", l.Name, f.name)
			}
		}
	}
}

func TestStartReplacesNothing(t *testing.T) {
	l := Labs[0]
	dir := start(t, l)
	file := filepath.Join(dir, l.File())
	write(t, file, []byte("my work"))
	for _, again := range Labs[:2] {
		if err := again.Start(holdfast.Sources(), dir); !errors.Is(err, ErrNotEmpty) {
			t.Errorf("second start: %v", err)
		}
	}
	if text, _ := os.ReadFile(file); string(text) != "my work" {
		t.Errorf("the student's file now has %.50q", text)
	}
	if w, err := Open(dir); err != nil || w.Lab != l {
		t.Errorf("Open: %v", err)
	}
	write(t, filepath.Join(dir, Labs[1].File()), nil)
	if _, err := Open(dir); err == nil {
		t.Error("a directory with two labs was opened")
	}
}

func TestOpenExplainsWrongDirectory(t *testing.T) {
	l := Labs[1]
	dir := start(t, l)
	for name, want := range map[string]string{
		filepath.Join(dir, l.Package): "name the workspace itself: " + dir,
		filepath.Join(dir, l.File()):  "name the workspace itself: " + dir,
		dir + "s":                     "does not exist",
		filepath.Dir(dir):             "is not a lab workspace",
	} {
		if _, err := Open(name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", name, err, want)
		}
	}
}

// TestScenariosPass runs each scenario on the production code. With -labs it also tries other seeds, because a correct
// solution may draw other random numbers.
func TestScenariosPass(t *testing.T) {
	seeds := uint64(1)
	if *matrix {
		seeds = 10
	}
	names, _ := fs.Glob(texts, "scenarios/*.txt")
	for _, file := range names {
		name := strings.TrimSuffix(path.Base(file), ".txt")
		t.Run(name, func(t *testing.T) {
			if !slices.ContainsFunc(Labs, func(l *Lab) bool { return slices.Contains(l.scenarios, name) }) {
				t.Error("no lab uses the scenario")
			}
			s, err := sim.ParseScenario(embedded(file))
			if err != nil {
				t.Fatal(err)
			}
			for s.Seed = 1; s.Seed <= seeds; s.Seed++ {
				if r := sim.Run(sim.Options{Scenario: s}); r.Failure != nil {
					t.Errorf("seed %d: %.300v", s.Seed, r.Failure)
				}
			}
		})
	}
}

func TestShortestFailure(t *testing.T) {
	r := Labs[0].Report([]Result{
		{Name: "a", Verdict: Passed, Events: 1}, {Name: "b", Verdict: "unsafe", Events: 900}, {Name: "c", Verdict: Limit},
		{Name: "d", Verdict: "stuck", Events: 70}, {Name: "e", Verdict: Unwritten, Events: 2}, {Name: "f", Verdict: "crashed", Events: 80},
	})
	if got := r.ShortestFailure(); got == nil || got.Name != "d" {
		t.Errorf("shortest failure %+v", got)
	}
}
