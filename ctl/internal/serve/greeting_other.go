//go:build !unix

package serve

import "os"

func inForeground(*os.File) bool { return true }
