//go:build unix

package pki

import (
	"errors"
	"os"
	"syscall"
	"testing"
)

// Root renews the files of a service's user. Another user can only test one of its own groups.
func TestWriteAllKeepsOwnerModeAndLink(t *testing.T) {
	t.Chdir(t.TempDir())
	uid, gid := 1234, 5678
	if os.Getuid() != 0 {
		groups, _ := os.Getgroups()
		groups = append([]int{os.Getgid()}, groups...)
		uid, gid = os.Getuid(), groups[len(groups)-1]
	}
	if err := errors.Join(os.WriteFile("target", nil, 0o600), os.Chown("target", uid, gid), os.Chmod("target", 0o440), os.Symlink("target", "link")); err != nil {
		t.Fatal(err)
	}
	if err := WriteAll([]File{{"link", []byte("new"), 0o600}}); err != nil {
		t.Fatal(err)
	}
	info, err := os.Stat("target")
	if err != nil {
		t.Fatal(err)
	}
	if owner := info.Sys().(*syscall.Stat_t); int(owner.Uid) != uid || int(owner.Gid) != gid {
		t.Errorf("the owner is %d:%d, want %d:%d", owner.Uid, owner.Gid, uid, gid)
	}
	if info.Mode() != 0o440 || info.Size() != 3 {
		t.Errorf("the target has mode %v and %d bytes, want 0440 and 3", info.Mode(), info.Size())
	}
	if _, err := os.Readlink("link"); err != nil {
		t.Error(err)
	}
}
