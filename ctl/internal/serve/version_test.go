package serve

import (
	"strings"
	"testing"
)

func TestVersionText(t *testing.T) {
	if !strings.HasPrefix(VersionText(), "etcd Version: 3.7.4\nGit SHA: ") || strings.Count(VersionText(), "\n") != 4 {
		t.Errorf("%q", VersionText())
	}
}
