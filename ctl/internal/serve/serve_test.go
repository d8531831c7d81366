package serve

import (
	"fmt"
	"io/fs"
	"strings"
	"testing"
)

func TestAdviceOnPermissions(t *testing.T) {
	for _, c := range []struct{ op, path, want string }{
		{"mkdir", "data/n1", "this user cannot create data/n1: "},
		{"mkdir", "data", "this user cannot create data: "},
		{"mkdir", "data/n1/member", "chown -R USER data/n1"},
		{"open", "data/n1/member/wal/super", "chown -R USER data/n1"},
	} {
		cause := fmt.Errorf("data directory: %w", &fs.PathError{Op: c.op, Path: c.path, Err: fs.ErrPermission})
		got := withAdvice(cause, "data/n1")
		if !strings.Contains(got.Error(), c.want) || StartCode(got) != StartCode(cause) {
			t.Errorf("%s %s: exit code %d, %v; want %d, %q", c.op, c.path, StartCode(got), got, StartCode(cause), c.want)
		}
	}
}
