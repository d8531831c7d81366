// Package explore implements `holdfast explore`, which shows simulated runs in a browser.
//
// The page sends a Request and receives an Answer, whose sim.Film records the observable
// state at every event. The page steps through the film locally; the simulator runs again
// only when the user adds an action. Play serves each request, either in this process or,
// for the static site, as WebAssembly in the browser (package wasm). The user's actions become
// lines of the scenario (branch.go); the sandbox is a scenario that has no other lines.
//
// A lesson runs without its rule in the same process (sim.Options.WithoutRule). Any other
// mutant of sim/mutants needs a separate build of the simulator (bugs.go), so the static site
// has none. A server can also show an implementation of package consensus (protocol.go).
package explore
