package proc

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
)

// BinaryVariable is the environment variable with the path of another server to test in place of Holdfast. With etcd
// there, the tests are tested themselves: `HOLDFAST_BIN=bin/etcd go test ./test/e2e`.
const BinaryVariable = "HOLDFAST_BIN"

// ServerUnderTest builds Holdfast into dir, unless BinaryVariable names another server, and returns the path.
func ServerUnderTest(ctx context.Context, dir string) (string, error) {
	root, err := checkout.Root()
	if err != nil {
		return "", err
	}
	if path := os.Getenv(BinaryVariable); path != "" {
		if !filepath.IsAbs(path) {
			path = filepath.Join(root, path)
		}
		_, err := os.Stat(path)
		return path, err
	}
	// Test packages share one build, because linking takes seconds. The hard link keeps the caller's binary unchanged
	// when a later build replaces the shared file.
	shared, unlock, err := lockProgram(filepath.Join(root, "bin"), "holdfast-under-test")
	if err != nil {
		return "", err
	}
	defer unlock()
	if err := goBuild(ctx, root, shared, "./cmd/holdfast"); err != nil {
		return "", err
	}
	path := filepath.Join(dir, platform.Program("holdfast"))
	if os.Link(shared, path) == nil {
		return path, nil
	}
	return path, goBuild(ctx, root, path, "./cmd/holdfast") // dir may be on another file system
}

// lockProgram returns the path of a program in dir. No other process builds a program there until unlock is called.
func lockProgram(dir, name string) (path string, unlock func(), err error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", nil, err
	}
	unlock, err = lockFile(filepath.Join(dir, ".lock"))
	return filepath.Join(dir, platform.Program(name)), unlock, err
}

// goBuild builds the program out. args are any further flags, followed by the package.
func goBuild(ctx context.Context, dir, out string, args ...string) error {
	return run(ctx, dir, "go", append([]string{"build", "-ldflags=-w", "-o", out}, args...)...) // linking DWARF is slow
}

func run(ctx context.Context, dir, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = dir
	if text, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("proc: %s %s: %w\n%s", program, strings.Join(args, " "), err, text)
	}
	return nil
}

// lockFile waits for the lock.
func lockFile(path string) (unlock func(), err error) {
	for ; ; time.Sleep(50 * time.Millisecond) {
		lock, err := disk.OS{}.Lock(path)
		if err == nil {
			return func() { lock.Close() }, nil
		}
		if !errors.Is(err, disk.ErrLocked) {
			return nil, fmt.Errorf("proc: lock: %w", err)
		}
	}
}
