package platform

import (
	"path/filepath"
	"strings"
)

// SameVolume reports whether two directories are on one drive.
func SameVolume(a, b string) bool { return strings.EqualFold(drive(a), drive(b)) }

func drive(dir string) string {
	absolute, _ := filepath.Abs(dir)
	return filepath.VolumeName(absolute)
}
