package backup

import (
	"errors"
	"os"
	"runtime"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

func TestCreateAsOwner(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("NOT SEEN: needs root")
	}
	const user = 12345
	t.Chdir(t.TempDir())
	err := errors.Join(os.Chmod(".", 0o777), os.Mkdir("data", 0o777), os.Chown("data", user, user), os.Mkdir("roots", 0o777), os.WriteFile("secret", nil, 0o600))
	if err != nil {
		t.Fatal(err)
	}
	want := func(when string, uid uint32, end func()) {
		t.Helper()
		_, readErr := os.ReadFile("secret")
		var st syscall.Stat_t
		err := errors.Join(readErr, os.WriteFile("new", nil, 0o600), syscall.Stat("new", &st), os.Remove("new"))
		end()
		if err != nil || st.Uid != uid || st.Gid != uid {
			t.Errorf("%s: a new file belongs to %d:%d, want %d: %v", when, st.Uid, st.Gid, uid, err)
		}
	}
	runtime.LockOSThread() // the thread ends with the test
	want("with an input that only root can read", user, createAsOwner("secret", "data", ""))
	want("afterwards", 0, func() {})
	want("with two owners", 0, createAsOwner("secret", "data", "roots"))
	want("with a missing directory", 0, createAsOwner("secret", "data", "missing"))

	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var capabilities [2]unix.CapUserData
	err = unix.Capget(&header, &capabilities[0])
	capabilities[0].Effective &^= 1<<unix.CAP_DAC_OVERRIDE | 1<<unix.CAP_DAC_READ_SEARCH
	err = errors.Join(err, unix.Capset(&header, &capabilities[0]))
	if err != nil {
		t.Fatal(err)
	}
	want("where privileges don't count, as on NFS", 0, createAsOwner("secret", "data", ""))
}
