//go:build !linux

package scripts

import (
	"errors"
	"os"
	"os/exec"
)

var errNeedsLinux = errors.New("the comparison reads /proc: run it on Linux")

func startLeader(*exec.Cmd, bool) error { return errNeedsLinux }

func sessionOf(int) int { return -1 }

func openTerminal() (ours, theirs *os.File, err error) { return nil, nil, errNeedsLinux }
