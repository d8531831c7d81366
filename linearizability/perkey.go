package linearizability

import (
	"cmp"
	"fmt"
)

const perKeyCheck = "per-key"

// keysPerRangeMax bounds the keys that one range or ranged delete is checked
// on, so that reading everything all the time stays affordable. Which keys
// differs from operation to operation.
const keysPerRangeMax = 64

// checkPerKey splits the history by key and lets Porcupine search for an order
// of each, knowing values only: it does not look at a single revision, so it
// shares no assumption with the witness. A store that is linearizable is so on
// each key (the property is local; Herlihy and Wing, 1990), hence a failure
// here is always one. The reverse does not hold for operations on several
// keys: those are left to the witness, the windows and the values check.
//
// Operations without an answer may be left out: perhaps they never happened. So
// each key is first searched without those whose effect was not seen for certain
// (bound.go), which is quick, and only a key that needs them is searched with all.
func checkPerKey(h *History, options *Options) (*keyedHistory, Verdict) {
	k := projectKeys(h)
	verdict := k.checkAllWritten(h)
	if verdict.Failed() {
		return k, verdict
	}
	for _, key := range k.keys {
		s := k.search(key)
		switch s.decide(options.Context, k.lean[key], options.PerKeyTimeout) {
		case Violated:
			v := violated(perKeyCheck, s.members(), "no order of the %d operations on %q explains their responses", len(s.moves), key)
			v.Key = key
			return k, v
		case Unknown:
			if verdict.Result == Holds || options.Context.Err() == nil {
				verdict = unknown(perKeyCheck, nil, "%s for the %d operations on %q", stopped(options.Context, options.PerKeyTimeout), len(s.moves), key)
			}
		}
	}
	return k, verdict
}

// cell is the value of one key.
type cell struct {
	present bool
	value   string
}

func (c cell) String() string {
	if !c.present {
		return "absent"
	}
	return fmt.Sprintf("%q", c.value)
}

// step is an operation as one key sees it.
type step struct {
	key       string
	operation int    // index into History.Operations
	guards    []test // comparisons that must have this outcome for the step to happen
	before    *cell  // what it read; nil: nothing
	presence  *bool  // whether it found the key, if its answer shows no more
	write     bool
	after     cell
	optional  bool // a write that may not have happened
}

// test is a comparison that held, or did not.
type test struct {
	compare Compare
	want    bool
}

func (s *step) apply(c cell) (bool, cell) {
	for i := range s.guards {
		if s.guards[i].holds(c) != s.guards[i].want {
			return false, c
		}
	}
	if s.before != nil && *s.before != c || s.presence != nil && *s.presence != c.present {
		return false, c
	}
	if s.write {
		return true, s.after
	}
	return true, c
}

// holds knows a version only as zero or not: see guardOf.
func (t *test) holds(c cell) bool {
	if !c.present {
		return t.compare.Target != TargetValue && relate(cmp.Compare(0, t.compare.Number), t.compare.Relation)
	}
	return compareKV(&t.compare, &KeyValue{Value: c.value, Version: 1})
}

// keyedHistory is a history by key.
type keyedHistory struct {
	base  map[string]cell
	keys  []string // sorted
	steps map[string][]*step
	byKey map[string][]move[cell]
	// lean is byKey without the optional moves that no observation requires.
	lean map[string][]move[cell]
}

func (k *keyedHistory) search(key string) *search[cell] {
	return &search[cell]{initial: k.base[key], equal: func(a, b cell) bool { return a == b }, oneKey: true, moves: k.byKey[key]}
}

// needed is the set of operations that are in the lean history of any key.
func (k *keyedHistory) needed() map[int]bool {
	set := map[int]bool{}
	for _, moves := range k.lean {
		for i := range moves {
			set[moves[i].operation] = true
		}
	}
	return set
}

// describeShort leaves out client and times, which the picture shows.
func (op *Operation) describeShort() string {
	return op.Request.String() + " → " + op.Response.Describe(&op.Request)
}
