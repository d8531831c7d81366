// Package rebuild compiles the simulator from the sources that the binary embeds, with some files changed, and runs the
// result in child processes. Labs use it for a student's code, and the explorer's bug hunt and `sim --bug` for a mutant.
// With --protocol, the program also links packages of users' modules.
package rebuild

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/platform"
)

// RunnerPackage is the program that a Runner starts.
const RunnerPackage = "./course/internal/runner"

// Tree is a Go module that contains RunnerPackage.
type Tree struct {
	Files fs.FS
	// Cache is the directory to unpack into; "" selects the user's cache directory.
	Cache string

	once sync.Once
	dir  string
	err  error
}

// NeedGo returns an error if the go command is missing. feature names the user of the command.
func NeedGo(feature string) error {
	if _, err := exec.LookPath("go"); err != nil {
		return fmt.Errorf("%s compiles the simulator, but the go command is not in PATH; install Go from https://go.dev/dl", feature)
	}
	return nil
}

// Dir unpacks the module and returns its directory. Equal sources get the same directory, so that Go's build cache
// serves later builds.
func (t *Tree) Dir() (string, error) {
	t.once.Do(func() {
		if t.dir, t.err = t.unpack(); t.err != nil {
			t.err = fmt.Errorf("cannot unpack the simulator's sources: %w; make the cache directory writable, or choose another (XDG_CACHE_HOME on Linux)", t.err)
		}
	})
	return t.dir, t.err
}

func (t *Tree) unpack() (string, error) {
	files, hash := map[string][]byte{}, sha256.New()
	err := fs.WalkDir(t.Files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(t.Files, name)
		files[name] = text
		fmt.Fprintf(hash, "%s %d\n%s", name, len(text), text)
		return err
	})
	if err != nil {
		return "", err
	}
	cache := t.Cache
	if cache == "" {
		if cache, err = os.UserCacheDir(); err != nil {
			return "", err
		}
	}
	dir, err := filepath.Abs(filepath.Join(cache, "holdfast", fmt.Sprintf("sources-%x", hash.Sum(nil)[:8])))
	if err != nil {
		return "", err
	}
	for name, text := range files {
		if err := restore(filepath.Join(dir, name), text); err != nil {
			return "", err
		}
	}
	// The go command matches overlays against the real path.
	return filepath.EvalSymlinks(dir)
}

// restore writes a file unless it already has the text. The rename keeps a concurrent build from reading half a file.
func restore(name string, text []byte) error {
	if old, err := os.ReadFile(name); err == nil && bytes.Equal(old, text) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(name), ".new-")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	_, err = f.Write(text)
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), name)
}

// GoError is the output of a go command that failed.
type GoError struct{ Output string }

func (e *GoError) Error() string { return "the go command failed:\n" + e.Output }

// Go runs the go command in the unpacked module, and returns its standard output. The user's workspace, build flags and
// cross-compilation settings don't apply; the module proxy and the caches do.
func (t *Tree) Go(ctx context.Context, args ...string) ([]byte, error) {
	dir, err := t.Dir()
	if err != nil {
		return nil, err
	}
	return runGo(ctx, dir, "off", args...)
}

// runGo runs the go command in dir. work is the value of GOWORK.
func runGo(ctx context.Context, dir, work string, args ...string) ([]byte, error) {
	return outputOf(ctx, goCommand(ctx, dir, work, args...))
}

func goCommand(ctx context.Context, dir, work string, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, "go", args...)
	c.Dir, c.WaitDelay = dir, time.Second
	c.Env = append(c.Environ(), "GOWORK="+work, "GO111MODULE=on", "GOFLAGS=-mod=readonly -buildvcs=false", "GOOS="+runtime.GOOS, "GOARCH="+runtime.GOARCH)
	return c
}

// outputOf runs a goCommand, and returns its standard output.
func outputOf(ctx context.Context, c *exec.Cmd) ([]byte, error) {
	var stderr bytes.Buffer
	c.Stderr = &stderr
	out, err := c.Output()
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if errors.As(err, new(*exec.ExitError)) {
		return nil, &GoError{string(bytes.TrimSpace(stderr.Bytes()))}
	}
	return out, err
}

// Build compiles the runner into dir. changed replaces or adds files, by their slash-separated names in the module.
func (t *Tree) Build(ctx context.Context, changed map[string][]byte, dir string) (Runner, error) {
	root, err := t.Dir()
	if err != nil {
		return "", err
	}
	overlay, err := writeOverlay(root, changed, dir)
	if err != nil {
		return "", err
	}
	_, err = t.Go(ctx, "build", "-overlay", overlay, "-ldflags=-s -w", "-o", programIn(dir), RunnerPackage)
	return Runner(programIn(dir)), err
}

func programIn(dir string) string { return filepath.Join(dir, platform.Program("runner")) }

// writeOverlay stores the changed files of the module at root in dir, and returns the file for "go build -overlay".
func writeOverlay(root string, changed map[string][]byte, dir string) (string, error) {
	replace := map[string]string{}
	for name, text := range changed {
		copied := filepath.Join(dir, name)
		if err := restore(copied, text); err != nil {
			return "", err
		}
		replace[filepath.Join(root, name)] = copied
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(dir, "overlay.json")
	return overlay, os.WriteFile(overlay, text, 0o600)
}
