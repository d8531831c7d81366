package main

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/build"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"

	"github.com/holdfast-db/holdfast/internal/testbed/deterministic"
	"github.com/holdfast-db/holdfast/sim/laboratory/active"
)

// engine lists the mutated packages, each after the packages that it imports.
var engine = deterministic.Mutated()

// drivers use the packages that precede them in engine, so their tests can kill those packages' mutants.
var drivers = []string{"member/state", "member/replica", "member/recovery"}

// overlay is a copy of some packages that contains all their mutants.
type overlay struct {
	dir     string // holds the rewritten files and the programs
	mutants []*mutant
	replace map[string]string
}

// newOverlay rewrites the packages, whose names are relative to the working directory.
func newOverlay(dir string, packages []string) (*overlay, error) {
	o := &overlay{dir: dir, replace: map[string]string{}}
	positions := token.NewFileSet()
	imports, err := newImporter(positions, packages)
	if err != nil {
		return nil, err
	}
	for _, pkg := range packages {
		if err := o.addPackage(positions, imports, pkg); err != nil {
			return nil, err
		}
	}
	if len(o.mutants) > active.NumberMax {
		return nil, fmt.Errorf("the source has %d mutants, more than active.NumberMax; raise that constant", len(o.mutants))
	}
	text, err := json.Marshal(map[string]any{"Replace": o.replace})
	if err != nil {
		return nil, err
	}
	return o, os.WriteFile(o.file(), text, 0o600)
}

func (o *overlay) file() string { return filepath.Join(o.dir, "overlay.json") }

// newImporter returns an importer that reads the compiler's export data for the packages' dependencies.
func newImporter(positions *token.FileSet, packages []string) (types.Importer, error) {
	args := []string{"list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}"}
	for _, pkg := range packages {
		args = append(args, "./"+pkg)
	}
	out, err := output("go", args...)
	if err != nil {
		return nil, err
	}
	exports := map[string]string{}
	for line := range strings.SplitSeq(out, "\n") {
		pkg, file, _ := strings.Cut(line, " ")
		exports[pkg] = file
	}
	return importer.ForCompiler(positions, "gc", func(pkg string) (io.ReadCloser, error) { return os.Open(exports[pkg]) }), nil
}

func (o *overlay) addPackage(positions *token.FileSet, imports types.Importer, dir string) error {
	pkg, err := build.ImportDir(dir, 0)
	if err != nil {
		return err
	}
	var trees []*ast.File
	for _, name := range pkg.GoFiles {
		tree, err := parser.ParseFile(positions, path.Join(dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		trees = append(trees, tree)
	}
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
	config := types.Config{Importer: imports}
	if _, err := config.Check(dir, positions, trees, info); err != nil {
		return err
	}
	for _, tree := range trees {
		if err := o.addFile(positions.File(tree.Pos()), tree, info); err != nil {
			return err
		}
	}
	return nil
}

func (o *overlay) addFile(file *token.File, tree *ast.File, info *types.Info) error {
	source, err := os.ReadFile(file.Name())
	if err != nil {
		return err
	}
	r := rewriter{name: file.Name(), source: string(source), file: file, info: info, mutants: o.mutants}
	text := r.rewrite(tree)
	if text == "" {
		return nil
	}
	o.mutants = r.mutants
	o.replace[r.name] = o.path(r.name) + ".txt" // not a Go file, or ./... would match the directory
	return os.WriteFile(o.replace[r.name], []byte(text), 0o600)
}

func (o *overlay) path(name string) string {
	return filepath.Join(o.dir, strings.ReplaceAll(name, "/", "_"))
}

// compile builds a package with a go subcommand, and returns the program's file.
func (o *overlay) compile(pkg string, subcommand ...string) (string, error) {
	binary := o.path(pkg) + ".exe"
	_, err := output("go", append(subcommand, "-overlay", o.file(), "-buildvcs=false", "-ldflags=-s -w", "-o", binary, "./"+pkg)...)
	return binary, err
}

// output runs a command, and returns its standard output.
func output(name string, args ...string) (string, error) {
	var stderr strings.Builder
	c := exec.Command(name, args...)
	c.Stderr = &stderr
	out, err := c.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", c, err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}
