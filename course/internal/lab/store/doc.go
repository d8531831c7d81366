// Package store has the checks of the lab "store". The checks see a solution only through package engine and through
// its disk operations, so they know nothing of its format. handouts/lab-store.md states every rule and limit.
//
// A script is a list of steps, such as a commit or a restart (workload.go). A world performs the steps on an engine and a
// disk.Mem (world.go, host.go), and compares each answer with the states that the store may be in (model.go, reads.go).
//
// A crash never interrupts the engine's code. The host copies the world before a disk operation, and the call continues.
// A search later cuts the power in that copy (powercut.go), and opens a new engine there (search.go). One run of a script
// therefore yields all its crash points, and finding a failure doesn't need a deterministic engine. Each copy knows the
// script that leads to it, which shrink.go shortens and sequence.go describes.
//
// A search has a budget of work, which counts operations and bytes. An expensive design gets fewer trials, and no lower
// grade. Programs in other languages (remote.go) have the same checks and budgets as Go.
//
// The package leaves out concurrency inside an engine, lost writes, and the loss or truncation of a synced file.
package store
