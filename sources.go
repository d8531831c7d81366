// Package holdfast embeds the simulator's sources in the holdfast command, so that labs and the explorer work outside a
// checkout. It is in the module's root because go:embed can't reach a parent directory. Other programs have no use for
// it; docs/reference/library.md lists the packages to import.
package holdfast

import "io/fs"

// Sources returns a Go module with the simulator, the packages that it imports and the mutants, without tests.
func Sources() fs.FS { return sources }
