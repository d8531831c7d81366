//go:build linux

package guest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/test/guest/agent"
)

// providePrograms copies the agent, and the files that the parts need, into a new directory. It builds them in scratch.
func providePrograms(ctx context.Context, root, scratch, dir string, o options) error {
	builders := map[string]func() (string, error){
		agent.Self:       func() (string, error) { return buildAgent(ctx, root, scratch) },
		agent.Holdfast:   func() (string, error) { return proc.ServerUnderTest(ctx, scratch) },
		agent.Etcd:       func() (string, error) { return proc.Peer(ctx, "etcd") },
		agent.Package:    func() (string, error) { return buildPackage(ctx, root, filepath.Join(scratch, "packages")) },
		agent.OldPackage: func() (string, error) { return oldPackage(ctx, root, scratch) },
	}
	for name, path := range o.given {
		if *path != "" {
			builders[name] = func() (string, error) { return *path, nil }
		}
	}
	needs := []string{agent.Self}
	for _, p := range o.parts {
		needs = append(needs, p.Needs...)
	}
	slices.Sort(needs)
	for _, name := range slices.Compact(needs) {
		fmt.Fprintln(os.Stderr, "preparing", name)
		path, err := builders[name]()
		if err != nil {
			return err
		}
		if _, err := execute(ctx, "", "install", "-D", "-m", "755", "--", path, filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return nil
}

// buildAgent builds the guest's command without a C library, which the initial file system lacks.
func buildAgent(ctx context.Context, root, dir string) (string, error) {
	path := filepath.Join(dir, agent.Self)
	_, err := execute(ctx, root, "env", "CGO_ENABLED=0", "go", "build", "-ldflags=-s -w", "-o", path, "./test/guest/inside")
	return path, err
}

// buildPackage builds the Debian package of a checkout's last commit, as make package does.
func buildPackage(ctx context.Context, root, dir string) (string, error) {
	if _, err := execute(ctx, root, "go", "run", "-C", "internal/packaging", ".", "-platforms", "linux/amd64", "-out", dir); err != nil {
		return "", err
	}
	files, _ := filepath.Glob(filepath.Join(dir, "*.deb"))
	if len(files) != 1 {
		return "", fmt.Errorf("internal/packaging has built %d Debian packages, not one", len(files))
	}
	return files[0], nil
}

// oldPackage returns the package of the last release, as that release's own sources build it.
func oldPackage(ctx context.Context, root, scratch string) (string, error) {
	return proc.Cached("guest", "holdfast-"+proc.Releases[0]+".deb", func(out string) error {
		source := filepath.Join(scratch, "old-source")
		if _, err := execute(ctx, "", "git", "clone", "--quiet", "--no-checkout", root, source); err != nil {
			return err
		}
		if _, err := execute(ctx, source, "git", "checkout", "--quiet", proc.Releases[0]); err != nil {
			return fmt.Errorf("%w\nthe last release is not in this clone; run git fetch --unshallow", err)
		}
		path, err := buildPackage(ctx, source, filepath.Join(scratch, "old-packages"))
		if err != nil {
			return err
		}
		_, err = execute(ctx, "", "cp", path, out)
		return err
	})
}
