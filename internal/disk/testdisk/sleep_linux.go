package testdisk

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// sleepUntil waits on a timerfd. time.Sleep is up to a millisecond late, which is the whole sync of a cloud SSD, because
// the timeouts of Go's poller are whole milliseconds.
func sleepUntil(due time.Time) {
	if fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC); err == nil {
		timer := os.NewFile(uintptr(fd), "timerfd")
		defer timer.Close()
		left := time.Until(due)
		if left > 0 && unix.TimerfdSettime(fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(left))}, nil) == nil {
			var expirations [8]byte
			_, _ = timer.Read(expirations[:])
		}
	}
	time.Sleep(time.Until(due)) // returns at once, unless the timerfd has failed
}
