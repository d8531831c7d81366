// Package counters collects the block counters of an engine that sim/internal/coverage has instrumented. Each
// instrumented package registers its own counters, because that command can't import the server's internal packages.
package counters

// File has the variables that `go tool cover` adds to a file. A block has three elements in Positions: its first line,
// its last line, and its two columns.
type File struct {
	Name              string
	Counts, Positions []uint32
}

// Files is empty unless the engine is instrumented. The counters of `go build -cover` can't be read after each run.
var Files []File
