// Package lab implements `holdfast lab`: exercises in which a student writes functions of Holdfast, and the simulator
// grades them.
//
// A [Lab] names functions of one package. Start removes them from the embedded sources, and writes a workspace in which
// one file, the student's, has their comments and signatures. Build compiles the simulator from the embedded sources and
// that file alone, and Grade runs each of the lab's checks in a process of its own. No solution is stored: the reference
// solution is the production code.
//
// To add a lab, add a row to labs.go, a handout to handouts/ and wrong solutions to solutions_test.go, then run
// `make labs`. A correct solution may draw other timeouts than the production code, so a scenario in scenarios/ must
// pass with every seed. A mistake that does no harm in a simulated cluster needs a check in package unit.
package lab
