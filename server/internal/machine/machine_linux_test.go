package machine

import (
	"errors"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

// With a finite limit, the capability decides, not the user ID. Capabilities belong to a thread,
// so the test changes only its own thread, which exits with the test.
func TestLockMemoryFollowsCapability(t *testing.T) {
	runtime.LockOSThread()
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_MEMLOCK, &limit); err != nil {
		t.Fatal(err)
	}
	limit.Max = min(limit.Max, 64<<10)
	limit.Cur = limit.Max
	if err := unix.Setrlimit(unix.RLIMIT_MEMLOCK, &limit); err != nil {
		t.Fatal(err)
	}
	beyondLimit := make([]byte, 1<<20)
	capable := unix.Mlock(beyondLimit) == nil
	if err := errors.Join(LockMemory(), unix.Munlockall()); (err == nil) != capable {
		t.Errorf("the process can exceed the limit: %t; LockMemory: %v", capable, err)
	}

	header, sets := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, [2]unix.CapUserData{}
	if err := unix.Capget(&header, &sets[0]); err != nil {
		t.Fatal(err)
	}
	sets[0].Effective &^= 1 << unix.CAP_IPC_LOCK
	if err := unix.Capset(&header, &sets[0]); err != nil {
		t.Fatal(err)
	}
	if err := LockMemory(); !errors.Is(err, errMlock) {
		t.Errorf("without CAP_IPC_LOCK: %v", err)
	}
}
