package checkout

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

func TestRoot(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, fstest.MapFS{
		"go.mod":                 {Data: []byte("module example.com/other\n")},
		"holdfast/go.mod":        {Data: []byte("module " + ModulePath + "\r\n")},
		"holdfast/nested/go.mod": {Data: []byte("module " + ModulePath + "/nested\n")},
	}); err != nil {
		t.Fatal(err)
	}
	t.Chdir(filepath.Join(dir, "holdfast", "nested"))
	if root, err := Root(); err != nil || root != filepath.Join(dir, "holdfast") {
		t.Errorf("in a nested module: %q, %v", root, err)
	}
	t.Chdir(dir)
	if root, err := Root(); err == nil || !strings.Contains(err.Error(), "inside a checkout") {
		t.Errorf("in another module: %q, %v", root, err)
	}
}
