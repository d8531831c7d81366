package admission

import "time"

// Request is the client's request behind a [Write].
type Request interface {
	// Command returns the encoded command. [Estimates.Compute] calls it on the apply actor's goroutine.
	Command() []byte
	// Canceled returns an error once the client has canceled the request.
	Canceled() error
}

// Write is a request's way through admission. The caller keeps the Write inside its request, which saves an allocation,
// and sets the first three fields before [Controller.Submit].
type Write struct {
	Request  Request
	Bytes    int    // in a log entry
	Deadline uint64 // tick
	// Cost is the actual cost, which the apply actor sets. It is 0 if the write wasn't applied.
	Cost time.Duration

	flow      *Flow
	estimate  time.Duration
	fixed     bool   // the cost doesn't depend on the stored data
	estimated bool   // the cost is fixed, or the apply actor has estimated the cost
	reused    bool   // the estimate is that of an earlier write
	shape     uint64 // see state.Estimator.Shape
	// lane is nil until the write is admitted. The marks are the results of outstanding.add.
	lane               *lane
	laneMark, flowMark time.Duration
	byteMark           int64
	admittedAt         uint64 // tick
}
