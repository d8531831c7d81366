// Package upkeep runs a member's background maintenance:
//
//   - the leader compacts history (compactor.go);
//   - a member warns as it nears its quota (growth.go), and disarms its NOSPACE alarm when space is
//     available again (space.go);
//   - a member compares its data hash (corruption.go) and its state hash at a given index
//     (states.go) with those of its peers.
//
// Each task consists of a rule without a clock, which tests can step through, and a loop that
// applies the rule periodically. The package accesses a member only through [Member].
package upkeep
