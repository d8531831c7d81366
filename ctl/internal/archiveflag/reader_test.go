package archiveflag

import (
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// A rollback restores a point and then lists changes, and both steps warn of branches.
func TestWarningIsPrintedOnce(t *testing.T) {
	var out strings.Builder
	r := &Reader{status: cli.NewStatusLine(&out), warned: map[string]bool{}}
	r.PrintWarnings("branch")
	r.PrintWarnings("gap", "branch")
	if want := "warning: branch\nwarning: gap\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}
