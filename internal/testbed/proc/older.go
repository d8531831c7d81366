package proc

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
)

// ErrNoPackage is returned where Debian 12's package of etcd 3.4 can't be downloaded.
var ErrNoPackage = errors.New("proc: etcd 3.4 needs Debian 12 and its package lists (apt-get update)")

// Etcd returns the path of etcd, etcdctl or etcdutl in a minor version from "3.4" to "3.7". etcd 3.4 has no etcdutl, so
// that name gives etcdctl, which has the same snapshot commands.
func Etcd(ctx context.Context, version, name string) (string, error) {
	switch {
	case version == "3.7":
		return Peer(ctx, name)
	case version == "3.4" && name == "etcd":
		return debianEtcd(ctx, "etcd-server", name)
	case version == "3.4":
		return debianEtcd(ctx, "etcd-client", "etcdctl")
	}
	return buildOlder(ctx, version, name, peers[name])
}

// ClientRelay returns the path of a program that forwards gRPC calls through etcd's Go client "3.5" or "3.6". See
// testdata/older/relay.go.
func ClientRelay(ctx context.Context, version string) (string, error) {
	return buildOlder(ctx, version, "relay", ".")
}

// buildOlder builds a package with the dependencies that the version's module file in testdata/older pins.
func buildOlder(ctx context.Context, version, name, pkg string) (string, error) {
	root, err := checkout.Root()
	if err != nil {
		return "", err
	}
	module, modfile := filepath.Join(root, "internal", "testbed", "proc", "testdata", "older"), "etcd-"+version+".mod"
	hash := sha256.New()
	for _, file := range []string{modfile, "relay.go"} {
		content, err := os.ReadFile(filepath.Join(module, file))
		if err != nil {
			return "", err
		}
		hash.Write(content)
	}
	return Cached(fmt.Sprintf("etcd-%s-%.6x", version, hash.Sum(nil)), name, func(out string) error {
		return goBuild(ctx, module, out, "-race=false", "-modfile="+modfile, pkg)
	})
}

// debianEtcd unpacks a program from Debian 12's package, without installing the package. That version, 3.4.23, still
// accepts empty permission ranges and long passwords, and costs no build.
func debianEtcd(ctx context.Context, pkg, name string) (string, error) {
	return Cached("etcd-3.4", name, func(out string) error {
		dir, err := os.MkdirTemp(filepath.Dir(out), pkg)
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		if err := run(ctx, dir, "apt-get", "download", pkg); err != nil {
			return fmt.Errorf("%w: %w", ErrNoPackage, err)
		}
		files, err := filepath.Glob(filepath.Join(dir, pkg+"_3.4.23*.deb"))
		if len(files) == 0 {
			return errors.Join(ErrNoPackage, err)
		}
		if err := run(ctx, dir, "dpkg-deb", "--extract", files[0], "."); err != nil {
			return err
		}
		return os.Rename(filepath.Join(dir, "usr", "bin", name), out)
	})
}
