package sim

import "github.com/holdfast-db/holdfast/sim/internal/syntax"

// The setting "jitter" replaces the simulator's timing, which is made to find bugs, with that of a
// real machine. The difference matters for measurements, because a member has two feedback loops:
//
//   - A pause between two writes that includes a tick can start an idle mark. The mark delays that
//     member's next write, so the others pause and write marks too. Exact syncs keep one phase to
//     the ticks, and can avoid or enter this cycle for a whole run.
//   - Closed-loop clients that get their responses together send their next commands together.
//     Randomly split batches and widely spread travel times separate them within a few rounds.

const (
	jitterMax = 10 * millisecond
	// wakeDivisor relates a thread's wake-up to a timer's, which also waits for the kernel's timer and
	// for Go's poller, whose timeouts are whole milliseconds.
	wakeDivisor = 16
)

// readJitter parses the argument of "jitter".
func (s *stated) readJitter(t *tokens) (err error) {
	at := t.Place()
	if s.jitter, err = t.Duration(); err == nil && s.jitter > jitterMax {
		return at.Fail("the jitter exceeds %s; use a shorter time, or a pause", syntax.FormatDuration(jitterMax))
	}
	s.ordered = s.ordered || s.jitter > 0
	return err
}

// NeedsJitter reports whether the scenario measures a load on slow syncs without a "jitter" line. Its
// figures can then depend on the phase between the syncs and the ticks.
func (s *Scenario) NeedsJitter() bool {
	e := &s.experiment
	_, chosen := e.given["jitter"]
	sync := e.stated.sync.Least
	if p := e.disk.profile; p != nil {
		sync = p.Sustained().Microseconds()
	}
	return len(s.loads()) > 0 && !chosen && sync >= 5*millisecond
}

func (w *World) jitters() bool { return w.plan.stated != nil && w.plan.stated.jitter > 0 }

// lateness returns how late one timed wait ends, µs. Without jitter it uses no random number.
func (w *World) lateness() int64 {
	if !w.jitters() {
		return 0
	}
	return w.nodeDraw.Around(w.plan.stated.jitter)
}

// syncLateness returns how late a sync ends. A stated duration stands for a timer, as in "holdfast bench replication
// --sync-delay". A disk profile has its own distribution, so only the thread's wake-up is added.
func (w *World) syncLateness() int64 {
	if w.plan.diskProfile != nil {
		return w.lateness() / wakeDivisor
	}
	return w.lateness()
}

// wakeMicros returns the time that an actor takes to begin its step.
func (w *World) wakeMicros() int64 { return w.nodeDraw.Between(1, 30) + w.lateness()/wakeDivisor }
