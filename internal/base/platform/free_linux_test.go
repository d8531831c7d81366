package platform

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestFreeSpaceCountsFragments(t *testing.T) {
	for _, s := range []unix.Statfs_t{{Bavail: 25600, Bsize: 1 << 20, Frsize: 4096}, {Bavail: 25600, Bsize: 4096}} {
		if got := availableBytes(&s); got != 100<<20 {
			t.Errorf("%+v: got %d bytes, want 100 MiB", s, got)
		}
	}
}

func TestSameVolume(t *testing.T) {
	dir := t.TempDir()
	if !SameVolume(dir, dir+"/not/yet") {
		t.Error("a new directory is not on its parent's volume")
	}
	if SameVolume(dir, "/proc/self") {
		t.Error("/proc is on the volume of the temporary directory")
	}
}
