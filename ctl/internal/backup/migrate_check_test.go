package backup

import (
	"math"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/base/platform"
)

func TestCheckRoom(t *testing.T) {
	dir := t.TempDir()
	if _, known := platform.FreeBytes(dir); !known {
		t.Skip("this system doesn't report free space")
	}
	absent := filepath.Join(dir, "not", "yet")
	if err := checkRoom(absent, 1); err != nil {
		t.Errorf("one byte: %v", err)
	}
	if err := checkRoom(absent, math.MaxInt64); err == nil || !strings.Contains(err.Error(), "free space") {
		t.Errorf("more than any disk has: %v", err)
	}
}
