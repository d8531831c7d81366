package sim

import (
	"fmt"
	"testing"
)

// worldWithHistory is a world of three members with some history, all disks
// sound.
func worldWithHistory(t *testing.T, seed uint64) *World {
	t.Helper()
	w := newWorld(Options{Seed: seed, Nodes: 3})
	t.Cleanup(w.close)
	w.build()
	w.runUntil(3*second, nil)
	if len(w.oracle.log) == 0 {
		t.Fatal("nothing was committed in three seconds")
	}
	return w
}

// TestDamageIsNoticed: after every kind of damage a member notices at its next start.
// It comes back with what it had, rejoins, or stays down; the other two go on.
func TestDamageIsNoticed(t *testing.T) {
	verbs := []Action{
		{Verb: "lose", Word: "segment"}, {Verb: "lose", Word: "super"}, {Verb: "shorten", Word: "segment"},
		{Verb: "shorten", Word: "super"}, {Verb: "misplace", Peer: byID(2)}, {Verb: "misplace", Peer: byID(3)},
	}
	for _, class := range rotClasses {
		for _, how := range []string{"bit", "zeros", "garbage", "block"} {
			verbs = append(verbs, Action{Verb: "rot", Word: class, How: how})
		}
	}
	struck, mended, stopped := 0, 0, 0
	const worlds = 5
	for i := range worlds * len(verbs) {
		a, seed := verbs[i/worlds], uint64(i%5)+1
		t.Run(fmt.Sprintf("%s %s %s seed %d", a.Verb, a.Word, a.How, seed), func(t *testing.T) {
			w := worldWithHistory(t, seed)
			a.Who, a.Count = byID(2), int64(i*13)
			if !w.perform(a) {
				t.Skip("nothing of that class there yet")
			}
			struck++
			n := w.node(2)
			n.kill()
			n.start()
			if !w.runUntil(w.now+20*second, func() bool { return n.up || n.broken }) {
				t.Errorf("neither up nor given up")
			}
			mended += int(w.count["damaged logs mended"])
			if n.broken || w.count["members taken in again"] > 0 {
				stopped++
			}
			if !w.runUntil(w.now+20*second, func() bool { return w.leader() != nil }) {
				t.Errorf("the rest has no leader")
			}
		})
	}
	if struck < worlds*len(verbs)/2 || mended < 20 || stopped < 4 {
		t.Errorf("%d of %d actions found a target, %d members mended their logs, %d rejoined or stopped", struck, worlds*len(verbs), mended, stopped)
	}
}

// TestWipedMemberDoesNotCount: a wiped member has no vote and no part in a
// quorum, and is replaced.
func TestWipedMemberDoesNotCount(t *testing.T) {
	w := worldWithHistory(t, 1)
	w.faults.running, w.plan.ReplaceDamaged = true, true
	if !w.perform(Action{Verb: "wipe", Who: byID(2), For: 100 * millisecond}) {
		t.Fatal("not wiped")
	}
	n := w.node(2)
	w.runUntil(w.now+10*second, func() bool { return w.count["damaged members replaced"] > 0 })
	if w.count["damaged members replaced"] != 1 || !n.removed && n.up && n.last.commit > 0 {
		t.Errorf("replaced %d, the wiped one: %+v", w.count["damaged members replaced"], n.last)
	}
	if _, still := w.oracle.config.Find(2); still {
		t.Errorf("still a member: %v", w.oracle.config)
	}
}

// TestDamageBudget: never more than a minority is damaged, and none while a
// change is under way.
func TestDamageBudget(t *testing.T) {
	w := worldWithHistory(t, 1)
	f := w.faults
	if !f.withinBudget(w.node(1)) {
		t.Fatal("three sound members can't spare one")
	}
	w.node(3).damage.present = true
	if f.withinBudget(w.node(1)) {
		t.Error("two of three may be damaged")
	}
	if f.changeWithinBudget(Action{Verb: "remove", Who: byID(2)}) {
		t.Error("a sound member may go while another is damaged")
	}
	if !f.changeWithinBudget(Action{Verb: "remove", Who: byID(3)}) {
		t.Error("the damaged member may not go")
	}
	w.node(3).damage.present = false
	w.changeAskedAt = w.now
	if f.withinBudget(w.node(1)) {
		t.Error("damage in the middle of a change")
	}
}

// A sole voter reads its disk, and then waits for its peers. That wait repairs no damage that begins meanwhile.
func TestDamageDuringStartRemains(t *testing.T) {
	w := worldWithHistory(t, 1)
	n := w.node(1)
	for _, a := range []Action{
		{Verb: "demote", Who: byID(2)}, {Verb: "demote", Who: byID(3)}, {Verb: "isolate", Who: byID(1), For: 5 * second},
	} {
		if !w.perform(a) {
			t.Fatalf("%v was not performed", a)
		}
		w.runUntil(w.now+2*second, nil)
	}
	w.perform(Action{Verb: "kill", Who: byID(1), For: millisecond})
	w.runUntil(w.now+300*millisecond, nil)
	if !n.waiting() || !w.perform(Action{Verb: "lose", Word: "segment", Who: byID(1)}) {
		t.Fatalf("no segment was lost during the start: %s", w.clusterStatus())
	}
	w.runUntil(w.now+2*second, func() bool { return n.up })
	if !n.up || !n.damage.present {
		t.Errorf("the member is up: %t, and counts as damaged: %t; want both", n.up, n.damage.present)
	}
}
