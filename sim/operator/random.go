package operator

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Random returns a sequence of 5 to 20 steps. Unlike Enumerate, it also cuts power, partitions the
// network and acts before the cluster has settled. members is 3 or 5; with 0 the seed decides.
func Random(members int, seed uint64) Sequence {
	r := rand.New(rand.NewPCG(seed, 1))
	if members == 0 {
		members = []int{3, 3, 5}[r.IntN(3)]
	}
	o := newOutline(starts[r.IntN(len(starts))], members)
	o.seed, o.tiny = seed, r.IntN(3) == 0
	return o.randomSteps(r, randomDeck(r))
}

// revertVerbs are the actions of RandomReverts. A verb's repetitions are its weight.
const revertVerbs = `start start start stop stop restart restart unplug put write lead wipe
	copy copy revert revert revert-wal revert-wal revert-superblock revert-snapshots overwrite`

// RandomReverts is like [Random], but concentrates on copies of disks, and also puts back parts of them: the WAL, the
// superblock or the snapshots, or a copy written over the directory. If members is 0, the cluster has three members.
func RandomReverts(members int, seed uint64) Sequence {
	r := rand.New(rand.NewPCG(seed, 3))
	o := newOutline(fresh, cmp.Or(members, 3))
	o.seed = seed
	o.tiny = r.IntN(2) == 0
	o.walDir = r.IntN(2) == 0
	var deck []action
	for verb := range strings.FieldsSeq(revertVerbs) {
		if r.IntN(3) > 0 || verb == "start" || verb == "restart" {
			deck = append(deck, *actionNamed(verb))
		}
	}
	return o.randomSteps(r, deck)
}

// randomSteps draws the steps of a sequence from a deck of actions.
func (o outline) randomSteps(r *rand.Rand, deck []action) Sequence {
	haste := r.IntN(4)
	for length := 5 + r.IntN(16); len(o.steps) < length; {
		a := deck[r.IntN(len(deck))]
		st := step{verb: a.verb, targets: randomTargets(r, a.arity, o.members+1), pause: settle}
		if r.IntN(4) < haste {
			st.pause = time.Duration(r.IntN(1<<r.IntN(13))) * time.Millisecond
		}
		if a.arity == noMachine || o.affected(st) == st.targets || st.targets == all && o.affected(st) != 0 {
			o = o.then(st)
		}
	}
	return o.Sequence
}

// randomDeck leaves out some actions, so that the others meet each other more often.
func randomDeck(r *rand.Rand) (deck []action) {
	for _, a := range actions {
		if r.IntN(3) > 0 || a.verb == "start" || a.verb == "put" {
			deck = append(deck, slices.Repeat([]action{a}, a.weight)...)
		}
	}
	return deck
}

func randomTargets(r *rand.Rand, a arity, machines int) (t targets) {
	count := int(a)
	if a == anyMachines {
		if r.IntN(8) == 0 {
			return all
		}
		count = 1 + r.IntN(2)*r.IntN(machines/2+1)
	}
	for _, i := range r.Perm(machines)[:count] {
		t |= only(i + 1)
	}
	return t
}

// Shrink drops steps and pauses from a failing sequence for as long as the same check fails.
func (r *Runner) Shrink(s Sequence, f *Failure) (Sequence, *Failure) {
	try := func(steps []step) bool {
		shorter := s
		shorter.steps = steps
		got := r.Run(shorter).Failure
		if got == nil || got.Check != f.Check {
			return false
		}
		s, f = shorter, got
		return true
	}
	for progress := true; progress; {
		progress = false
		for i := len(s.steps) - 1; i >= 0; i-- {
			calm := slices.Clone(s.steps)
			calm[i].pause = settle
			if try(slices.Delete(slices.Clone(s.steps), i, i+1)) || s.steps[i].pause != settle && try(calm) {
				progress = true
			}
		}
	}
	return s, f
}
