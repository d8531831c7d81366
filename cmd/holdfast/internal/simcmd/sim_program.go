package simcmd

import (
	"os"
	"path/filepath"
	"strings"
)

// Program is the first word of the commands that this process prints. It is the name that the process was called by, so
// that the commands run the same binary. The exception is a temporary binary of "go run" or "go test".
func Program() string {
	if strings.Contains(filepath.ToSlash(os.Args[0]), "/go-build") {
		return "holdfast"
	}
	return os.Args[0]
}
