// Package course provides the commands for teaching: "holdfast explore" shows simulated runs and lessons in a browser,
// and "holdfast lab" hands out and grades exercises. This package has their flags and output. The explorer is in
// course/internal/explore, and the labs and their grading are in course/internal/lab. "holdfast crashtest" applies one
// lab's checker to any Go storage engine, with course/internal/redirect.
package course

import (
	"io/fs"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
)

// Commands returns the commands explore, lab and crashtest. The first two show and compile sources, the result of holdfast.Sources.
func Commands(sources fs.FS) []*cobra.Command {
	tree := &rebuild.Tree{Files: sources}
	return []*cobra.Command{newExplore(tree), newLab(tree), newCrashtest()}
}
