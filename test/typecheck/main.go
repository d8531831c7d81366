// Command typecheck checks that every package of this module, with its tests, type-checks for other platforms:
//
//	go run ./test/typecheck windows/amd64 linux/arm
//
// It finds missing system calls, files that a platform lacks, and constants that overflow a 32-bit int. Unlike go vet
// and go build it compiles nothing, so it takes seconds with an empty build cache: dependencies are read from source,
// without their function bodies.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
)

func main() {
	if len(os.Args) < 2 {
		fmt.Fprintln(os.Stderr, "usage: typecheck OS/ARCH...")
		os.Exit(2)
	}
	debug.SetGCPercent(400) // nearly all that is allocated stays in use
	c := newChecker(".")
	failed := false
	for _, target := range os.Args[1:] {
		problems, err := c.check(target)
		if err != nil {
			problems = []string{err.Error()}
		}
		for _, p := range problems {
			fmt.Printf("%s: %s\n", target, p)
			failed = true
		}
		if len(problems) == 0 {
			fmt.Printf("%s: ok\n", target)
		}
	}
	if failed {
		os.Exit(1)
	}
}

// listed is a package as go list describes it. A package that is compiled differently for a test appears once more, as
// "path [tested.test]".
type listed struct {
	ImportPath, Dir, ForTest string
	GoFiles                  []string
	ImportMap                map[string]string
	Module                   *struct{ Main bool }
	Error                    *struct{ Err string }
}

func (p *listed) path() string {
	path, _, _ := strings.Cut(p.ImportPath, " ")
	return path
}

// checked reports whether the package's function bodies are checked.
func (p *listed) checked() bool {
	return p.Module != nil && p.Module.Main && (p.ForTest == "" || p.ForTest == strings.TrimSuffix(p.path(), "_test"))
}

// checker keeps parsed files, which most targets share.
type checker struct {
	dir       string
	positions *token.FileSet
	files     map[string]*ast.File
}

func newChecker(dir string) *checker {
	return &checker{dir: dir, positions: token.NewFileSet(), files: map[string]*ast.File{}}
}

// check returns the type errors for a target, sorted.
func (c *checker) check(target string) (problems []string, err error) {
	system, arch, _ := strings.Cut(target, "/")
	sizes := types.SizesFor("gc", arch)
	if sizes == nil {
		return nil, errors.New("not a platform: name one that `go tool dist list` prints")
	}
	packages, err := c.list(system, arch)
	if err != nil {
		return nil, err
	}
	done := imports{known: map[string]*types.Package{"unsafe": types.Unsafe}}
	for _, p := range packages {
		if p.ImportPath == "unsafe" || strings.HasSuffix(p.ImportPath, ".test") { // the latter is a generated main
			continue
		}
		if p.Error != nil {
			problems = append(problems, p.Error.Err)
		}
		files, err := c.parse(p)
		if err != nil {
			return nil, err
		}
		done.renamed = p.ImportMap
		config := types.Config{Importer: done, Sizes: sizes, IgnoreFuncBodies: !p.checked(), Error: func(err error) {
			problems = append(problems, err.Error())
		}}
		done.known[p.ImportPath], _ = config.Check(p.path(), c.positions, files, nil) // Error has received the errors
	}
	slices.Sort(problems)
	return slices.Compact(problems), nil
}

// list returns the module's packages, their tests and their dependencies, each after its imports.
func (c *checker) list(system, arch string) (packages []*listed, err error) {
	list := exec.Command("go", "list", "-e", "-deps", "-test", "-json=ImportPath,Dir,ForTest,GoFiles,ImportMap,Module,Error", "./...")
	list.Dir, list.Stderr = c.dir, os.Stderr
	list.Env = append(os.Environ(), "GOOS="+system, "GOARCH="+arch, "CGO_ENABLED=0")
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		p := new(listed)
		if err := d.Decode(p); err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		packages = append(packages, p)
	}
	return packages, nil
}

func (c *checker) parse(p *listed) (files []*ast.File, err error) {
	for _, name := range p.GoFiles {
		name = filepath.Join(p.Dir, name)
		if c.files[name] == nil {
			if c.files[name], err = parser.ParseFile(c.positions, name, nil, parser.SkipObjectResolution); err != nil {
				return nil, err
			}
		}
		files = append(files, c.files[name])
	}
	return files, nil
}

// imports resolves the imports of one package.
type imports struct {
	known   map[string]*types.Package
	renamed map[string]string // vendored packages and variants for tests
}

func (i imports) Import(path string) (*types.Package, error) {
	if to, ok := i.renamed[path]; ok {
		path = to
	}
	if p := i.known[path]; p != nil {
		return p, nil
	}
	return nil, errors.New("go list has not listed it")
}
