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

// overlay is a copy of some packages that contains chosen mutants.
type overlay struct {
	dir     string // holds the rewritten files and the programs
	mutants []*mutant
	files   []*rewriter
}

// newOverlay finds the mutants of the packages, whose names are relative to the working directory.
func newOverlay(dir string, packages []string) (*overlay, error) {
	o := &overlay{dir: dir}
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
	return o, nil
}

// write rewrites the files that have one of the mutants.
func (o *overlay) write(mutants []*mutant) error {
	chosen := map[int]bool{}
	for _, m := range mutants {
		chosen[m.number] = true
	}
	replace := map[string]string{}
	for _, r := range o.files {
		text := r.rewrite(chosen)
		if text == "" {
			continue
		}
		replace[r.name] = o.path(r.name) + ".txt" // not a Go file, or ./... would match the directory
		if err := os.WriteFile(replace[r.name], []byte(text), 0o600); err != nil {
			return err
		}
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return err
	}
	return os.WriteFile(o.file(), text, 0o600)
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
	info := &types.Info{
		Uses:   map[*ast.Ident]types.Object{},
		Types:  map[ast.Expr]types.TypeAndValue{},
		Scopes: map[ast.Node]*types.Scope{},
	}
	config := types.Config{Importer: imports}
	checked, err := config.Check(dir, positions, trees, info)
	if err != nil {
		return err
	}
	for _, tree := range trees {
		if err := o.addFile(&rewriter{file: positions.File(tree.Pos()), tree: tree, pkg: checked, info: info}); err != nil {
			return err
		}
	}
	return nil
}

func (o *overlay) addFile(r *rewriter) error {
	r.name = r.file.Name()
	source, err := os.ReadFile(r.name)
	if err != nil {
		return err
	}
	r.source = string(source)
	r.earlier = len(o.mutants)
	r.find()
	o.mutants = append(o.mutants, r.mutants...)
	o.files = append(o.files, r)
	return nil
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
