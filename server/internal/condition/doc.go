// Package condition defines the conditions that keep a member from serving normally, and the effects of each
// condition on requests, probes and streams.
//
// A member publishes its current conditions as one value, a [Set]. The table in table.go has a row for each condition.
// docs/reference/conditions.md is generated from that table.
//
//	the driver's events ─▶ Published ─┬──────────────────▶ channels ─▶ streams end
//	                                  ▼
//	Raft's status, times ─────▶ Measurements.Add ─▶ Set ─▶ table ─▶ errors, probes, the health report
//
// # Why is this member unready?
//
// /readyz prints a line for each failed check:
//
//	[-]non_learner failed: the member doesn't vote yet: [joining] catching up before voting: entry 7 of 90
//	   check               error                        explanation
//
// Look for the check and the error in the table. Here they lead to the rows [Joining] and [NoVote], whose field
// meaning says when the condition holds. An error that is in no row, such as a timeout, comes from the read that the
// check performs. The explanation is the first problem in the member's health report. It adds details such as paths
// and peers, and decides nothing (server/internal/driver/conditions.go).
//
// Two lines differ. The line for data_corruption has no explanation. A member that is [Starting] prints only an
// explanation, under linearizable_read.
//
// Operators wait for /readyz before they stop the next member. Readiness therefore requires more than a successful
// read: the member must serve clients, and its vote must count. A supervisor restarts a member that fails /livez, and
// a restart cures none of these conditions. Liveness therefore only requires that the member can read its own state.
//
// # Precedence
//
// Several conditions can hold at once. A check reports the first row that fails the check without a read. If no such row
// exists, the check performs its read, which the other rows end in the order cancelsRead, refusedRead, slowRead (row.go).
// /health goes through the stages of [healthStage] in order.
//
// # Decisions that are made elsewhere
//
// A published condition may be a few milliseconds old. The fast path therefore never refuses a request: it only leaves
// the request to the slow path ([Set.Diverts]). There, package api confirms an alarm or a lack of memory with a
// linearizable read. The deterministic core makes its own refusals (diverged, then full, then stranded), and the state
// machine checks the alarms again. Package api translates those refusals into the table's errors.
//
// # Adding a condition
//
// Add a constant and a row. Let the driver publish the condition, or derive the condition in measurements.go. A stream
// that the condition ends must wait for [Published.Begun]. Then run "make reference".
//
// # Files by subject
//
//   - The conditions: set.go, and their effects: table.go, whose columns row.go defines.
//   - When a condition holds: published.go (events), measurements.go (thresholds, and the member's role).
//   - The probes: probe.go (/readyz, /livez and /health), probe_read.go (the read that each probe performs).
package condition
