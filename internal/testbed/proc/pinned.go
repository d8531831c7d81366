package proc

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"syscall"

	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
)

// Releases and etcd's programs have other dependencies than this module, and take minutes to compile. Their sources
// are pinned, so all checkouts share one build of each version, in the user's cache directory.

// peers are the programs of etcd that tests use, with their packages; bench/peers/go.mod pins the versions.
var peers = map[string]string{
	"etcdutl":   "go.etcd.io/etcd/etcdutl/v3",
	"etcd":      "go.etcd.io/etcd/server/v3",
	"etcdctl":   "go.etcd.io/etcd/etcdctl/v3",
	"benchmark": "go.etcd.io/etcd/v3/tools/benchmark",
}

// Peer provides etcd, etcdctl, etcdutl or etcd's benchmark tool as bin/NAME in the checkout, and returns that path.
func Peer(ctx context.Context, name string) (string, error) {
	pkg, ok := peers[name]
	if !ok {
		return "", fmt.Errorf("proc: unknown etcd tool %q", name)
	}
	root, err := checkout.Root()
	if err != nil {
		return "", err
	}
	module := filepath.Join(root, "bench", "peers")
	versions, err := os.ReadFile(filepath.Join(module, "go.mod"))
	if err != nil {
		return "", err
	}
	program, err := Cached(fmt.Sprintf("etcd-%.6x", sha256.Sum256(versions)), name, func(out string) error {
		return goBuild(ctx, module, out, "-race=false", pkg)
	})
	if err != nil {
		return "", err
	}
	path, unlock, err := lockProgram(filepath.Join(root, "bin"), name)
	if err != nil {
		return "", err
	}
	defer unlock()
	return path, install(program, path)
}

// install makes path a copy of a program. It replaces path atomically, because another test may be running it.
func install(program, path string) error {
	want, err := os.ReadFile(program)
	if got, _ := os.ReadFile(path); err != nil || bytes.Equal(got, want) {
		return err
	}
	syscall.ForkLock.RLock() // a child that inherits the open file would make the program's start fail with ETXTBSY
	defer syscall.ForkLock.RUnlock()
	if err := os.WriteFile(path+".partial", want, 0o755); err != nil {
		return err
	}
	return os.Rename(path+".partial", path)
}

// ErrNoCommit is returned where a commit can't be built, as in a shallow clone.
var ErrNoCommit = errors.New("proc: the commit is not in this clone")

// Releases lists the released commits that checks build and compare with. Only the last release is promised to work
// beside this build, so the list has one entry.
var Releases = []string{"cabfad24"}

// Released returns the path of Holdfast as it was at a commit, which must be given by its hash.
func Released(ctx context.Context, commit string) (string, error) {
	return cachedCommit(ctx, "releases", commit, func(source, out string) error {
		// Without inlining, the release's own packages compile in about half the time.
		return goBuild(ctx, source, out, "-race=false", "-gcflags=./...=-l -dwarf=false", "./cmd/holdfast")
	})
}

// cachedCommit is like Cached, and gives build a directory with the commit's files.
func cachedCommit(ctx context.Context, group, commit string, build func(source, out string) error) (string, error) {
	root, err := checkout.Root()
	if err != nil {
		return "", err
	}
	return Cached(group, "holdfast-"+commit, func(out string) error {
		if err := run(ctx, root, "git", "cat-file", "-e", commit+"^{commit}"); err != nil {
			return fmt.Errorf("%w: %w", ErrNoCommit, err)
		}
		dir, err := os.MkdirTemp("", "holdfast-"+commit+"-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		archive := filepath.Join(dir, "source.tar")
		if err := run(ctx, root, "git", "archive", "-o", archive, commit); err != nil {
			return err
		}
		if err := run(ctx, dir, "tar", "-xf", archive); err != nil {
			return err
		}
		return build(dir, out)
	})
}

// Cached returns the path of a program in the cache, and first calls build if the program is missing. The programs
// of a group are built one at a time, because concurrent builds would each compile the shared dependencies.
func Cached(group, name string, build func(out string) error) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	toolchain := runtime.Version() + "-" + runtime.GOOS + "-" + runtime.GOARCH
	path, unlock, err := lockProgram(filepath.Join(cache, "holdfast-programs", toolchain, group), name)
	if err != nil {
		return "", err
	}
	defer unlock()
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	partial := path + ".partial" // an interrupted build must not count as cached
	if err := os.RemoveAll(partial); err != nil {
		return "", err
	}
	if err := build(partial); err != nil {
		return "", err
	}
	return path, os.Rename(partial, path)
}
