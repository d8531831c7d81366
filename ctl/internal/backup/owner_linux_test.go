package backup

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/holdfast-db/holdfast/server/servertest"
)

// TestRootKeepsOwner: what root imports, restores or recovers belongs to the user whose directory it is.
func TestRootKeepsOwner(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("NOT SEEN: needs root")
	}
	const user = 12345
	address := servertest.Start(t, 1).Addr(0)
	dir := t.TempDir()
	data, backup, others := filepath.Join(dir, "data"), filepath.Join(dir, "b.db"), filepath.Join(dir, "others")
	if err := os.Mkdir(data, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Chown(data, user, user); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(others, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Link(others, filepath.Join(data, "linked")); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{
		{"export", backup, "--endpoints", address},
		{"import", backup, "--data-dir", data},
		{"restore", backup, "--data-dir", data},
		{"recover", data},
		{"recover", "--set-aside", data},
	} {
		if out, err := holdfast(t, args...); err != nil {
			t.Fatalf("%v: %s%v", args, out, err)
		}
		err := filepath.Walk(data, func(path string, info os.FileInfo, err error) error {
			if err == nil && (info.Sys().(*syscall.Stat_t).Uid == user) != (info.Name() != "linked") {
				t.Errorf("after %v: %s belongs to %d", args, path, info.Sys().(*syscall.Stat_t).Uid)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}
