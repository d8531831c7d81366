package operator

import (
	"iter"
	"slices"
)

// enumerated are the verbs of Enumerate.
var enumerated = []string{"stop", "start", "write", "wipe", "copy", "revert", "unmount", "remount", "swap", "force", "restore", "add", "remove"}

// Enumerate yields the sequences of up to depth actions from each start state, shortest first. An
// action takes one machine or all of them. Sequences that are equivalent to another one are left
// out: see outline.redundant. members is 3 or 5.
func Enumerate(members, depth int) iter.Seq[Sequence] {
	return func(yield func(Sequence) bool) {
		steps := alphabet(members)
		for length := 0; length <= depth; length++ {
			for _, start := range starts {
				if !newOutline(start, members).walk(steps, length, yield) {
					return
				}
			}
		}
	}
}

func alphabet(members int) (steps []step) {
	for _, verb := range enumerated {
		arity := actionNamed(verb).arity
		for t := range firstN(members+1) + 1 {
			if arity.accepts(t) && (arity != anyMachines || t.count() == 1) {
				steps = append(steps, step{verb: verb, targets: t, pause: settle})
			}
		}
		if arity == anyMachines {
			steps = append(steps, step{verb: verb, targets: all, pause: settle})
		}
	}
	return steps
}

// outline is a sequence with the facts that follow from its text alone.
type outline struct {
	Sequence
	used      targets // have flags
	stopped   targets
	unmounted targets
	alike     targets // interchangeable: same flags and role, and no step has singled one out
	unlisted  targets // some cluster may lack them
}

func newOutline(start string, members int) outline {
	o := outline{Sequence: Sequence{start: start, members: members}, used: firstN(members), unlisted: only(members + 1)}
	switch start {
	case fresh:
		o.alike = o.used &^ only(1)
	case late:
		o.stopped, o.alike = only(members), firstN(members-1)&^only(1)
	}
	return o
}

func (o outline) walk(alphabet []step, left int, yield func(Sequence) bool) bool {
	if left == 0 {
		return !copiesUsed(o.steps) || yield(o.Sequence)
	}
	for _, st := range alphabet {
		if !o.redundant(st, left == 1) && !o.then(st).walk(alphabet, left-1, yield) {
			return false
		}
	}
	return true
}

// copiesUsed reports whether a revert follows each copy. An unused copy has no effect.
func copiesUsed(steps []step) bool {
	var reverted targets
	for _, st := range slices.Backward(steps) {
		switch {
		case st.verb == "revert":
			reverted |= st.targets
		case st.verb == "copy" && reverted&st.targets == 0:
			return false
		case st.verb == "copy":
			reverted &^= st.targets
		}
	}
	return true
}

// affected returns the machines on which a step can have an effect.
func (o outline) affected(st step) targets {
	t := st.targets & o.used
	switch st.verb {
	case "stop", "kill", "unplug":
		return t &^ o.stopped
	case "start":
		return t & o.stopped
	case "unmount":
		return t &^ o.unmounted
	case "remount":
		return t & o.unmounted
	case "restore":
		return t & firstN(o.members)
	case "add":
		return st.targets & o.unlisted
	}
	return t
}

// redundant reports whether another sequence of the enumeration covers this continuation.
func (o outline) redundant(st step, last bool) bool {
	t := o.affected(st)
	chosen, passedOver := t&o.alike, o.alike&^t
	switch {
	case st.targets != all && t != st.targets, st.targets == all && t.count() < 2:
		return true // no effect, or that of a single target
	case passedOver != 0 && chosen > passedOver&-passedOver:
		return true // symmetric to a step on a lower-numbered machine
	case o.stopped == o.used && slices.Contains([]string{"write", "add", "remove"}, st.verb):
		return true // no member could respond
	case last && st.verb == "start" && t == o.stopped, last && st.verb == "remount" && o.stopped == 0 && t == o.unmounted&-o.unmounted:
		return true // every run ends with this step
	case len(o.steps) == 0:
		return false
	}
	before := o.steps[len(o.steps)-1]
	if !o.unobserved(before) || !o.unobserved(st) {
		return false
	}
	replaces := func(st step) bool { return st.verb == "wipe" || st.verb == "revert" }
	commutes := before.targets&st.targets == 0 && before.targets > st.targets
	return commutes || replaces(before) && replaces(st) && before.targets&^st.targets == 0
}

// unobserved reports whether a step only touches the disks of stopped machines.
func (o outline) unobserved(st step) bool {
	return st.targets&o.used&^o.stopped == 0 && slices.Contains([]string{"wipe", "copy", "revert", "unmount", "remount", "restore"}, st.verb)
}

func (o outline) then(st step) outline {
	t := o.affected(st)
	o.steps = append(slices.Clip(o.steps), st)
	if st.targets != all {
		o.alike &^= t
	}
	switch st.verb {
	case "stop", "kill", "unplug":
		o.stopped |= t
	case "start":
		o.stopped &^= t
	case "unmount":
		o.unmounted |= t
	case "remount":
		o.unmounted &^= t
	case "force":
		o.stopped, o.unlisted = o.stopped&^t, all
	case "remove":
		o.unlisted |= t
	case "add":
		o.used, o.stopped = o.used|t, o.stopped&^t
	}
	if o.start == grown && t.has(1) && (st.verb == "wipe" || st.verb == "unmount" || st.verb == "swap") {
		o.unlisted = all // the founder may begin a cluster of one
	}
	return o
}
