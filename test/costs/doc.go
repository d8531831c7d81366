// Package costs enforces the table of costs in docs/reference/storage.md.
//
// The program in measure runs generated operations on two members of the production replica, once with N and once with
// 10 N of each thing that a store holds. The test builds the program with the compiler's coverage counters, so that a
// cost is the number of basic blocks executed, and the bytes allocated. Neither depends on the machine's load, or on
// counters of the code under test.
//
// A cost may double where its row doesn't list the size, and grow 20 times where it does. The test takes the cheapest of
// two runs, or of four for a compaction of a few changes, and aligns the history so that a search for a revision costs
// the same at both sizes.
//
// Another test limits the allocations of the program holdfast before main.
package costs
