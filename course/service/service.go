// Package service is the interface of the client and the state machine that a student writes in the lab "service" of
// `holdfast lab`. The lab's handout has the requirements.
//
// The grader calls one method at a time, and no simulated time passes during a call. Requests and responses are strings
// in a format of the student's choice. All times are in milliseconds.
package service

// Kind is the kind of an Operation.
type Kind string

// The kinds of operations. Put and Append are the writes.
const (
	Get    Kind = "get"    // changes nothing
	Put    Kind = "put"    // replaces the key's value
	Append Kind = "append" // adds text to the end of the key's value
)

// Operation is one call of the application. The result of every operation is the value that the key had before the
// operation. A key that was never written has the value "".
type Operation struct {
	Kind  Kind
	Key   string
	Value string // "" in a Get
}

// Config describes a new client.
type Config struct {
	// ID is a number from 1 to 2⁵³ that no other client has, or ever had.
	ID uint64
	// Members is the size of the cluster. The members are numbered from 1.
	Members int
}

// Client performs the operations of one application, one at a time.
type Client interface {
	// Begin starts an operation. The next Begin follows only after [Host.Finish] or [Host.FinishUnknown].
	Begin(op Operation)
	// Receive delivers a result of [Machine.Apply] or [Machine.Query] for any request that this client has ever sent.
	Receive(from int, response string)
	// Refused reports that a member was not the leader when one copy of a request arrived. The request is any request
	// that this client has ever sent, and another copy of that request may be in the log.
	Refused(from int, request string)
	// Timeout reports that the timer has expired.
	Timeout()
}

// Host is a client's network, timer and application. No method blocks or calls the Client.
type Host interface {
	// Send asks a member to add a request to the log. If the entry is committed, every member passes the entry to
	// [Machine.Apply], and this member responds.
	Send(to int, request string)
	// Query asks a member to pass a request to its own [Machine.Query], without the log. The member first confirms that
	// it is the leader, and applies every entry that was committed when the request arrived.
	Query(to int, request string)
	// SetTimer replaces the client's only timer. The timer expires once, after ms milliseconds; 0 stops the timer.
	SetTimer(ms int64)
	// Now returns the time since the client's creation.
	Now() int64
	// Finish ends the current operation with its result.
	Finish(result string)
	// FinishUnknown ends the current write without a result. The write may take effect once, or never.
	FinishUnknown()
}

// Entry is a committed request. Every member gets the same entries in the same order.
type Entry struct {
	// Index is the position in the log. Raft's own entries leave gaps.
	Index uint64
	// Time is the clock of the member that accepted the request. The members' clocks differ by up to 1,000 ms, so Time
	// can go back after a change of the leader.
	Time    int64
	Request string
}

// Machine is one member's state machine, from the member's start until its next crash.
type Machine interface {
	// Apply performs a committed request, and returns the response for the client.
	Apply(entry Entry) string
	// Query returns the response to a request of [Host.Query]. Query must not change the state.
	Query(request string) string
	// Snapshot returns the whole state. Machines that have applied the same entries must return the same bytes.
	Snapshot() []byte
	// Restore replaces the whole state with a snapshot of any member. The machine may be new or used.
	Restore(snapshot []byte)
}
