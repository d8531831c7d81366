// Package release identifies this build of Holdfast. The version of etcd that clients see is api.Version.
package release

import (
	"regexp"
	"runtime/debug"
	"sync"
)

// Number is the release that this source is, or will become. docs/releasing.md has the steps of a release.
const Number = "0.12.0"

// Commit returns the commit of this binary, or "" if it is unknown, and whether the checkout had uncommitted changes.
func Commit() (commit string, changed bool) {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "", false
	}
	return commitOf(info)
}

// pseudoVersion is Go's name for a commit without a tag: v0.0.0-20261223120000-abcdef123456.
var pseudoVersion = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`[-.]\d{14}-([0-9a-f]{12})(\+.*)?$`) })

// commitOf prefers the commit that Go records in a build from a checkout. A downloaded module has only its version.
func commitOf(info *debug.BuildInfo) (commit string, changed bool) {
	if m := pseudoVersion().FindStringSubmatch(info.Main.Version); m != nil {
		commit = m[1]
	}
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			commit = s.Value
		case "vcs.modified":
			changed = s.Value == "true"
		}
	}
	return commit, changed
}
