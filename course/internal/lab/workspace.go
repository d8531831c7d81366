package lab

import (
	"cmp"
	"errors"
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk/durable"
	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
	"github.com/holdfast-db/holdfast/sim/laboratory/external"
)

// HandoutFile is the name of the instructions in a workspace.
const HandoutFile = "HANDOUT.md"

// Workspace is a directory with the student's file of a lab.
type Workspace struct {
	Lab *Lab
	Dir string
	// Seed selects the set of seeds for the checks of stages.
	Seed uint32
	// External is set if the solution of a lab with stages is a program in another language than Go.
	External bool
	// MemoryMiB is the memory of all concurrent checks together; 0 means MemoryMiBDefault.
	MemoryMiB int
	// OwnRaft, if not nil, replaces the reference Raft in the lab "service".
	OwnRaft *Workspace
}

// ErrNotEmpty means that Start would have to write among existing files.
var ErrNotEmpty = errors.New("is not empty, and may hold your work; choose a new directory")

// Start writes a workspace: a Go module with the lab's package and its imports. dir must be empty or absent.
func (l *Lab) Start(sources fs.FS, dir string) error {
	files, err := l.workspaceFiles(sources)
	if err != nil {
		return err
	}
	return writeWorkspace(dir, files)
}

func writeWorkspace(dir string, files map[string][]byte) error {
	if err := durable.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	// A student may create the repository first.
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != ".git" }) {
		return fmt.Errorf("%s %w", dir, ErrNotEmpty)
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if err := create(filepath.Join(dir, name), files[name]); err != nil {
			return fmt.Errorf("%w; the workspace is incomplete, so remove %s before you start again", err, dir)
		}
	}
	return nil
}

// create never replaces a file.
func create(name string, text []byte) error {
	if err := durable.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	return errors.Join(err, durable.Close(f))
}

func (l *Lab) workspaceFiles(sources fs.FS) (map[string][]byte, error) {
	switch l {
	case Raft:
		return raftWorkspace(sources)
	case Store:
		files, _, err := storeWorkspace(sources, "go")
		return files, err
	case Service:
		files, _, err := serviceWorkspace(sources, "go")
		return files, err
	}
	s, err := l.strip(sources)
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{HandoutFile: []byte(l.Handout())}
	for _, name := range []string{"go.mod", "go.sum", "LICENSE"} {
		if files[name], err = fs.ReadFile(sources, name); err != nil {
			return nil, err
		}
	}
	if err := addPackage(files, sources, l.Package); err != nil {
		return nil, err
	}
	for _, name := range l.scenarios {
		files["scenarios/"+name+".txt"] = []byte(embedded("scenarios/" + name + ".txt"))
	}
	maps.Copy(files, s.changed)
	files[l.File()], err = l.stubs(s)
	return files, err
}

// addPackage adds a package, and the packages of the module that it imports.
func addPackage(files map[string][]byte, sources fs.FS, dir string) error {
	names, err := fs.Glob(sources, dir+"/*.go")
	if err != nil {
		return err
	}
	for _, name := range names {
		if files[name] != nil {
			return nil
		}
		if files[name], err = fs.ReadFile(sources, name); err != nil {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, files[name], parser.ImportsOnly)
		if err != nil {
			return err
		}
		for _, i := range file.Imports {
			if own, ok := strings.CutPrefix(importPath(i), checkout.ModulePath+"/"); ok {
				if err := addPackage(files, sources, own); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// Open recognizes a workspace by the student's Go file, or else by the manifest of a program.
func Open(dir string) (*Workspace, error) {
	var found []*Lab
	for _, l := range All {
		if _, err := os.Stat(filepath.Join(dir, l.File())); err == nil {
			found = append(found, l)
		} else if errors.Is(err, fs.ErrPermission) {
			return nil, err
		}
	}
	switch {
	case len(found) == 0 && external.IsProgram(dir):
		return openProgram(dir)
	case len(found) == 0:
		return nil, notWorkspace(dir)
	case len(found) == 1:
		return &Workspace{Lab: found[0], Dir: dir}, nil
	}
	return nil, fmt.Errorf("%s has the files of several labs (%s, %s); keep each lab in its own directory", dir, found[0].File(), found[1].File())
}

func openProgram(dir string) (*Workspace, error) {
	name := cmp.Or(external.LabOf(dir), Raft.Name)
	l, err := Find(name)
	if err != nil || l.Stages == nil {
		return nil, fmt.Errorf(`%s: "lab" is %.40q; use "service", "raft" or "store"`, filepath.Join(dir, external.ManifestFile), name)
	}
	return &Workspace{Lab: l, Dir: dir, External: true}, nil
}

// notWorkspace explains why Open found no lab. A student may name the lab's file, or its package's directory.
func notWorkspace(name string) error {
	const action = `name the directory that "holdfast lab start" wrote`
	if _, err := os.Stat(name); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s does not exist; %s", name, action)
	}
	for _, up := range []string{"..", "../.."} {
		dir := filepath.Join(name, up)
		for _, l := range All {
			if _, err := os.Stat(filepath.Join(dir, l.File())); err == nil {
				return fmt.Errorf("%s is inside the workspace of lab %s; name the workspace itself: %s", name, l.Name, dir)
			}
		}
	}
	for _, l := range All { // a lab with stages has a package of its own
		similar, _ := fs.Glob(os.DirFS(name), strings.TrimSuffix(l.File(), ".go")+"*")
		if own, _ := fs.Glob(os.DirFS(name), l.Package+"/*.go"); similar != nil || own != nil && l.Stages != nil {
			return fmt.Errorf("%s is not a lab workspace: it has no file %s; give the solution's file exactly that name", name, l.File())
		}
	}
	return fmt.Errorf("%s is not a lab workspace: it has no file PACKAGE/lab_NAME.go, such as %s, and no %s; %s", name, Labs[0].File(), external.ManifestFile, action)
}
