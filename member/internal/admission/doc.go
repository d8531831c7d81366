// Package admission decides when the writes of a member's clients are admitted, which means that they may be proposed or
// forwarded. The log is applied in order, so every admitted write delays all later writes, reads and watch events.
// A member therefore limits the cost and the bytes of its writes in flight, and the other writes wait:
//
//	flow A ▮▮▮▮▮▮▮▮ ─┐ lowest finish  ┌ main lane ──┐
//	flow B      ▮▮▮ ─┴─────time──────▶│             ├─▶ request ID ─▶ log ─▶ apply
//	flow C        ▪ ─────────────────▶└ modest lane ┘
//
// A flow is the writes of one client connection; its writes above 128 KiB form a second flow. A write's cost is the
// nominal time to apply it: about 5 µs for a small put, and more for each byte and each examined key. Waiting flows take
// turns by cost (self-clocked fair queueing). The next turn goes to the lowest finish time: the time at which a flow's first
// write would end if all flows shared the member equally. The leader and the followers follow the same rules, so the leader
// needs no knowledge of a follower's clients.
//
// The modest lane keeps a light flow from waiting for the long command that fills the main lane. A write fits into the
// modest lane if that lane isn't full, and the write and its flow's writes in flight together cost at most 250 µs: about
// fifty small puts, or 30 KiB.
//
// For example, client A submits forty puts of 256 KiB, and client B then submits one put of 10 bytes. A's first puts fill
// the main lane, and its others wait. B's put enters the modest lane at once. A put of 100 KiB would instead wait for room in
// the main lane, and then precede A's waiting puts.
//
// # Why does a write wait?
//
// [Controller.Submit] admits a write at once, unless one of these conditions holds. The capitalized names are methods of
// [Controller]:
//
//	condition                                    the wait ends with         see
//	an earlier write of the same flow waits      that write's turn          turns.go
//	the write's cost depends on the stored data  Estimated                  estimates.go
//	another flow waits for its turn              this flow's turn           turns.go
//	the main lane holds too much unapplied cost  Completed                  lanes.go
//	the main lane holds too many bytes           Committed                  lanes.go, commits.go
//	the main lane has just admitted a burst      PauseEnded                 lanes.go
//	a peer's apply actor lags                    the end of its notices     lag.go
//
// Only the first two conditions delay a write that fits into the modest lane. A write needs no estimate if it repeats a
// write of its flow that was estimated and applied within the last election timeout. A write of any cost is admitted at once
// if nothing waits, the main lane is empty and no peer lags. Package window sets the two limits of a lane, so that a full
// lane adds about 15 ms to a write's latency.
//
// Every wait has an end (waits.go). A flow that has had no turn for an election timeout moves to the front. A waiting
// write fails if its client cancels it, if it can no longer complete before its deadline, if a leader's waiting writes
// take too much memory, or if the member can't catch up without its hung or full disk. Such a write has had no effect.
//
// An admitted write can still wait in package replica: for a leader, for the batching policy, or for room below the
// leader's limit on uncommitted entries. Once in the log, every write waits for its commit, and until all earlier entries
// are applied, however long those take. The write keeps its place in its lane meanwhile.
//
// # Other limits
//
// --disable-admission removes only the waits above. These limits remain:
//
//   - A member refuses requests with "too many requests" if too many writes or reads are pending, and, except for
//     renewals, if too many committed entries are unapplied (member/replica/writes.go).
//   - A leader bounds the uncommitted bytes. It refuses the writes of its largest connections, and a follower resends a
//     forwarded write that the leader has dropped (member/replica/backlog.go).
//   - Other work is paced at its source. Expiries get half of the time. While compactions queue up, each change pays
//     for some compaction when it is applied, which shrinks the window (member/replica/memory.go).
//   - The server bounds response memory, password hashes and the time of failing renewals (packages budget, password
//     and waitlimit). With --hardened, it also bounds each client's watchers and other resources
//     (server/api/client_limit.go).
//
// # Alternatives considered
//
//   - One window for the whole write path. Its latency can't tell a queue from a slow sync or from another member's
//     long command, so moderate loads starve.
//   - Rate limits for clients. Every limit needs a setting, and wastes an idle server.
//   - Withholding the apply queue's credit to slow writers. Committed entries then wait, and with them every client's
//     reads and renewals.
//
// # Use
//
// The core reports events to a [Controller], and then carries out its [Controller.Decisions]. The package is
// deterministic, and never responds to a client itself. The scripts in testdata show each kind of wait.
package admission
