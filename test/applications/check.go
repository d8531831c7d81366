package applications

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// change is a put or a deletion.
type change struct {
	revision   int64
	key, value string
	lease      int64
	version    int64 // 0 for a deletion, 1 for a new key
}

// history is every change of a cluster, in order.
type history []change

func (h history) revision() int64 {
	if len(h) == 0 {
		return 1
	}
	return h[len(h)-1].revision
}

func (h history) filter(match func(change) bool) (found history) {
	for _, c := range h {
		if match(c) {
			found = append(found, c)
		}
	}
	return found
}

func (h history) puts(key string) int {
	return len(h.filter(func(c change) bool { return c.key == key && c.version > 0 }))
}

// keysOf returns how often a key was created with a lease.
func (h history) keysOf(lease int64) int {
	return len(h.filter(func(c change) bool { return lease != 0 && c.lease == lease && c.version == 1 }))
}

// queue has the creations of the existing keys of a lock or election, oldest first.
type queue []change

func (q queue) apply(c change) queue {
	switch c.version {
	case 0:
		return slices.DeleteFunc(q, func(old change) bool { return old.key == c.key })
	case 1:
		return append(q, c)
	}
	return q
}

// check verifies that the history has no gap, and the invariants that concern several applications: a fenced write
// carries the token of the current holder, and a task has one claim at a time and one result, from the claimant.
func (h history) check() error {
	queues, claims, previous := map[string]queue{}, map[string]string{}, int64(1)
	for _, c := range h {
		if c.revision != previous && c.revision != previous+1 {
			return fmt.Errorf("revision %d follows revision %d", c.revision, previous)
		}
		previous = c.revision
		switch kind, rest, _ := strings.Cut(c.key, "/"); kind {
		case "locks", "elections":
			name := c.key[:strings.LastIndex(c.key, "/")]
			queues[name] = queues[name].apply(c)
		case "fenced":
			if q := queues[rest]; len(q) == 0 || fmt.Sprint(q[0].revision) != c.value {
				return fmt.Errorf("the fenced write at revision %d has token %s, which doesn't hold %s", c.revision, c.value, rest)
			}
		case "claims":
			claims[rest] = c.value
			if c.version > 1 {
				return fmt.Errorf("task %s has two claims at revision %d", rest, c.revision)
			}
		case "results":
			if c.version != 1 || claims[rest] != c.value {
				return fmt.Errorf("task %s gets a second or unclaimed result at revision %d", rest, c.revision)
			}
		}
	}
	return nil
}

// judge returns the verdict on one application.
func (h history) judge(a *application) verdict {
	v := verdict{identity: a.identity, State: runs}
	switch {
	case a.ended != "" && a.revoked: // the correct reaction
	case a.ended != "":
		v.State, v.Reason = stops, a.reason
	case !a.sawLast():
		v.State, v.Reason = hangs, "the watch is silent"
	case !a.done:
		v.State, v.Reason = hangs, "the work doesn't finish"
	}
	v.Running = v.State == runs
	if err := cmp.Or(h.checkWatch(a), h.checkWrites(a), h.checkTurns(a), h.checkLease(a)); err != nil {
		v.State, v.Reason = wrong, err.Error()
	}
	return v
}

// checkWatch verifies that the application saw each change once and in order, and that no header covered a change that
// was still to come.
func (h history) checkWatch(a *application) error {
	want := h.filter(func(c change) bool { return c.revision >= a.from && strings.HasPrefix(c.key, a.key) })
	for _, r := range a.responses {
		for _, got := range r.changes {
			if len(want) == 0 {
				return fmt.Errorf("saw %s after the last change", got)
			}
			if next := fmt.Sprint(want[0].revision, "=", want[0].value); got != next {
				return fmt.Errorf("saw %s instead of %s", got, next)
			}
			want = want[1:]
		}
		if len(want) > 0 && want[0].revision <= r.header {
			return fmt.Errorf("a header with revision %d came before the change at revision %d", r.header, want[0].revision)
		}
	}
	return nil
}

// checkWrites verifies that each acknowledged write was applied once, and that a finished worker's tasks have results.
func (h history) checkWrites(a *application) error {
	for _, key := range a.wrote {
		if n := h.puts(key); n != 1 {
			return fmt.Errorf("the acknowledged write of %s was applied %d times", key, n)
		}
		if task, ok := strings.CutPrefix(key, "tasks/"); ok && a.done && h.puts("results/"+task) == 0 {
			return fmt.Errorf("task %s has no result", task)
		}
	}
	return nil
}

// checkTurns verifies that the application was told to go ahead only after its key had become the oldest, and that a
// waiter kept its place through the event. Each turn has its own lease.
func (h history) checkTurns(a *application) error {
	for _, t := range a.turns {
		q, held := queue{}, false
		for _, c := range h {
			if c.revision <= t.revision && strings.HasPrefix(c.key, a.key+"/") {
				q = q.apply(c)
				held = held || len(q) > 0 && q[0].lease == t.lease
			}
		}
		if !held {
			return fmt.Errorf("acquired %s without the oldest key, by revision %d", a.key, t.revision)
		}
		if a.Role != busy && !a.mayRequeue && h.keysOf(t.lease) > 1 {
			return fmt.Errorf("lost its place in the queue of %s", a.key)
		}
	}
	return nil
}

// checkLease verifies that a live application kept its lease, lock and registration.
func (h history) checkLease(a *application) error {
	if a.ended == "lost" && !a.revoked {
		return fmt.Errorf("lost %s", a.reason)
	}
	for _, c := range h {
		if a.Use == discovery && a.ended == "" && c.version == 0 && slices.Contains(a.wrote, c.key) {
			return fmt.Errorf("lost the registration at revision %d", c.revision)
		}
	}
	return nil
}
