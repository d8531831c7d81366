package rebuild

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk/durable"
)

// modulePath is Holdfast's module. It isn't published, so a user's module needs a replace directive.
const modulePath = "github.com/holdfast-db/holdfast"

// InitModule lets the Go package in dir import the simulator from the unpacked sources. If dir is in no module,
// InitModule creates a module with the given path. It changes only go.mod and go.sum.
func (t *Tree) InitModule(ctx context.Context, dir, path string) error {
	sources, err := t.Dir()
	if err != nil {
		return err
	}
	m, err := moduleOf(ctx, dir)
	if errors.Is(err, errNoModule) {
		m, err = newModule(ctx, dir, path, sources)
	}
	if err != nil || m.Module.Path == modulePath {
		return err
	}
	if _, err := runGo(ctx, m.dir, "off", "mod", "edit", "-require="+modulePath+"@v0.0.0", "-replace="+modulePath+"="+sources); err != nil {
		return err
	}
	// Unlike "go mod tidy", these commands download only the modules that the simulator links, and need no import yet.
	const requirement = "{{with .Module}}-require={{.Path}}@{{.Version}}{{end}}"
	flags, err := runGo(ctx, m.dir, "off", "list", "-mod=mod", "-deps", "-f", requirement, modulePath+"/sim/sweep")
	if err == nil {
		_, err = runGo(ctx, m.dir, "off", append([]string{"mod", "edit"}, strings.Fields(string(flags))...)...)
	}
	if err != nil {
		return err
	}
	return m.sync()
}

// sync makes the files that the go command has written durable.
func (m *module) sync() error {
	for _, name := range []string{"go.mod", "go.sum"} {
		f, err := os.OpenFile(filepath.Join(m.dir, name), os.O_WRONLY, 0)
		if err != nil {
			continue // the go command hasn't written a file that is missing or read-only
		}
		if err := durable.Close(f); err != nil {
			return err
		}
	}
	return nil
}

// newModule starts with Holdfast's checksums, so that the go command needs no checksum database.
func newModule(ctx context.Context, dir, path, sources string) (*module, error) {
	if _, err := runGo(ctx, dir, "off", "mod", "init", path); err != nil {
		return nil, err
	}
	sums, err := os.ReadFile(filepath.Join(sources, "go.sum"))
	if err != nil {
		return nil, err
	}
	file := filepath.Join(dir, "go.sum")
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		if err := os.WriteFile(file, sums, 0o644); err != nil {
			return nil, err
		}
	}
	return moduleOf(ctx, dir)
}

// module is a part of the output of "go mod edit -json".
type module struct {
	Module  struct{ Path string }
	Go      string
	Require []struct{ Path, Version string }

	dir        string // of go.mod
	importPath string // of the directory that moduleOf was given
}

var errNoModule = errors.New("is in no Go module")

// moduleOf returns the module that contains a directory.
func moduleOf(ctx context.Context, dir string) (*module, error) {
	root, err := filepath.Abs(dir)
	if err == nil {
		root, err = filepath.EvalSymlinks(root)
	}
	if err != nil {
		return nil, err
	}
	suffix := ""
	for {
		if _, err := os.Stat(filepath.Join(root, "go.mod")); err == nil {
			break
		}
		if root == filepath.Dir(root) {
			return nil, fmt.Errorf("%s %w; run \"holdfast sim init\" in that directory", dir, errNoModule)
		}
		root, suffix = filepath.Dir(root), "/"+filepath.Base(root)+suffix
	}
	text, err := runGo(ctx, root, "off", "mod", "edit", "-json")
	if err != nil {
		return nil, err
	}
	m := &module{dir: root}
	err = json.Unmarshal(text, m)
	m.importPath = m.Module.Path + suffix
	return m, err
}
