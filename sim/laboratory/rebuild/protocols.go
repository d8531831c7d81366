package rebuild

import (
	"context"
	"errors"
	"fmt"
	"go/version"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// linkFile is the generated file of the main package that imports users' protocols.
const linkFile = "linked_protocols.go"

// BuildProtocols compiles a main package into the directory out, together with the variable Protocol of the package in
// each of dirs. In the program, package protocols finds a protocol by its element of dirs.
//
// The build uses a temporary Go workspace, so users' modules keep their own dependencies, and no file of theirs changes.
// If one of dirs is in a checkout of Holdfast, that checkout replaces the embedded sources.
func (t *Tree) BuildProtocols(ctx context.Context, mainPackage string, dirs []string, out string) (program string, err error) {
	modules := make([]*module, len(dirs))
	for i, dir := range dirs {
		if modules[i], err = moduleOf(ctx, dir); err != nil {
			return "", err
		}
	}
	own, err := t.ownModule(ctx, modules)
	if err != nil {
		return "", err
	}
	text, err := workspace(own, modules)
	if err != nil {
		return "", err
	}
	work := filepath.Join(out, "go.work")
	if err := os.WriteFile(work, []byte(text), 0o600); err != nil {
		return "", err
	}
	overlay, err := writeOverlay(own.dir, map[string][]byte{mainPackage + "/" + linkFile: linkSource(dirs, modules)}, out)
	if err != nil {
		return "", err
	}
	// The go command runs in the user's directory, because the paths in its errors are relative to its own.
	program = programIn(out)
	_, err = runGo(ctx, "", work, "build", "-overlay", overlay, "-ldflags=-s -w", "-o", program, modulePath+strings.TrimPrefix(mainPackage, "."))
	if failed := new(GoError); errors.As(err, &failed) && strings.Contains(failed.Output, linkFile) {
		failed.Output += "\nA protocol's package must declare \"var Protocol = consensus.Protocol{...}\", and must not be a main or internal package."
	}
	return program, err
}

// ownModule returns Holdfast's module: a checkout among users' modules, or else the unpacked sources.
func (t *Tree) ownModule(ctx context.Context, modules []*module) (*module, error) {
	if i := slices.IndexFunc(modules, func(m *module) bool { return m.Module.Path == modulePath }); i >= 0 {
		return modules[i], nil
	}
	dir, err := t.Dir()
	if err != nil {
		return nil, err
	}
	return moduleOf(ctx, dir)
}

// workspace returns the text of a go.work file. The file overrides the modules' replacements of Holdfast's module,
// which may name a directory of another machine or release.
func workspace(own *module, modules []*module) (string, error) {
	var lines []string
	goVersion, dirs := own.Go, map[string]string{}
	for _, m := range append([]*module{own}, modules...) {
		if other, ok := dirs[m.Module.Path]; ok && other != m.dir {
			return "", fmt.Errorf("the modules in %s and %s are both named %s; change the module line of one go.mod", other, m.dir, m.Module.Path)
		}
		dirs[m.Module.Path] = m.dir
		lines = append(lines, fmt.Sprintf("use %q\n", m.dir))
		if version.Compare("go"+m.Go, "go"+goVersion) > 0 {
			goVersion = m.Go
		}
		for _, r := range m.Require {
			if r.Path == modulePath {
				lines = append(lines, fmt.Sprintf("replace %s %s => %q\n", r.Path, r.Version, own.dir))
			}
		}
	}
	slices.Sort(lines)
	return "go " + goVersion + "\n" + strings.Join(slices.Compact(lines), ""), nil
}

func linkSource(dirs []string, modules []*module) []byte {
	text := fmt.Appendf(nil, "package main\nimport %q\n", modulePath+"/sim/laboratory/protocols")
	for i, m := range modules {
		text = fmt.Appendf(text, "import package%d %q\n", i+1, m.importPath)
	}
	for i, dir := range dirs {
		text = fmt.Appendf(text, "func init() { protocols.Link(%q, package%d.Protocol) }\n", dir, i+1)
	}
	return text
}
