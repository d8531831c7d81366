package disk

import (
	"fmt"
	"io/fs"
	"path"
	"strings"
)

// Mem rejects on every platform the operations that OS rejects on Windows, so that tests and the simulator detect a
// violation anywhere.
var (
	errReplacesOpen = fmt.Errorf("on Windows, a file from another directory can't replace an open file: %w", fs.ErrPermission)
	errNotPortable  = fmt.Errorf("the name is not valid on Windows: %w", fs.ErrInvalid)
)

// portable reports whether Windows accepts a file's base name as it is.
func portable(name string) bool {
	base := path.Base(name)
	return !strings.ContainsAny(base, `<>:"|?*`) && strings.TrimRight(base, ". ") == base
}
