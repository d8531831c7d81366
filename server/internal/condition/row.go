package condition

import "github.com/holdfast-db/holdfast/internal/health/reason"

// row gives the effects of one condition. A field that is zero means no effect.
type row struct {
	condition     Set
	name, meaning string

	err       error    // what the client of a refused request receives
	refuses   string   // for the manual: the requests that receive err
	permanent bool     // a waiting Lock or Campaign call doesn't retry after err
	diverts   Requests // the requests that leave the fast path

	readiness readiness
	health    health
	liveness  liveness
	streams   streams
}

// Requests is a kind of request on the fast path. Each kind includes the kinds that follow it.
type Requests int

const (
	// AllRequests are lease renewals and KVRequests.
	AllRequests Requests = iota + 1
	// KVRequests are reads and Writes.
	KVRequests
	// Writes are deletions and GrowingWrites.
	Writes
	// GrowingWrites may add data.
	GrowingWrites
)

// readiness says which check of /readyz a condition fails, when, and with which error.
type readiness struct {
	check string
	when  timing
	err   error
}

// timing says when a condition fails its check.
type timing int

const (
	atOnce        timing = iota + 1
	beforeServing        // at once, but only together with NotServing
	ifItLasts            // after Prober.Patience, and not together with NotServing
	refusedRead          // the member refuses the check's read with the row's error
	cancelsRead          // the check's read is canceled, before or while it waits
	slowRead             // the check's read is canceled once it has waited for ReadPatience
)

// health says at which stage a condition fails /health, and with which text. /health also fails if its read fails.
type health struct {
	stage healthStage
	text  string      // for an alarm, its name in etcd
	code  reason.Code // for the stages reported and alarm: the condition's code in the health report
}

// healthStage is a stage of /health. /health?serializable=true only has the stage alarm and the read, because it serves
// as a liveness probe.
type healthStage int

const (
	reported   healthStage = iota + 1 // the text comes from the health report
	alarm                             // the first alarm of the health report that the request doesn't exclude
	beforeRead                        // saves the wait for a read that is likely to fail
	afterRead                         // only a member that has caught up knows its role
)

// liveness says how a condition affects a probe's serializable read, which is the only check of /livez.
type liveness int

const (
	alwaysLive liveness = iota + 1 // the check passes without a successful read
	notLive                        // the member refuses the read
)

// streams says how a condition affects established streams.
type streams struct {
	watchErr error  // ends watches, and calls that wait for a lock or an election
	note     string // for the manual: further effects
}
