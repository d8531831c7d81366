//go:build linux

package guest

import (
	"context"
	"crypto/sha256"
	"debug/elf"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// unpackScript downloads Debian's packages from the host's own sources, and unpacks them into the directories kernel and
// root. It installs nothing, runs no script of a package, and needs no privileges. dpkg in the guest knows only the
// package on which Holdfast's package depends.
const unpackScript = `set -e -o pipefail
mkdir -p debs/partial root/usr/{bin,sbin,lib,lib64} root/{srv,var/log/journal}
for dir in bin sbin lib lib64; do ln -s usr/$dir root/$dir; done
touch status
apt-get -qq -y --download-only --no-install-recommends -o Debug::NoLocking=1 -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= \
	-o Dir::State::status="$PWD/status" -o Dir::Cache::archives="$PWD/debs" install \
	base-files base-passwd coreutils dash diffutils dpkg grep libc-bin mount passwd sed systemd tar util-linux \
	btrfs-progs e2fsprogs xfsprogs
for deb in debs/*.deb; do dpkg-deb --fsys-tarfile $deb | tar -xp --keep-directory-symlink -C root; done
for file in passwd group; do cp root/usr/share/base-passwd/$file.master root/etc/$file; done
{ echo 'Status: install ok installed'; dpkg-deb --field debs/passwd_*.deb; } >root/var/lib/dpkg/status
touch root/var/lib/dpkg/info/passwd.list
apt-get -qq download $(LC_ALL=C apt-cache depends linux-image-cloud-amd64 | sed -n 's/.*Depends: \(linux-image\)/\1/p')
dpkg-deb --extract linux-image-*.deb kernel
find kernel -name '*.ko.xz' -exec xz -d {} +
fakeroot mke2fs -q -t ext4 -E lazy_itable_init=0 -d root root.img 1G
rm -r debs root status linux-image-*.deb
`

// debian returns a directory with the kernel's package in kernel, and the root file system in root.img.
func debian(ctx context.Context) (string, error) {
	version, err := os.ReadFile("/etc/debian_version")
	if err != nil {
		return "", err
	}
	name := fmt.Sprintf("debian-%.6x", sha256.Sum256(append(version, unpackScript...)))
	return proc.Cached("guest", name, func(dir string) error {
		fmt.Fprintln(os.Stderr, "downloading the guest's kernel and system")
		if err := os.Mkdir(dir, 0o755); err != nil {
			return err
		}
		if _, err := execute(ctx, dir, "bash", "-c", unpackScript); err != nil {
			return fmt.Errorf("%w\ncannot prepare the guest's system; run apt-get update, and try again", err)
		}
		return nil
	})
}

// modules are the kernel's drivers for the guest's disks, faults and file systems. ext4 is built in.
var modules = []string{"virtio_pci", "virtio_blk", "dm-log-writes", "dm-snapshot", "dm-flakey", "xfs", "btrfs"}

// orderModules returns the files of the modules and of their dependencies, in the order in which to load them.
func orderModules(kernel string) (order []string, err error) {
	files := map[string]string{}
	err = filepath.WalkDir(kernel, func(path string, _ fs.DirEntry, err error) error {
		files[filepath.Base(path)] = path
		return err
	})
	var visit func(name string)
	visit = func(name string) {
		file, found := files[name+".ko"]
		if !found || slices.Contains(order, file) { // a missing module is built in
			return
		}
		needs, failure := dependencies(file)
		err = errors.Join(err, failure)
		for _, need := range needs {
			visit(need)
		}
		order = append(order, file)
	}
	for _, name := range modules {
		visit(name)
	}
	return order, err
}

func dependencies(module string) ([]string, error) {
	file, err := elf.Open(module)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	info, err := file.Section(".modinfo").Data()
	_, list, _ := strings.Cut("\x00"+string(info), "\x00depends=")
	list, _, _ = strings.Cut(list, "\x00")
	return strings.Split(list, ","), err
}

// writeInitrd writes the initial file system, with the agent as /init and the modules in their order.
func writeInitrd(ctx context.Context, name, kernel, agent string) error {
	order, err := orderModules(kernel)
	if err != nil {
		return err
	}
	content, err := os.ReadFile(agent)
	if err != nil {
		return err
	}
	archive := appendCPIO(nil, "init", content)
	for i, module := range order {
		// The data for tracing takes seconds to load under emulation.
		_, err := execute(ctx, "", "objcopy", "-R", ".BTF", "-R", "__mcount_loc", "-R", "_ftrace_events", "-R", "_ftrace_eval_map", module, name)
		if err != nil {
			return err
		}
		content, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		archive = appendCPIO(archive, fmt.Sprintf("%02d-%s", i, filepath.Base(module)), content)
	}
	return os.WriteFile(name, appendCPIO(archive, "TRAILER!!!", nil), 0o644)
}

// appendCPIO appends an executable file of root to an archive in the format "newc".
func appendCPIO(archive []byte, name string, content []byte) []byte {
	archive = append(archive, "070701"...)
	// inode, mode, user, group, links, time, size, four device numbers, the name's size, checksum
	for _, field := range []int{0, 0o100755, 0, 0, 1, 0, len(content), 0, 0, 0, 0, len(name) + 1, 0} {
		archive = fmt.Appendf(archive, "%08x", field)
	}
	for _, part := range [][]byte{[]byte(name + "\x00"), content} {
		archive = append(archive, part...)
		archive = append(archive, make([]byte, -len(archive)&3)...)
	}
	return archive
}
