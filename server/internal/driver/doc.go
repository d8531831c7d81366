// Package driver runs one replica.Replica, the deterministic logic of a cluster member. A Replica consists of
// three actors, which are state machines that take events and produce output: the core runs Raft, the log actor
// writes the write-ahead log (WAL), and the apply actor applies committed entries. This package provides a
// goroutine for each actor, the disk, the clock and the peer connections, and implements api.Backend for the
// client services.
//
//	client's handler ─▶ Member.Propose ────▶ ┌──────────────────────┐
//	                                         │ mailbox → core       │
//	other members ──▶ peerHandler.OnFrame ─▶ │ mailbox → log ─▶ disk│
//	                                         │ mailbox → apply      │
//	timers ────────────────────────────────▶ └──────────┬───────────┘
//	client's handler ◀── call.finish ◀──────────────────┘
//
// Start reading at driver.go, whose loop handles every event. Each actor has one goroutine and one event queue,
// its mailbox. The goroutine drains the mailbox, passes each event to the actor's Step method and then calls
// Flush; the driver then executes the actor's output. This is how batches form: while the WAL syncs, requests
// accumulate in the core's mailbox, and the next Flush proposes all of them as one entry.
//
// Under low load, a goroutine that has an event for the core, or a cheap event for the apply actor, steps that
// actor inline. Waking another goroutine costs more than the step, and with a single client these wake-ups would
// be a large part of the write latency. Running them inline is safe because neither actor accesses the disk or
// blocks on a socket. One pass over an actor's mailbox is called a step, and a lock ensures that an actor runs one
// step at a time (runner.go).
//
// A client request needs no additional goroutine, timer or queue (requests.go). The handler's
// goroutine encodes the request, puts it into the core's mailbox and waits on a pooled channel for
// the actor's response. Most KV requests have no handler goroutine either (submit.go): the
// connection's reader submits all requests that arrived together, and the connection's writer
// builds each response once the actor has marked it ready. The actors count timeouts in ticks.
// Reads run on an immutable view, on the handler's goroutine.
//
// The mailboxes apply backpressure in two places: a peer connection blocks while the core's mailbox is full,
// and a watch stream blocks while the apply actor's mailbox is full. Ticks are not queued: each step begins
// with the ticks since the previous step, and an idle actor sleeps until the next tick that has work (clock.go).
//
// After each step, the driver copies the actor's state for other goroutines (status.go). That state includes the member's
// conditions, such as a full disk. Package condition defines their effects, and conditions.go words the health report.
//
// Background jobs (jobs.go) write snapshots, and yield CPU and disk to other work.
//
// Decisions about consensus, storage and recovery are made by deterministic code in member/replica,
// member/recovery and the packages below them, which the simulator tests. The exception is the detection of a
// removed data directory (data_dir_removed.go, file_guard.go): it affects correctness, but only the tests of
// this package and of package server cover it.
package driver
