package operator

import (
	"container/heap"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/holdfast-db/holdfast/snapshot"
)

// world is the state of one run.
type world struct {
	sequence Sequence
	rand     *rand.Rand
	trace    io.Writer
	benches  *snapshot.Benches

	now       time.Duration
	events    eventHeap
	scheduled uint64

	machines []*machine
	backup   *entry // the log that every restore goes back to
	blocked  dials
	added    int // members added so far

	changed   time.Duration // the last start or log write
	disturbed time.Duration // the last end of a process, or change of a partition
	rewired   time.Duration // the last change of a partition
	settled   bool          // the cluster had settled before the current step

	oracle
}

type event struct {
	at    time.Duration
	order uint64
	run   func()
}

type eventHeap []*event

func (h eventHeap) Len() int      { return len(h) }
func (h eventHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *eventHeap) Push(e any)   { *h = append(*h, e.(*event)) }

func (h eventHeap) Less(i, j int) bool {
	return h[i].at < h[j].at || h[i].at == h[j].at && h[i].order < h[j].order
}

func (h *eventHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

func (w *world) after(d time.Duration, run func()) {
	w.scheduled++
	heap.Push(&w.events, &event{w.now + d, w.scheduled, run})
}

// runUntil runs events until done holds or the limit has passed, and reports whether done holds.
func (w *world) runUntil(limit time.Duration, done func() bool) bool {
	end := w.now + limit
	for !done() {
		if len(w.events) == 0 || w.events[0].at > end {
			w.now = end
			return false
		}
		e := heap.Pop(&w.events).(*event)
		w.now = e.at
		e.run()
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
