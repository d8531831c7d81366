// Command mutants breaks Holdfast on purpose, one small change at a time, and
// counts how many seeds the simulator needs to notice.
//
// A simulator that finds nothing proves little: its checks may be blind. Each
// mutant is a mistake that is easily made, or was made, in a store of this kind: a
// vote sent before it is durable, a quorum one too small. The change is applied to
// a copy and built with go build's -overlay, so the tree is never touched; then the
// simulator runs seed after seed until a check fails. A mutant that survives all
// seeds is a hole in the checks, and an error; so is one whose text is no longer
// found, because the code around it has changed, and one that no longer compiles.
//
//	go run ./sim/mutants                        all, seeds 1 to 1000 at most
//	go run ./sim/mutants -only 6,46a -seeds 50  some
//	go run ./sim/mutants -sample 60s            a minute of those that die quickly; others tomorrow
//	go run ./sim/mutants -compile               do they all still apply and compile?
//	go run ./sim/mutants -json                  one JSON object a line
//	go run ./sim/mutants -readme                the measured table, README.md, from results.ndjson
//	go run ./sim/mutants -bug 6                 for learners; `holdfast sim --bug` calls this
//
// Mutants share one build, in which an environment variable activates one mutant
// (shared.go). Only a mutant that changes more than function bodies is compiled by itself.
// A kill counts only if the same seed or test passes without the mutant.
//
// Each result goes to results.ndjson at once, with its commit, and an interrupted campaign
// resumes from there. At a new commit the tests run again; the simulator runs again unless
// all of its sources are unchanged. -readme refuses results that are incomplete, come from
// several commits, or come from a tree with uncommitted changes.
//
// # Four kinds of rows
//
// Most mutants are the simulator's. Some are in code that it rarely or never reaches: a log
// that mistakes damage for its end looks right to it while disks are honest. Those
// name the package whose tests must fail instead, and the table says so: they are no
// credit to the simulator.
//
// Some changes can't be told from the original by the promises of the store. Such a
// row carries the argument why and is not run; it stays in the table because the
// argument may stop being true, and then the row is where to begin. And some are
// mistakes in what isn't built yet; they keep their place in the list.
//
// # What is left out
//
// The tests of single packages kill most of the other mutants too, and faster. They
// are not run: they know the code they test, and what is measured here is what can be
// seen from outside. The price is time: an unlucky mutant takes hundreds of seeds.
//
// A number stands for a class of mistakes; letters are its mutants. No check knows of
// a particular one.
package main
