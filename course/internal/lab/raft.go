package lab

import (
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/course/internal/lab/stage"
	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
)

// Raft is the lab in which the student writes a whole implementation of package consensus.
var Raft = &Lab{
	Name: "raft", Topic: "all of Raft", Level: 5, Title: "A whole Raft, from the paper", Package: stage.ProtocolName,
	Functions: []string{"Node.Start", "Node.Tick", "Node.Receive", "Node.Campaign", "Node.View", "Node.Propose", "Node.Synced", "Node.Snapshot", "Node.Read"},
	Stages:    raftStageNames(),
	imports:   []string{interfacePackage}, link: raftLink, unlinked: noProtocol,
}

const interfacePackage = "sim/consensus"

// raftStageNames doesn't call stageChecks, which would generate all scripts at the start of every command.
func raftStageNames() (names []string) {
	for _, s := range stage.Stages {
		names = append(names, s.Name)
	}
	return names
}

func raftHandout() string {
	var rows strings.Builder
	for _, s := range stage.Stages {
		fmt.Fprintf(&rows, "| **%s** | |\n", s.Name)
		for _, c := range s.Checks() {
			fmt.Fprintf(&rows, "| `%s` | %s |\n", c.Name, c.About)
		}
	}
	return strings.NewReplacer("{file}", Raft.File(), "{checks}\n", rows.String()).Replace(embedded("handouts/lab-raft.md"))
}

// raftWorkspace returns a module with a copy of the interface, so that editors and go vet work on any machine.
func raftWorkspace(sources fs.FS) (map[string][]byte, error) {
	goMod, err := fs.ReadFile(sources, "go.mod")
	if err != nil {
		return nil, err
	}
	goLine := regexp.MustCompile(`(?m)^go \S+`).Find(goMod)
	copied := map[string][]byte{"go.mod": fmt.Appendf(nil, "module %s\n\n%s\n", checkout.ModulePath, goLine)}
	if copied["LICENSE"], err = fs.ReadFile(sources, "LICENSE"); err != nil {
		return nil, err
	}
	if err := addPackage(copied, sources, interfacePackage); err != nil {
		return nil, err
	}
	files := map[string][]byte{
		HandoutFile: []byte(raftHandout()),
		Raft.File(): []byte(embedded("handouts/empty-raft.txt")),
		"go.mod":    fmt.Appendf(nil, "module raftlab\n\n%s\n\nrequire %s v0.0.0\n\nreplace %[2]s => ./holdfast\n", goLine, checkout.ModulePath),
	}
	for name, text := range copied {
		files["holdfast/"+name] = text
	}
	addStageScenarios(files)
	return files, nil
}

func addStageScenarios(files map[string][]byte) {
	for _, s := range stage.Stages {
		for _, c := range s.Checks() {
			if c.Script != "" {
				files["scenarios/"+c.Name+".txt"] = []byte(c.Script)
			}
		}
	}
}

// linkFile adds the student's package to the runner.
const (
	linkFile = "course/internal/runner/link_of_lab.go"
	raftLink = `package main

import (
	"` + checkout.ModulePath + `/course/internal/lab/stage"
	"` + checkout.ModulePath + `/sim/laboratory/protocols"
	"` + checkout.ModulePath + `/myraft"
)

func init() { protocols.Link(stage.ProtocolName, stage.Graded(myraft.Protocol)) }
`
	noProtocol = `package myraft has no variable Protocol of type consensus.Protocol; declare the variable as "holdfast lab start" does`
)

// packageFiles returns the Go files of the student's package, without tests and the files that the go command ignores.
func (w *Workspace) packageFiles() (map[string][]byte, error) {
	entries, err := os.ReadDir(filepath.Join(w.Dir, w.Lab.Package))
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{linkFile: []byte(w.Lab.link)}
	for _, e := range entries {
		name := w.Lab.Package + "/" + e.Name()
		if e.IsDir() || path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") || strings.ContainsAny(e.Name()[:1], "._") {
			continue
		}
		if files[name], err = w.readCode(name); err != nil {
			return nil, err
		}
		if err := w.checkHeader(name, files[name]); err != nil {
			return nil, err
		}
	}
	w.Lab.traceExits(files)
	return files, nil
}

// checkHeader refuses foreign imports, because the embedded sources include two implementations of Raft, and a WAL.
func (w *Workspace) checkHeader(name string, code []byte) error {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, filepath.Join(w.Dir, name), code, parser.ImportsOnly)
	if err != nil {
		return &CompileError{err.Error()}
	}
	if file.Name.Name != w.Lab.Package {
		return &CompileError{fmt.Sprintf("%s: the package is named %s; name it %s", positions.Position(file.Name.Pos()), file.Name.Name, w.Lab.Package)}
	}
	for _, i := range file.Imports {
		imported := importPath(i)
		first, _, _ := strings.Cut(imported, "/")
		if (strings.Contains(first, ".") || first == "raftlab") && !slices.Contains(w.Lab.imports, strings.TrimPrefix(imported, checkout.ModulePath+"/")) {
			return &CompileError{fmt.Sprintf("%s: the lab doesn't allow the import %q; use only the standard library and %s", positions.Position(i.Pos()), imported, strings.Join(w.Lab.imports, " and "))}
		}
	}
	return nil
}
