package sim

import (
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
)

// TestMoveListedAfterHeal: an operator asked for a member's new address, and it is listed
// only after the faults have ended. The operator still restarts the member there.
func TestMoveListedAfterHeal(t *testing.T) {
	w := worldWithHistory(t, 1)
	w.faults.running = true
	n := w.node(2)
	if !w.perform(Action{Verb: "update", Who: byID(2)}) {
		t.Fatal("nobody was asked")
	}
	if m, _ := w.oracle.config.Find(2); m.Address != n.at.own {
		t.Fatal("the new address is listed at once")
	}
	w.perform(Action{Verb: "heal"})
	moved := func() bool {
		m, _ := w.oracle.config.Find(2)
		return n.up && n.at.own == n.at.next && n.at.own == m.Address
	}
	if !w.runUntil(w.now+20*second, moved) {
		t.Errorf("n2 is up: %v, at %s, listed at %s", n.up, n.at.own, n.at.next)
	}
}

// A request to promote a member that is gone would add that member as a voter, and could cost the quorum (seed 3949).
func TestOperatorChangesNoRemovedMember(t *testing.T) {
	w := worldWithHistory(t, 1)
	leader := w.leader()
	w.perform(Action{Verb: "add", Who: byID(4)})
	if !w.runUntil(w.now+5*second, func() bool { _, listed := w.oracle.config.Find(4); return listed }) {
		t.Fatal("n4 was not added")
	}
	for _, n := range w.nodes { // the oracle learns of a configuration when a member applies it
		w.perform(Action{Verb: "stall", Who: byID(n.id), Word: "apply", Micros: 10 * second})
	}
	w.perform(Action{Verb: "remove", Who: byID(4)})
	appended := func() bool { return len(raftOf(leader.rep).Status().Config.Config.Members) == 3 }
	if !w.runUntil(w.now+5*second, appended) || w.perform(Action{Verb: "promote", Who: byID(4)}) {
		t.Fatal("the removal was not appended, or the operator then asked to promote n4")
	}
	removed := func() bool { return len(raftOf(leader.rep).Status().Committed.Config.Members) == 3 }
	if !w.runUntil(w.now+5*second, removed) {
		t.Fatal("the removal was not committed")
	}
	if _, listed := w.oracle.config.Find(4); !listed {
		t.Fatal("the oracle already knows of the removal")
	}
	if w.perform(Action{Verb: "promote", Who: byID(4)}) {
		t.Error("the operator asked to promote n4")
	}
}

// A paused member keeps a membership request beyond its timeout. The damage budget must allow for that (seed 4550).
func TestChangeStaysPendingAtPausedMember(t *testing.T) {
	w := worldWithHistory(t, 1)
	leader := w.leader()
	timeout := int64(w.plan.Replica.RequestTimeoutTicks) * w.plan.Raft.TickMicros
	w.perform(Action{Verb: "pause", Who: byID(leader.id), Micros: 6 * timeout})
	if !w.perform(Action{Verb: "ask", Who: byID(leader.id), Word: "add-learner", Peer: byID(4)}) {
		t.Fatal("nobody was asked")
	}
	if w.runUntil(w.now+6*timeout, w.faults.noChangePending) {
		t.Error("the request counts as finished while its member is paused")
	}
	if !w.runUntil(w.now+6*timeout, w.faults.noChangePending) {
		t.Error("the request counts as pending long after the pause")
	}
}

// TestFullDiskStaysFull: what the leader sets free on a full disk is taken by others, so
// it hands over although it has cut its log.
func TestFullDiskStaysFull(t *testing.T) {
	w := worldWithHistory(t, 2)
	n := w.leader()
	f, err := n.fs.Create("old-log")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt(make([]byte, 64<<20), 0); err != nil {
		t.Fatal(err)
	}
	w.strikeAfter(millisecond, func() {
		if err := n.fs.Remove("old-log"); err != nil {
			t.Error(err)
		}
	})
	w.checkLeaderDiskFault()
	if w.count["leaders replaced for their disk in calm"] != 1 {
		t.Error("no leader was replaced")
	}
}

// A removal that was requested during the fault phase may commit while V1 writes through the removed member.
func TestDiskFaultCheckLeavesRemovedMember(t *testing.T) {
	w := newWorld(Options{Seed: 3, Nodes: 5})
	t.Cleanup(w.close)
	w.build()
	if !w.runUntil(20*second, func() bool { return w.now > 3*second && w.successor(w.leader()) != nil }) {
		t.Fatal(w.clusterStatus())
	}
	through := w.successor(w.leader())
	performAll(t, w, 0, Action{Verb: "remove", Who: byID(through.id)})
	w.checkLeaderDiskFault()
	if _, listed := w.oracle.config.Find(through.id); listed || w.count["leaders replaced for their disk in calm"] != 1 {
		t.Errorf("want n%d removed and the leader replaced: %s", through.id, w.clusterStatus())
	}
}

// TestElectable: of three members one is down and two are linked through the
// third, which lacks the last committed entries: by links alone it must lead,
// and it can't.
func TestElectable(t *testing.T) {
	newest := func(w *World) (ahead, hub *Node) {
		for _, n := range w.live() {
			if ahead == nil || n.ahead(ahead) {
				ahead = n
			}
			if hub == nil || hub.ahead(n) {
				hub = n
			}
		}
		return ahead, hub
	}
	w := newWorld(Options{Seed: 1, Nodes: 5})
	w.build()
	w.runUntil(2*second, nil)
	lagging := w.node(w.leader().id%5 + 1)
	w.perform(Action{Verb: "isolate", Who: byID(lagging.id)})
	w.runUntil(w.now+second, nil)
	ahead, hub := newest(w)
	if hub != lagging || !ahead.ahead(hub) {
		t.Fatalf("n%d is not behind n%d", hub.id, ahead.id)
	}
	w.perform(Action{Verb: "heal"})
	var others []*Node
	for _, n := range w.live() {
		if n != hub {
			others = append(others, n)
		}
	}
	for _, n := range others[:2] {
		n.kill()
		n.broken = true
	}
	if !w.electable() {
		t.Error("three whole members with all links can't elect")
	}
	a, b := others[2], others[3]
	w.faults.cut([][2]raft.NodeID{{a.id, b.id}, {b.id, a.id}})
	if w.electable() {
		t.Errorf("n%d reaches n%d and n%d, and is to lead though its log ends before theirs", hub.id, a.id, b.id)
	}
}

// TestCleanStopDuringHungSync: a clean stop that waits for a sync which never
// returns is ended by an operator; the member comes back with all that it had.
func TestCleanStopDuringHungSync(t *testing.T) {
	w := worldWithHistory(t, 1)
	n := w.node(2)
	for range 10 { // until the last batch is one that no mark proves yet: the stop writes one
		last := n.checker.shadow.last()
		if !w.runUntil(w.now+10*second, func() bool { return n.up && n.checker.shadow.last() > last }) {
			t.Fatal("n2 appends nothing")
		}
		for _, a := range []Action{{Verb: "hangsync", Who: byID(2), For: 10 * second}, {Verb: "stop", Who: byID(2), For: 100 * millisecond}} {
			if !w.perform(a) {
				t.Fatalf("%v was not done: %s", a, w.clusterStatus())
			}
		}
		if w.count["clean stops that hang"] > 0 {
			break
		}
	}
	if w.count["clean stops that hang"] != 1 {
		t.Errorf("no stop hung")
	}
	w.runUntil(w.now+second, nil)
	if !n.up {
		t.Errorf("n2 is not up again")
	}
}

// TestHeavyTailEndsWithFaults: once the faults have ended no frame travels
// longer than elections allow; until then some do.
func TestHeavyTailEndsWithFaults(t *testing.T) {
	w := newWorld(Options{Seed: 1, Nodes: 3})
	w.build()
	n := w.net
	n.knobs.DelayShape, n.knobs.DelayMean = delayHeavyTail, 2000
	timeout := int64(w.plan.Raft.ElectionTicks) * w.plan.Raft.TickMicros
	longest := func() (most int64) {
		for range 100_000 {
			most = max(most, n.travel())
		}
		return most
	}
	if most := longest(); most < timeout/2 {
		t.Errorf("at most %d µs in the chaos, election timeout %d", most, timeout)
	}
	n.heal()
	if most := longest(); most > timeout/2 {
		t.Errorf("%d µs after it, election timeout %d", most, timeout)
	}
}

// performAll performs actions, and lets some time pass after each.
func performAll(t *testing.T, w *World, pause int64, actions ...Action) {
	t.Helper()
	for _, a := range actions {
		if !w.perform(a) {
			t.Fatalf("%v was not done: %s", a, w.clusterStatus())
		}
		w.runUntil(w.now+pause, nil)
	}
}

// TestOldCopyFindsMovedPeers: a member runs on a copy from before its last rejoin, and both peers
// have moved since. It learns their addresses from their Hellos, is refused there, and rejoins.
func TestOldCopyFindsMovedPeers(t *testing.T) {
	w := worldWithHistory(t, 2)
	w.faults.running = true // or each update would move its member at once
	n := w.node(3)
	performAll(t, w, 3*second, Action{Verb: "clone", Who: byID(3)}, Action{Verb: "wipe", Who: byID(3)})
	if !w.runUntil(w.now+20*second, func() bool { return !n.checker.hasLostState() }) { // the seed's network loses a tenth of all frames
		t.Fatalf("n3 has not rejoined after the wipe: %s", w.clusterStatus())
	}
	performAll(t, w, 3*second,
		Action{Verb: "update", Who: byID(1)}, Action{Verb: "move", Who: byID(1)},
		Action{Verb: "update", Who: byID(2)}, Action{Verb: "move", Who: byID(2)})
	performAll(t, w, second, Action{Verb: "restore", Who: byID(3)})
	if !w.runUntil(w.now+20*second, func() bool { return !n.checker.hasLostState() }) {
		t.Errorf("n3 has not rejoined: %s", w.clusterStatus())
	}
}

// TestRemovedMembersKeepEachOther: two removed members reach each other and one peer that refuses
// them. V1 lets them run, but not if a majority can refuse them or one of them is alone.
func TestRemovedMembersKeepEachOther(t *testing.T) {
	for name, change := range map[string]func(w *World, mend func()){
		"a majority refuses": func(_ *World, mend func()) { mend() },
		"the other exits":    func(w *World, _ func()) { w.node(5).kill() },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(Options{Seed: 1, Nodes: 5})
			t.Cleanup(w.close)
			w.build()
			w.runUntil(3*second, nil)
			cutFrom := func(peers ...raft.NodeID) func() {
				var links [][2]raft.NodeID
				for _, id := range peers {
					links = append(links, [][2]raft.NodeID{{id, 4}, {4, id}, {id, 5}, {5, id}}...)
				}
				return w.faults.cut(links)
			}
			mend, mendThird := cutFrom(1, 2), cutFrom(3)
			w.runUntil(w.now+3*second, nil)
			performAll(t, w, 2*second, Action{Verb: "remove", Who: byID(4), Word: "running"}, Action{Verb: "remove", Who: byID(5), Word: "running"})
			mendThird()
			w.node(4).start() // a cut alone closes no connection
			w.node(5).start()
			w.runUntil(w.now+2*removalWait, nil)
			n := w.node(4)
			if !n.runsRemoved() || !w.node(5).runsRemoved() || n.mustStillExit() {
				t.Fatalf("n4 must exit: %v; %s", n.mustStillExit(), w.clusterStatus())
			}
			change(w, mend)
			if !n.mustStillExit() {
				t.Error("V1 lets n4 run")
			}
			if !w.runUntil(w.now+2*removalWait, func() bool { return !n.up }) {
				t.Error("n4 does not exit")
			}
		})
	}
}

// A removed member that reaches no peer keeps running. V1 expects its watchers to catch up at another member.
func TestWatchersLeaveRemovedMember(t *testing.T) {
	w := newWorld(Options{Seed: 1, Nodes: 3})
	t.Cleanup(w.close)
	w.build()
	w.runUntil(3*second, nil)
	w.faults.cut([][2]raft.NodeID{{1, 3}, {3, 1}, {2, 3}, {3, 2}})
	w.runUntil(w.now+3*second, nil)
	performAll(t, w, 2*second, Action{Verb: "remove", Who: byID(3), Word: "running"})
	s, removed := w.load.streams[0], w.node(3)
	s.node.enqueue(replica.WatchCloseEvent{Stream: s.id})
	s.story = &storyWatch{on: removed} // a stream of a scenario doesn't move at random
	s.reconnect(0)
	w.runUntil(w.now+second, nil)
	if !removed.runsRemoved() || s.node != removed {
		t.Fatalf("the stream is not at a removed member: %s", w.clusterStatus())
	}
	w.leaveRemovedMembers()
	if !w.runUntil(w.now+5*second, func() bool { return s.node != nil && s.node != removed }) {
		t.Errorf("the stream has not moved: %s", w.clusterStatus())
	}
}

// TestSlowCommitOfLongWrite: with a sync for each entry, V7 waits for a write of many entries,
// and still fails if that write commits nothing.
func TestSlowCommitOfLongWrite(t *testing.T) {
	for _, test := range []struct {
		name, policy string
		cut          bool // the followers write the entries, but the leader never learns that
		waits        bool
	}{
		{"always", "always", false, true},
		{"always, without a commit", "always", true, true},
		{"group, without a commit", "group", true, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			var waited bool
			check := failedCheck(t, func(w *World) {
				w.load.quiet()
				w.plan.Replica.Sync = test.policy
				w.plan.Raft.MessageEntriesMax, w.plan.Raft.InflightMessagesMax = 64, 64
				w.plan.Raft.InflightBytesMax, w.plan.Raft.UncommittedBytesMax = 1<<20, 1<<20
				for _, n := range w.nodes {
					n.start()
				}
				w.runUntil(w.now+5*second, nil)
				const sync = second
				for _, n := range w.nodes {
					n.disk.slow = sync
				}
				for range 40 { // the first put occupies the disks, and the others form one write
					w.oneShotClient(w.leader()).send(&op{kind: opPut, given: true, body: &mvcc.PutRequest{Key: []byte("slow"), Value: []byte(micros(w.now).String())}})
					w.runUntil(w.now+20*millisecond, nil)
				}
				w.runUntil(w.now+6*sync, nil)
				if test.cut {
					w.faults.cut([][2]raft.NodeID{{1, 2}, {2, 1}, {1, 3}, {3, 1}, {2, 3}, {3, 2}})
				}
				if test.policy == "group" { // nothing is pending, so V7's own puts must commit
					w.runUntil(w.now+6*sync, nil)
				}
				began := w.now
				defer func() { waited = w.now > began+21*sync }()
				w.watchSlowLeader(20*sync, sync, 0)
			})
			if strings.HasPrefix(check, "V7") != test.cut || !test.cut && check != "" || waited != test.waits {
				t.Errorf("failed check %q, waited longer: %v", check, waited)
			}
		})
	}
}

// Under the sync policy "always", the pending write of seed 1181 fills many segments, and the committed entries of
// seed 1454 wait for a read from the WAL. Both clusters make progress, so V7 must not fail.
func TestSlowCommitIsNoFalseAlarm(t *testing.T) {
	for _, seed := range []uint64{1181, 1454} {
		if r := Run(Options{Seed: seed}); r.Failure != nil {
			t.Errorf("seed %d: %v", seed, r.Failure)
		}
	}
}
