// Package lab implements `holdfast lab`: exercises in which a student writes functions of Holdfast, and the simulator
// grades them.
//
// A [Lab] names functions of one package. Start removes them from the embedded sources, and writes a workspace in which
// one file, the student's, has their comments and signatures. Build compiles the simulator from the embedded sources and
// that file alone, and Grade runs each of the lab's checks in a process of its own. No solution is stored: the reference
// solution is the production code.
//
// To add a lab, add a row to labs.go and a handout to handouts/. Give each requirement of the handout a wrong solution,
// as in wrong_raft_test.go; a quick test lists the sentences that have none. Then run `make labs`. A correct solution may
// choose other timeouts than the production code, so a scenario in scenarios/ must pass with every seed. A mistake that
// a simulated cluster rarely exposes needs a check in package unit. feedback.go has the sentences that students see.
//
// The lab [Raft] differs: the student writes a whole package against sim/consensus (raft.go), and package stage has the
// checks. Its wrong solutions are edits of the short Raft, in raft_mistakes_test.go. The lab [Store] is alike
// (store.go), with package engine, the checks of package store, and solutions in testdata. So is the lab [Service]
// (service.go), with package service and the checks of package cluster.
package lab
