//go:build !unix

package pki

import (
	"io/fs"
	"os"
)

// copyOwner does nothing: a new file inherits the access rights of its directory.
func copyOwner(*os.File, fs.FileInfo) error { return nil }
