// Package batch defines batching policies, which decide how much a member batches and how long it
// waits for more. The server, the simulator and the benchmarks all run the same [Policy].
//
// A write passes two queues:
//
//	commands ──Propose──▶ entries ──Sync──▶ WAL write and sync ──▶ acknowledgement
//	on the leader         on every member
//
// A policy sees counts and times, and returns a [Decision]. It has no access to the WAL or to
// responses, so it can delay a sync, but cannot skip the sync or acknowledge a write before it.
//
// [Register] gives a policy a name for --batch-policy. docs/lab/batching.md shows a complete program.
package batch

import "time"

// Policy decides when a member proposes commands and when it syncs entries.
//
// Each member has its own Policy, and never calls it concurrently. A policy must be deterministic
// and must not block: no clock, global random source, goroutine or I/O.
type Policy interface {
	// Propose is called on the leader after every group of events, even if no command is waiting.
	Propose(Commands) Decision
	// Sync is called after every group of events while entries are waiting and the WAL is idle.
	Sync(Entries) Decision
}

// Decision is a policy's response. The zero value processes everything at once, in one batch.
//
// A decision with a field out of range is replaced by the zero value. The server then logs an
// error, and the simulator fails the run.
type Decision struct {
	// Wait, from 0 to [WaitMax], holds the queue so that more can join it. The first Wait above 0
	// sets the deadline. Later decisions can shorten the wait, or end it with 0, but cannot extend it.
	Wait time.Duration
	// Max is the most commands in one entry, or entries in one sync; 0 means no limit. The rest
	// of the queue follows immediately, in further entries or syncs.
	Max int
}

// WaitMax is the longest Decision.Wait.
const WaitMax = time.Second

// Commands describes the commands that a leader has not proposed yet.
type Commands struct {
	// Now is the member's monotonic time, which is virtual in the simulator.
	Now time.Duration
	// Count and Bytes are the number and the size of the waiting commands.
	Count, Bytes int
	// InFlight is the number of commands that are proposed but not committed.
	InFlight int
	// Term is the leader's term. Committed and Ticks start at 0 in each term.
	Term uint64
	// Committed is the number of commands that were proposed and committed in this term.
	Committed int64
	// Ticks counts the member's timer events, which in a server are 10 ms apart.
	Ticks int64
}

// Entries describes the entries that a member has not written to its WAL yet. A new term or vote
// ends any wait for them, so a policy does not delay elections.
type Entries struct {
	// Now is the member's monotonic time, which is virtual in the simulator.
	Now time.Duration
	// Count and Bytes are the number and the size of the waiting entries. An entry can hold many commands.
	Count, Bytes int
	// LastBegan and LastEnded are the times at which the previous write of entries began and
	// became durable. Both are 0 before the first write.
	LastBegan, LastEnded time.Duration
}
