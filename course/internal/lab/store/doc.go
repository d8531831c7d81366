// Package store is the crash checker behind the lab "store" and package crashtest. The checks see an engine only through
// package engine and through its disk operations, so they know nothing of its format. handouts/lab-store.md states every
// rule and limit of the lab. Outside the lab, a Contract selects the guarantees and the faults (contract.go, faults.go).
//
// A script is a list of steps, such as a commit or a restart (workload.go, life.go). A world performs the steps on an engine
// and a disk.Mem (world.go, host.go), and compares each answer with the states that the store may be in (model.go, reads.go).
//
// A crash never interrupts the engine's code. The host copies the world before a disk operation, and the call continues.
// A search later cuts the power in that copy (powercut.go), and opens a new engine there (search.go). One run of a script
// therefore yields all its crash points, and finding a failure doesn't need a deterministic engine. Each copy knows the
// script that leads to it, which shrink.go shortens, sequence.go describes and image.go saves.
//
// A search has a budget of work, which counts operations and bytes, and which the classes of points share (sweep.go). An
// expensive design gets fewer trials, and no lower grade. Programs in other languages (remote.go) have the same checks and
// budgets as Go. Only one engine runs at a time; process.go confines an engine that has goroutines.
//
// The package leaves out concurrent calls, lost writes, and the loss or truncation of a synced file.
package store
