package testpty

import (
	"errors"
	"os"
	"syscall"

	"github.com/creack/pty"
)

// Open returns both ends of a new pseudoterminal. The test types at ours and reads the screen there, and the program
// gets theirs. Closing ours hangs up, even during a read.
func Open() (ours, theirs *os.File, err error) {
	ours, theirs, err = pty.Open()
	if err != nil {
		return nil, nil, err
	}
	// The library leaves the file in blocking mode, in which a pending read would keep it open after Close.
	if err := syscall.SetNonblock(int(ours.Fd()), true); err != nil {
		return nil, nil, errors.Join(err, ours.Close(), theirs.Close())
	}
	return ours, theirs, nil
}
