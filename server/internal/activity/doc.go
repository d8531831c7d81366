// Package activity records which clients a member works for, and where the time of their requests goes.
//
//	request ─▶ Trace ─▶ Account (one user on one connection) ─▶ Registry ─▶ Registry.Top
//
// An account's counters always run. When a connection closes, its accounts are merged into a table of fixed size, by host,
// user and library. Rates are the differences of the counters over one call of Top, and keys are counted only during
// such a call. The package has no goroutine or timer of its own, and nothing is replicated or stored.
//
// The core notes when a write gets its turn and when a quorum has agreed, from one reading of the clock per batch
// (member/replica/timing.go). No decision depends on those notes. A cached clock would be cheaper, but would distort
// the latency histograms.
package activity
