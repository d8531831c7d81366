package release

import (
	"os"
	"runtime/debug"
	"strings"
	"testing"
)

func TestCommitOfEachKindOfBuild(t *testing.T) {
	recorded := debug.BuildSetting{Key: "vcs.revision", Value: "0123456789abcdef0123456789abcdef01234567"}
	for _, c := range []struct {
		module   string
		settings []debug.BuildSetting
		commit   string
		changed  bool
	}{
		{"(devel)", []debug.BuildSetting{recorded}, recorded.Value, false},
		{"v0.0.0-20261223120000-0123456789ab", []debug.BuildSetting{recorded}, recorded.Value, false},
		{"v1.2.3+dirty", []debug.BuildSetting{recorded, {Key: "vcs.modified", Value: "true"}}, recorded.Value, true},
		{"v0.0.0-20261223120000-abcdef123456", nil, "abcdef123456", false},
		{"v1.2.4-0.20261223120000-abcdef123456", nil, "abcdef123456", false},
		{"v1.2.3", nil, "", false},
		{"(devel)", nil, "", false},
	} {
		commit, changed := commitOf(&debug.BuildInfo{Main: debug.Module{Version: c.module}, Settings: c.settings})
		if commit != c.commit || changed != c.changed {
			t.Errorf("%q %v: got %q, %v", c.module, c.settings, commit, changed)
		}
	}
}

func TestManualListsTheRelease(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/releases.md")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(page), "\n| "+Number+" |") {
		t.Errorf("docs/reference/releases.md has no row for %s: add what the release gives users", Number)
	}
}
