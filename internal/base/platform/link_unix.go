//go:build unix

package platform

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"
)

// linkVariable has the parent's process ID and the descriptor of a link. The ID keeps a later descendant, in which that
// descriptor may be another file, from using the link.
const linkVariable = "_HOLDFAST_LINK"

// linkDescriptorMin keeps a link from the descriptors that scripts choose, as in "exec 9>lock".
const linkDescriptorMin = 150

// LinkChild creates a connection whose far end the process of cmd gets from ParentLink. The caller closes the far end
// after the start. Both ends are nil after an error.
func LinkChild(cmd *exec.Cmd) (near, far *os.File) {
	ends, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return nil, nil
	}
	if high, err := unix.FcntlInt(uintptr(ends[1]), unix.F_DUPFD, linkDescriptorMin); err == nil {
		_ = syscall.Close(ends[1])
		ends[1] = high
	}
	cmd.Env = append(cmd.Environ(), fmt.Sprintf("%s=%d %d", linkVariable, os.Getpid(), ends[1]))
	return openLink(ends[0]), os.NewFile(uintptr(ends[1]), "link")
}

// ParentLink returns the connection from the parent's LinkChild, or nil.
func ParentLink() *os.File {
	var parent, fd int
	if _, err := fmt.Sscan(os.Getenv(linkVariable), &parent, &fd); err != nil || parent != os.Getppid() {
		return nil
	}
	if _, err := syscall.Getsockname(fd); err != nil { // a script has closed or replaced the descriptor
		return nil
	}
	return openLink(fd)
}

// openLink returns a file that has deadlines, and that no child inherits.
func openLink(fd int) *os.File {
	syscall.CloseOnExec(fd)
	_ = syscall.SetNonblock(fd, true) // fails only for an invalid descriptor, as each use then does
	return os.NewFile(uintptr(fd), "link")
}
