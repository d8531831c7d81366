package condition

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/internal/health/reason"
)

// etcd's names for the checks of the probes.
const (
	dataCorruption   = "data_corruption"
	serializableRead = "serializable_read"
	linearizableRead = "linearizable_read"
	nonLearner       = "non_learner"
)

// The checks of /livez and /readyz. A probe passes if all of its checks pass.
var (
	LivenessChecks  = []string{serializableRead}
	ReadinessChecks = []string{dataCorruption, serializableRead, linearizableRead, nonLearner}
)

// pollInterval is the interval at which a waiting probe looks at the member again.
const pollInterval = 50 * time.Millisecond

// Member is a probe's interface to a running member. No method waits for Raft or the disk.
type Member interface {
	// Condition returns the member's current conditions, other than NotServing.
	Condition() Set
	// Report returns the health report, which describes the member and explains its conditions.
	Report() reason.Report
	// ReplayProgress returns a counter that increases while the member replays its WAL at startup.
	ReplayProgress() uint64
}

// Prober decides the results of a member's probes. Package front serves those results over HTTP and gRPC.
type Prober struct {
	Member Member
	// Serving reports whether the client port accepts requests. Until then, the member is NotServing.
	Serving func() bool
	// Read acquires a view of the state, and returns the error that a client would receive.
	Read func(ctx context.Context, linearizable bool) error
	// WasLearner records that /health has passed while the member was a Learner.
	WasLearner *atomic.Bool

	Timeout  time.Duration // of a read
	Patience time.Duration // ElectionPatience election timeouts
}

// Check runs one check of /readyz or /livez.
func (p Prober) Check(ctx context.Context, check string) error {
	for i := range table {
		if r := &table[i]; r.readiness.check == check && p.failsBeforeRead(ctx, r) {
			return r.readiness.err
		}
	}
	switch check {
	case serializableRead:
		return p.readSerializable(ctx)
	case linearizableRead:
		return p.readLinearizable(ctx)
	}
	return nil
}

// failsBeforeRead reports whether the row's condition holds, and fails its check whatever a read would return.
func (p Prober) failsBeforeRead(ctx context.Context, r *row) bool {
	now := p.Member.Condition() | If(!p.Serving(), NotServing)
	if !now.Has(r.condition) {
		return false
	}
	switch r.readiness.when {
	case atOnce:
		return true
	case beforeServing:
		return now.Has(NotServing)
	case ifItLasts:
		return !now.Has(NotServing) && p.lasts(ctx, r.condition)
	}
	return false
}

// lasts waits for the end of a condition, and reports true if p.Patience or ctx ends first.
func (p Prober) lasts(ctx context.Context, c Set) bool {
	ctx, cancel := context.WithTimeout(ctx, p.Patience)
	defer cancel()
	for p.Member.Condition().Has(c) {
		if !ctxtime.Sleep(ctx, pollInterval) {
			return true
		}
	}
	return false
}

// NotServingReason explains NotServing if the health report has no other problem.
var NotServingReason = reason.Condition{Code: reason.CatchingUp, Text: "catching up before serving clients"}

// Explanation returns the problem that explains a failed check, as a suffix for the check's line. The line for
// data_corruption has no suffix, so that it matches etcd's.
func (p Prober) Explanation(check string) string {
	switch problem, found := reason.FirstProblem(p.Member.Report().Conditions); {
	case check == dataCorruption:
	case found:
		return ": " + problem.String()
	case !p.Serving():
		return ": " + NotServingReason.String()
	}
	return ""
}

// Health returns the reason why /health fails, or "". excluded has the names of the alarms to ignore.
func (p Prober) Health(ctx context.Context, excluded []string) string {
	now := p.Member.Condition()
	if failure := p.failureAt(reported, now); failure != "" {
		return failure
	}
	if failure := p.alarmFailure(excluded); failure != "" {
		return failure
	}
	if failure := p.failureAt(beforeRead, now); failure != "" {
		return failure
	}
	if err := p.readLinearizable(ctx); err != nil {
		return readFailure(err)
	}
	now = p.Member.Condition()
	if now.Has(Learner) {
		p.WasLearner.Store(true)
	}
	if p.WasLearner.Load() {
		now &^= Joining // a healthy learner stays healthy during its promotion
	}
	return p.failureAt(afterRead, now)
}

// SerializableHealth is Health for /health?serializable=true, which needs no quorum and no vote.
func (p Prober) SerializableHealth(ctx context.Context, excluded []string) string {
	if failure := p.alarmFailure(excluded); failure != "" {
		return failure
	}
	ctx, stop := p.ForLiveness(ctx)
	defer stop()
	if err := p.readSerializable(ctx); err != nil {
		return readFailure(err)
	}
	return ""
}

// failureAt returns the text of the first condition that fails /health at the given stage, or "".
func (p Prober) failureAt(stage healthStage, now Set) string {
	for r := range now.rows() {
		switch {
		case r.health.stage != stage:
		case stage == reported:
			return p.reportedProblem(r.health.code).String()
		default:
			return r.health.text
		}
	}
	return ""
}

func (p Prober) reportedProblem(code reason.Code) reason.Condition {
	for _, problem := range p.Member.Report().Conditions {
		if problem.Code == code {
			return problem
		}
	}
	return reason.Condition{Code: code}
}

// alarmFailure returns the text of the first alarm that fails /health, or "". The order is that of the list of alarms,
// not that of the table.
func (p Prober) alarmFailure(excluded []string) string {
	for _, raised := range p.Member.Report().Alarms {
		for i := range table {
			if h := table[i].health; h.stage == alarm && h.code == raised.Code && !slices.Contains(excluded, h.text) {
				return "ALARM " + h.text
			}
		}
	}
	return ""
}

func readFailure(err error) string { return "RANGE ERROR:" + status.Convert(err).Message() }
