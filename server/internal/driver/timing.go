package driver

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/server/internal/activity"
	"github.com/holdfast-db/holdfast/server/internal/stopwatch"
)

// Activity returns the record of this member's clients.
func (m *Member) Activity() *activity.Registry { return m.activity }

// KnownMembers is Members in the form of package diagnosis.
func (m *Member) KnownMembers() (members []diagnosis.Member) {
	for _, row := range m.Members() {
		members = append(members, diagnosis.Member{ID: row.ID, Name: row.Name, ClientURLs: row.ClientURLs, PeerURLs: row.PeerURLs, Self: row.ID == m.set.Member})
	}
	return members
}

// traceRequest divides the time of a request to the core among the parts of a trace. The request may still be pending.
func (m *Member) traceRequest(trace *activity.Trace, kind replica.RequestKind, timing *replica.Timing, began stopwatch.Watch, took time.Duration) {
	if trace == nil {
		return
	}
	start := began.Micros()
	end, admitted := start+took.Microseconds(), start
	if kind == replica.Write {
		admitted = min(max(cmp.Or(timing.Admitted.Load(), end), start), end)
	}
	agreed := min(max(cmp.Or(timing.Agreed.Load(), end), admitted), end)
	var disk, behindApply int64
	if kind == replica.Write {
		disk = m.driver.walWrites.overlap(admitted, agreed)
		if timing.Agreed.Load() == 0 { // the write may be committed, and wait behind long commands
			behindApply = min(m.driver.applySteps.overlap(admitted, end), end-admitted-disk)
		}
	}
	trace.Add(activity.Queue, time.Duration(admitted-start)*time.Microsecond)
	trace.Add(activity.Quorum, time.Duration(agreed-admitted-disk-behindApply)*time.Microsecond)
	trace.Add(activity.Disk, time.Duration(disk)*time.Microsecond)
	trace.Add(activity.Apply, time.Duration(end-agreed+behindApply)*time.Microsecond)
	trace.Add(activity.Work, time.Duration(timing.Cost.Load()))
}

// longMicros is the least duration of a step that longSteps remembers.
const longMicros = 10_000

const longStepsKept = 512

// longSteps remembers when an actor's latest long steps ran. Times are those of stopwatch.Watch.Micros.
type longSteps struct {
	since atomic.Int64 // the start of the step in progress, or 0

	mu    sync.Mutex
	steps [longStepsKept]struct{ from, to int64 } // a ring
	count int64
}

func (l *longSteps) begin() { l.since.Store(stopwatch.Start().Micros()) }

func (l *longSteps) end() time.Duration {
	from, to := l.since.Swap(0), stopwatch.Start().Micros()
	if to-from >= longMicros {
		l.mu.Lock()
		step := &l.steps[l.count%longStepsKept]
		step.from, step.to = from, to
		l.count++
		l.mu.Unlock()
	}
	return time.Duration(to-from) * time.Microsecond
}

// overlap returns the part of a period in which a long step ran. It ignores a period that is shorter than a long step.
func (l *longSteps) overlap(from, to int64) (sum int64) {
	if to-from < longMicros {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if since := l.since.Load(); since != 0 && to-since >= longMicros {
		sum = to - max(since, from)
	}
	for i := l.count - 1; i >= max(l.count-longStepsKept, 0) && l.steps[i%longStepsKept].to > from; i-- {
		step := l.steps[i%longStepsKept]
		sum += max(min(step.to, to)-max(step.from, from), 0)
	}
	return sum
}
