// Package costs enforces the table of costs in docs/reference/storage.md.
//
// The program in measure runs generated operations on two members of the production replica, once with N and once with
// 10 N of each thing that a store holds. The test builds the program with the compiler's coverage counters, so that a
// cost is the number of basic blocks executed, and the bytes allocated. Neither depends on the machine's load, or on
// counters of the code under test.
package costs
