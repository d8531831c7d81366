//go:build unix

package platform

import (
	"context"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const keyboardPoll = 50 * time.Millisecond

// AwaitKey returns when any of the keys is pressed, or when ctx ends, and restores the terminal. Ctrl-C and Ctrl-Z keep
// their meaning. Standard input is used only while it is a terminal with this process in the foreground, because the
// terminal would stop a process in the background.
func AwaitKey(ctx context.Context, keys string) {
	var saved *unix.Termios
	defer func() {
		if saved != nil && foreground(syscall.Stdin) == syscall.Getpgrp() {
			_ = unix.IoctlSetTermios(syscall.Stdin, setTermios, saved)
		}
	}()
	for ; ctx.Err() == nil; time.Sleep(keyboardPoll) {
		if foreground(syscall.Stdin) != syscall.Getpgrp() {
			continue
		}
		before, err := unbufferKeyboard() // repeated, because a shell resets the mode after Ctrl-Z
		if err != nil {
			continue
		}
		if saved == nil {
			saved = before
		}
		if strings.ContainsAny(typedKeys(), keys) {
			return
		}
	}
}

// unbufferKeyboard turns off the echo, and makes keys readable without Enter. The result is the previous mode.
func unbufferKeyboard() (*unix.Termios, error) {
	before, err := unix.IoctlGetTermios(syscall.Stdin, getTermios)
	if err != nil {
		return nil, err
	}
	mode := *before
	mode.Lflag &^= unix.ICANON | unix.ECHO
	mode.Cc[unix.VMIN] = 1
	mode.Cc[unix.VTIME] = 0
	if mode != *before {
		err = unix.IoctlSetTermios(syscall.Stdin, setTermios, &mode)
	}
	return before, err
}

// typedKeys reads standard input without waiting.
func typedKeys() string {
	var input unix.FdSet
	input.Set(syscall.Stdin)
	if ready, _ := unix.Select(syscall.Stdin+1, &input, nil, nil, &unix.Timeval{}); ready <= 0 {
		return ""
	}
	typed := make([]byte, 256)
	n, _ := unix.Read(syscall.Stdin, typed)
	return string(typed[:max(n, 0)])
}
