package operator

import (
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/sim/internal/schedule"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/transport/peering"
)

// world is the state of one run.
type world struct {
	sequence Sequence
	rand     *rand.Rand
	trace    io.Writer
	benches  *snapshot.Benches

	now       time.Duration
	events    schedule.Queue[func()]
	scheduled uint64

	machines []*machine
	backup   *entry // the log that every restore goes back to
	blocked  dials
	keysOf   map[raft.NodeID]peering.StoredKeys // the last keys that each member has stored
	added    int                                // members added so far

	changed   time.Duration // the last start or log write
	disturbed time.Duration // the last end of a process, or change of a partition
	rewired   time.Duration // the last change of a partition
	settled   bool          // the cluster had settled before the current step

	oracle
}

func (w *world) after(d time.Duration, run func()) {
	w.scheduled++
	*w.events.Push(int64(w.now+d), w.scheduled) = run
}

// runUntil runs events until done holds or the limit has passed, and reports whether done holds.
func (w *world) runUntil(limit time.Duration, done func() bool) bool {
	end := w.now + limit
	for !done() {
		if w.events.Len() == 0 || w.events.Next() > int64(end) {
			w.now = end
			return false
		}
		w.now = time.Duration(w.events.Next())
		run := *w.events.Pop()
		run()
	}
	return true
}

func (w *world) runFor(d time.Duration) { w.runUntil(d, func() bool { return false }) }

// jitter returns a random duration below limit.
func (w *world) jitter(limit time.Duration) time.Duration {
	return time.Duration(w.rand.Int64N(int64(limit)))
}

// running lists the processes whose replica is open.
func (w *world) running() (list []*process) {
	for _, m := range w.machines {
		if m.process != nil && m.process.Started != nil {
			list = append(list, m.process)
		}
	}
	return list
}

// machineAt returns the machine with a peer URL. Configurations list no other URLs.
func (w *world) machineAt(url string) *machine {
	for _, m := range w.machines {
		if m.url == url {
			return m
		}
	}
	panic("no machine has the URL " + url)
}

func (w *world) logf(format string, args ...any) {
	if w.trace != nil {
		fmt.Fprintf(w.trace, "%8.3f %s\n", w.now.Seconds(), fmt.Sprintf(format, args...))
	}
}
