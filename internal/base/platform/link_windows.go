package platform

import (
	"os"
	"os/exec"
)

// LinkChild returns nil, because a child inherits no descriptors on Windows.
func LinkChild(*exec.Cmd) (near, far *os.File) { return nil, nil }

// ParentLink returns nil.
func ParentLink() *os.File { return nil }
