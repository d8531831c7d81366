package linearizability

import (
	"fmt"
	"math"
)

// bound turns the steps of a key into the moves of a search. An operation
// without an answer stays open to the end of time, and the search has to
// consider it everywhere, so the values are used first to limit it:
//
//   - a write whose value no other operation writes, and some read returned, was
//     made before that read returned;
//   - a write whose value no read returned explains nothing, and is left out;
//   - likewise a deletion, if no operation found the key missing after its call.
//
// The last two hold for certain only if all observations of the key are values:
// an answer that a key merely exists might be due to a write that was never read,
// and so might the outcome of a comparison, even in an ambiguous transaction.
// Where more is known, such writes are among all and not in lean.
func bound(h *History, initial cell, steps []*step) (all, lean []move[cell]) {
	seen := observe(h, initial, steps)
	all = make([]move[cell], 0, len(steps))
	lean = make([]move[cell], 0, len(steps))
	for _, s := range steps {
		op := &h.Operations[s.operation]
		m := move[cell]{operation: s.operation, call: op.Call, returned: op.Return, apply: s.apply}
		needed := true
		if s.optional {
			if m.returned, needed = seen.deadline(s, op.Call); !needed && seen.valuesOnly {
				continue
			}
			if m.returned == Never {
				m.optional, m.effect = true, s.effect()
			}
		}
		all = append(all, m)
		if needed {
			lean = append(lean, m)
		}
	}
	return all, lean
}

// effect is equal for optional steps that are interchangeable.
func (s *step) effect() string { return fmt.Sprintf("%#v %v", s.guards, s.after) }

// observations of one key.
type observations struct {
	first      map[cell]int64 // when a value was first known to have been there
	writers    map[cell]int
	absent     int64 // the last return of an observation that the key is missing
	valuesOnly bool
}

func observe(h *History, initial cell, steps []*step) observations {
	seen := observations{first: map[cell]int64{}, writers: map[cell]int{}, absent: math.MinInt64, valuesOnly: true}
	seen.writers[initial]++
	for _, s := range steps {
		if s.write {
			seen.writers[s.after]++
		}
		seen.note(s, h.Operations[s.operation].Return)
	}
	return seen
}

func (o *observations) note(s *step, returned int64) {
	o.valuesOnly = o.valuesOnly && s.presence == nil && len(s.guards) == 0
	if s.before == nil {
		return
	}
	if at, ok := o.first[*s.before]; !ok || returned < at {
		o.first[*s.before] = returned
	}
	if !s.before.present {
		o.absent = max(o.absent, returned)
	}
}

// deadline returns the latest time at which an ambiguous write can have taken effect, and whether any observation may
// be due to that write.
func (o *observations) deadline(s *step, call int64) (returned int64, needed bool) {
	if !s.after.present {
		return math.MaxInt64, o.absent >= call
	}
	if o.writers[s.after] > 1 {
		return math.MaxInt64, true
	}
	if at, read := o.first[s.after]; read {
		return max(at, call), true
	}
	return math.MaxInt64, false
}
