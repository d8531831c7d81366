// Package linearizability checks a recorded history of etcd operations and watch
// events for linearizability and for etcd's watch guarantees. A [Recorder] records
// each operation's request, response and timing; [Check] replays the [History]
// against a reference model and returns a [Verdict] with an explanation. The package
// imports no server code, so that it cannot share the server's bugs.
//
// # Verdicts
//
//   - Holds: the order of writes given by their revisions explains every field of
//     every response and every watch event, and respects real time (Herlihy and
//     Wing). As in etcd, serializable reads may be stale. For a history without
//     revisions, some order explains every key and value and respects real time.
//   - Violated: no correct store could have produced the history. Neither timing
//     nor missing evidence causes this verdict.
//   - Unknown: the check could not decide. Treat this as a failure.
//
// # Example
//
// Three clients, with time running to the right. Client 2 lost its connection, so
// the outcome of its put is unknown:
//
//	client 1  |-put a=1-|  rev 2          |-get a-| → a=2, modified 3, rev 3
//	client 2        |-put a=2---------------------------- ∞   (ambiguous)
//	client 3                  |-get a-| → a=1, modified 2, rev 2
//
// The response to "put a=1" places it at revision 2. No write was acknowledged at
// revision 3, but client 1 read a=2 there, which only client 2's put can explain.
// The order is thus: put a=1, client 3's get, put a=2, client 1's get. It also
// respects real time. Had client 3 called its get after client 1's get returned,
// revision 3 would already have been observed, and the read would be stale.
//
// # Checks
//
//	check      relies on         detects                                cost
//	witness    revisions         any incorrect response                 n log n
//	real-time  the witness       stale reads, reads from the future     n log n
//	watch      the witness       W1–W9, see checkWatches                n
//	window     the prior state   violations hidden by a witness bug     search, ≤ 500 operations
//	per-key    values only       the same, without using revisions      search, key by key
//	values     values only       any incorrect value, also across keys  search, by connected keys
//
// Checking linearizability is NP-complete in general, and a search becomes
// impractical for long concurrent histories with operations that never returned. But
// each etcd response carries a revision, so the store itself claims an order. The
// witness check verifies that order without a search. It trusts nothing else: values,
// versions, create and mod revisions, counts, transaction branches and prev_kv must
// all match the replay.
//
// To guard against bugs in the witness check, two more checks search for an order
// with Porcupine. The per-key check covers the whole history. Its states are single
// values, and a transaction is projected onto each key that it touches. An ambiguous
// write is bounded by the first read of its value, or omitted if no client read it
// (bound.go). A read of a value that nobody wrote needs no search (unwritten.go).
// The window check finds anomalies across keys, such as write skew, by
// searching short windows with the full state, pruned by the responses' revisions.
//
// # Missing evidence
//
// The witness check needs every revision, version and count that etcd reports. If
// one is absent (gaps.go), or if several ambiguous operations fit a revision, a
// mismatch proves nothing and the verdict is Unknown. Without a log, the values check
// then searches for an order of whole operations. It alone decides a history that has
// no revisions, or any history with Options.IgnoreRevisions. It returns Unknown for
// leases, watches, serializable reads, reads at a revision, and comparisons with a
// revision or version other than zero. [Report.Result] combines the verdicts.
//
// # Recording a history
//
//   - Put unique values where possible, to tell ambiguous writes apart. Setting
//     prev_kv on deletes helps the per-key search.
//   - Record the call time before sending the request, and the return time after
//     receiving the response, as Recorder does.
//   - Record an operation as Ambiguous unless its error guarantees that it had no
//     effect. Timeouts, cancellation, lost connections and leader changes do not.
//   - Provide History.Log: the events of a watch on all keys for the whole run, or a
//     member's log. It resolves ambiguous writes. Without it, a revision that no
//     response or watcher observed makes the verdict Unknown.
//
// # Limitations
//
//   - Range sorting and revision filters are not modeled, and a history must not
//     contain them. The model-based tests of package mvcc cover them.
//   - The per-key check skips keys that were ever attached to a lease, because a
//     lease can expire without a client operation. The witness check covers them.
//   - For a range over more than 64 keys, the per-key check uses 64 of them. The
//     witness check uses all.
//   - There is no Elle-style inference of dependency cycles; revisions already give
//     the order of writes.
//
// # Sources
//
// Herlihy and Wing, "Linearizability" (1990). Lowe, "Testing for linearizability"
// (2017), and Athalye's Porcupine, which implements it. etcd's KV API guarantees, and
// its robustness tests for the list of watch properties.
package linearizability
