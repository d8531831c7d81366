// Command mutants tests Holdfast's tests by mutation testing. It injects one known bug at a
// time, and counts the seeds that the simulator needs to detect it.
//
// A mutant is a small source edit that models a plausible or historical bug, such as a vote
// sent before it is durable. The edit is compiled with go build -overlay, so the tree is not
// modified. A failing check kills the mutant, provided that the same run passes without the
// mutant. The command fails if a mutant survives, no longer applies or doesn't compile.
//
//	go run ./sim/mutants                        all mutants, up to 1000 seeds each
//	go run ./sim/mutants -only 6,46a -seeds 50  selected mutants
//	go run ./sim/mutants -quick                 one quickly killed mutant for each check
//	go run ./sim/mutants -compile               only check that all mutants apply and compile
//	go run ./sim/mutants -json                  one JSON object per line
//	go run ./sim/mutants -readme                generate README.md from results.ndjson
//	go run ./sim/mutants -bug 6 -build FILE     build Holdfast with one mutant
//
// The number of an ID is a class of bugs, and the letter a variant. No check refers to a
// particular mutant.
//
// # Kinds of mutants
//
// Most mutants are run in the simulator, without the unit tests. A mutant in code that random
// simulation rarely reaches names the package whose tests must kill it instead. Two kinds are
// listed but not run: equivalent mutants, each with the argument why it violates no guarantee,
// and bugs in features that Holdfast doesn't have.
//
// # Builds and results
//
// Mutants share one build, in which an environment variable activates one of them
// (shared.go). Only a mutant that changes more than function bodies gets its own build.
//
// Each result is appended to results.ndjson with its commit, so an interrupted campaign
// resumes; -results "" records nothing. At a new commit, package tests run again, and
// simulations do unless all of the simulator's sources are unchanged. -readme refuses results
// from several commits or from a tree with uncommitted changes, and lists the mutants that
// have no result.
package main
