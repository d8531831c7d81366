//go:build !linux && !darwin

package fsync

// methods lists the sync methods that every system has; Holdfast's WAL uses the first.
var methods = []method{
	{name: "fsync", sync: fullSync},
	{name: "none", lossy: lossyNone},
}
