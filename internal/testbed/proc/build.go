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
// there, the tests are tested themselves: `HOLDFAST_BIN=bin/etcd go test ./internal/test/e2e`.
const BinaryVariable = "HOLDFAST_BIN"

// peers are the programs of etcd that tests use, with their packages; bench/peers/go.mod pins the versions.
var peers = map[string]string{
	"etcdutl":   "go.etcd.io/etcd/etcdutl/v3",
	"etcd":      "go.etcd.io/etcd/server/v3",
	"etcdctl":   "go.etcd.io/etcd/etcdctl/v3",
	"benchmark": "go.etcd.io/etcd/v3/tools/benchmark",
}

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
	shared, unlock, err := lockBin(root, "server", "holdfast-under-test")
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

// Peer builds etcd, etcdctl, etcdutl or etcd's benchmark tool at the version pinned in bench/peers and returns the
// path, bin/NAME in the project. The go command doesn't build again what is up to date, so a second call is cheap. A
// lock keeps tests that run at the same time from writing the same file.
func Peer(ctx context.Context, name string) (string, error) {
	pkg, ok := peers[name]
	if !ok {
		return "", fmt.Errorf("proc: unknown etcd tool %q", name)
	}
	root, err := checkout.Root()
	if err != nil {
		return "", err
	}
	path, unlock, err := lockBin(root, "peers", name)
	if err != nil {
		return "", err
	}
	defer unlock()
	return path, goBuild(ctx, filepath.Join(root, "bench", "peers"), path, pkg)
}

// ErrNoCommit is returned where a commit can't be built, as in a shallow clone.
var ErrNoCommit = errors.New("proc: the commit is not in this clone")

// Releases lists the released commits, oldest first.
var Releases = []string{"7d82ccf", "7399a92", "916dbc68", "406f07d2"}

// Released builds Holdfast as it was at a commit, unless an earlier call has, and returns the path, bin/holdfast-COMMIT
// in the project.
func Released(ctx context.Context, commit string) (string, error) {
	root, err := checkout.Root()
	if err != nil {
		return "", err
	}
	path, unlock, err := lockBin(root, "releases", "holdfast-"+commit)
	if err != nil {
		return "", err
	}
	defer unlock()
	if _, err := os.Stat(path); err == nil {
		return path, nil // a commit doesn't change
	}
	if err := run(ctx, root, "git", "cat-file", "-e", commit+"^{commit}"); err != nil {
		return "", fmt.Errorf("%w: %w", ErrNoCommit, err)
	}
	dir, err := os.MkdirTemp("", "holdfast-"+commit+"-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	archive := filepath.Join(dir, "source.tar")
	if err := run(ctx, root, "git", "archive", "-o", archive, commit); err != nil {
		return "", err
	}
	if err := run(ctx, dir, "tar", "-xf", archive); err != nil {
		return "", err
	}
	// Without inlining, the release's own packages compile in about half the time. Its dependencies are cached.
	return path, goBuild(ctx, dir, path, "-gcflags=./...=-l -dwarf=false", "./cmd/holdfast")
}

// lockBin returns the path of a program in bin. No other process builds a program of the group until unlock is called.
// The programs of a group share dependencies, which concurrent builds would each compile.
func lockBin(root, group, name string) (path string, unlock func(), err error) {
	bin := filepath.Join(root, "bin")
	if err := os.MkdirAll(bin, 0o755); err != nil {
		return "", nil, err
	}
	unlock, err = lockFile(filepath.Join(bin, ".lock-"+group))
	return filepath.Join(bin, platform.Program(name)), unlock, err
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
