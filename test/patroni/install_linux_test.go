package patroni

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

const (
	python      = "/usr/bin/python3"
	postgresBin = "/usr/lib/postgresql/15/bin"
)

// debianPackages are Debian 12's Patroni, and the libraries that Patroni needs for etcd.
var debianPackages = strings.Fields(`patroni=3.0.2-1 python3-cdiff python3-click python3-colorama python3-dateutil
	python3-dnspython python3-etcd python3-pkg-resources python3-prettytable python3-psutil python3-psycopg2 python3-six
	python3-urllib3 python3-wcwidth python3-yaml`)

// fromPyPI returns a directory with the Python modules of requirements.txt.
func fromPyPI(t *testing.T) string {
	pinned := must(os.ReadFile("requirements.txt"))(t)
	return must(proc.Cached("patroni", fmt.Sprintf("pypi-%.6x", sha256.Sum256(pinned)), func(out string) error {
		return execute(".", python, "-m", "pip", "install", "--no-deps", "--target", out, "--requirement", "requirements.txt")
	}))(t)
}

// fromDebian returns a directory with the Python modules of debianPackages. It installs no package.
func fromDebian(t *testing.T) string {
	const unpack = `apt-get download "${@:2}"
		for file in *.deb; do dpkg-deb --extract "$file" .; done
		` + python + ` -m compileall -q usr/lib/python3/dist-packages
		mv usr/lib/python3/dist-packages "$1"`
	name := fmt.Sprintf("debian-%.6x", sha256.Sum256(fmt.Append(nil, debianPackages)))
	return must(proc.Cached("patroni", name, func(out string) error {
		return execute(t.TempDir(), "bash", append([]string{"-ec", unpack, "unpack", out}, debianPackages...)...)
	}))(t)
}

func execute(dir, program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s %s: %w\n%s", program, strings.Join(args, " "), err, out)
	}
	return nil
}

// home is the directory of the user who runs Patroni and PostgreSQL.
type home struct {
	dir     string
	modules string              // a copy of Patroni, because only its owner may be able to read the cache
	owner   *syscall.Credential // nil for the test's own user
}

// newHome chooses the user nobody if the test runs as root, because PostgreSQL refuses to run as root.
func newHome(t *testing.T, modules string) home {
	dir := must(os.MkdirTemp("", "patroni-"))(t) // only the test's user can enter the parent of t.TempDir
	t.Cleanup(func() { check(t, os.RemoveAll(dir)) })
	h := home{dir: dir, modules: filepath.Join(dir, "modules")}
	check(t, execute(dir, "cp", "-a", modules, h.modules))
	if os.Getuid() != 0 {
		return h
	}
	nobody := must(user.Lookup("nobody"))(t)
	h.owner = &syscall.Credential{Uid: uint32(must(strconv.Atoi(nobody.Uid))(t)), Gid: uint32(must(strconv.Atoi(nobody.Gid))(t))}
	check(t, execute(dir, "chown", "-R", nobody.Uid+":"+nobody.Gid, dir))
	return h
}
