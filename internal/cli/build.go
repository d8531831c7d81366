package cli

import (
	"cmp"

	"github.com/holdfast-db/holdfast/internal/base/release"
)

// BuildVersion returns the release and the commit of this binary.
func BuildVersion() (version, revision string) {
	commit, changed := release.Commit()
	revision = cmp.Or(commit[:min(len(commit), revisionDigits)], "unknown")
	if changed {
		revision += "+changes"
	}
	return "v" + release.Number, revision
}

// revisionDigits is how much of a commit's id etcd prints.
const revisionDigits = 9
