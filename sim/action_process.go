package sim

import (
	"errors"
	"math"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
)

// processVerbs stop, pause and start processes and machines, and disturb their clocks.
var processVerbs = []verb{
	{"kill", []param{pTarget, pFor}, doKill, "kills the process, and restarts it after the duration; unsynced writes stay in the page cache"},
	{"crash", []param{pTarget, pAfter, pPart, pFor}, doCrash,
		"cuts the power: each unsynced write is kept, lost or torn. `torn`: during the next WAL sync; `sync N`: during the N-th; `op N`: at the N-th disk operation, or with `in` the N-th on a matching file"},
	{"start", []param{pTarget, pAfter, pFor}, doStart, "starts a stopped machine; the options cut the power again during startup, as for `crash`. A removed member starts with its old disk, and must exit by itself"},
	{"pause", []param{pTarget, pMicros}, doPause, "pauses the process, like SIGSTOP"},
	{"stall", []param{pTarget, pWord(false, actorNames[:]...), pMicros}, doStall, "stalls one of the member's three actors"},
	{"stop", []param{pTarget, pFor}, doStop, "shuts the process down cleanly, and restarts it after the duration"},
	{"second-process", []param{pTarget}, doSecondProcess, "starts a second process on the data directory, which must be refused"},
	{"clock", []param{pTarget, pWord(false, "fast", "slow"), pCount("ppm"), pFor}, doClock, "makes the clock run fast or slow by N parts per million"},
	{"freeze", []param{pTarget, pFor}, doFreeze, "stops the clock, while the member keeps running"},
	{"campaign", []param{pTarget}, doCampaign, "starts an election, as if the member's election timeout had elapsed"},
}

func doKill(w *World, a *Action) bool {
	n := w.target(a.Who)
	if n == nil || n.host == nil {
		return false
	}
	n.kill()
	w.faults.notifyClosed(n)
	w.faults.restartAfter(n, a.For)
	return true
}

func doCrash(w *World, a *Action) bool {
	n := w.target(a.Who)
	switch {
	case n == nil || n.epoch == 0 || n.removed:
		return false
	case a.Word == "":
		n.powerLoss()
		w.faults.restartAfter(n, a.For)
		return true
	case !n.up || n.armed():
		return false
	}
	n.arm(a)
	return true
}

// arm makes the power fail at the disk operation that the action names.
func (n *Node) arm(a *Action) {
	n.outage = a.For
	switch a.Word {
	case "torn":
		n.armSync(1)
	case "sync":
		n.armSync(int(max(a.Count, 1)))
	case "op":
		n.stopWhen(stopIn(a.Disk.Part, int(a.Count)))
	}
}

// stopIn stops the disk at the k-th operation that changes a file whose name contains part.
func stopIn(part string, k int) disk.Injector {
	if part == "" {
		return disk.StopAt(k)
	}
	t := trouble{part: part, skip: max(k, 1) - 1, left: 1}
	stopped := false
	return func(op disk.Op) disk.Fault {
		if _, strikes := t.strike(op); strikes {
			stopped = true
		}
		if stopped {
			return disk.Fault{Err: disk.ErrStopped}
		}
		return disk.Fault{}
	}
}

func doStart(w *World, a *Action) bool {
	n := w.target(a.Who)
	if n.leftADisk() {
		n.arm(a)
		n.returns(n.at.own)
		return true
	}
	if n == nil || n.up || n.removed || n.broken || n.epoch == 0 && !n.joinsLate() {
		return false
	}
	n.kill() // a process that waits for its peers
	n.arm(a)
	n.start()
	return true
}

func doPause(w *World, a *Action) bool {
	n := w.target(a.Who)
	if n == nil || !n.up {
		return false
	}
	if n.pausedUntil <= w.now {
		n.pausedAt = w.now
	}
	n.sleepUntil(&n.pausedUntil, a.Micros)
	return true
}

func doStall(w *World, a *Action) bool {
	n := w.target(a.Who)
	if n == nil || !n.up {
		return false
	}
	for i, name := range actorNames {
		if name == a.Word {
			n.sleepUntil(&n.stalledUntil[i], a.Micros)
		}
	}
	return true
}

func doCampaign(w *World, a *Action) bool {
	n := w.target(a.Who)
	if n == nil || !n.up || n.last.role == raft.Leader {
		return false
	}
	// After an election timeout the handshakes are complete, and a member that has just
	// started no longer waits for the peers that it can't reach.
	w.connectAll()
	node := raftOf(n.rep)
	for _, m := range n.config0.Members {
		if m.ID != n.id && !n.canDial(w.node(m.ID)) {
			node.Report(raft.PeerReport{ID: m.ID})
		}
	}
	term := node.Term()
	n.campaign()
	n.later(n.tickMicros, eventTimer, func() {
		if s := node.Status(); s.Term > term && s.Role == raft.Follower && s.Vote == 0 && s.Leader == 0 {
			n.campaign() // the first attempt only told the member the current term
		}
	})
	return true
}

func (n *Node) campaign() {
	raftOf(n.rep).Campaign()
	// The event has no effect, but gives the core a step in which to send its vote requests.
	n.enqueue(replica.PeerUnreachableEvent{Peer: n.id})
}

func doStop(w *World, a *Action) bool {
	n := w.target(a.Who)
	if n == nil || !n.up || n.disk.hung {
		return false
	}
	n.finishTasks()
	if !n.up {
		return true // a disk fault ended the process first
	}
	var err error
	if !n.disk.hung {
		n.monitor.sockets.saveHome(true)
		err = n.closeCleanly()
	}
	if n.diskStopped() {
		n.crashAtDisk("a clean stop")
		return true
	}
	if n.disk.hung {
		// The shutdown is blocked in a sync until an operator kills the process. The process does nothing meanwhile, so
		// kill it now.
		w.count.add("clean stops that hang")
	} else if err != nil && !n.mayStopFor(err) {
		w.fail(Crashed, "S1 a member stops cleanly", uint8(n.id), "%v", err)
	}
	w.count.add("clean stops")
	n.kill()
	w.faults.notifyClosed(n)
	w.faults.restartAfter(n, a.For)
	return true
}

// closeCleanly shuts down as the server does: it finishes the log's jobs, and then seals the log.
func (n *Node) closeCleanly() error {
	var out replica.Output
	for _, r := range n.jobs {
		if r.job.Owner != replica.ToLog {
			continue
		}
		for !r.over && r.err == nil {
			r.over, r.err = r.job.Step()
		}
		n.rep.Log.Step(replica.JobDoneEvent{Job: r.job, Err: r.err}, &out)
	}
	return errors.Join(out.Fatal, n.rep.Close())
}

func doSecondProcess(w *World, a *Action) bool {
	n := w.target(a.Who)
	if n == nil || !n.up {
		return false
	}
	_, err := replica.Open(n.config())
	switch {
	case n.diskStopped():
		n.crashAtDisk("another process's start")
	case err == nil:
		w.unsafe("S1 one process a directory", uint8(n.id), "a second process opened the data directory")
	case !errors.Is(err, disk.ErrLocked) && !n.mayStopFor(err):
		w.fail(Crashed, "S1 one process a directory", uint8(n.id), "the second process failed for a different reason: %v", err)
	}
	w.count.add("second processes refused")
	return true
}

func doClock(w *World, a *Action) bool {
	n := w.target(a.Who)
	if n == nil || a.Count == 0 || a.Count > w.plan.ClockPPM || n.fast != 0 {
		return false
	}
	ppm := int(a.Count)
	if a.Word == "slow" {
		ppm = -ppm
	}
	n.setFast(w.now, ppm)
	w.faults.undoAfter(a.For, func() { n.setFast(w.now, 0) })
	return true
}

func doFreeze(w *World, a *Action) bool {
	n := w.target(a.Who)
	if n == nil || !n.up {
		return false
	}
	until := max(n.frozenUntil, w.now+a.For)
	if a.For == 0 {
		until = math.MaxInt64
	}
	n.setFrozenUntil(w.now, until)
	w.faults.undoAfter(0, func() { n.setFrozenUntil(w.now, 0) })
	return true
}

// killVerbs kill a process between a write and its sync. The next process reads the bytes from the page cache, but a
// power loss can still drop them.
var killVerbs = []verb{
	{"killsync", []param{pTarget, pMicros, pCount("sync"), pFor}, doKillSync,
		"kills the process during its N-th WAL sync, restarts it after the `for` duration, and cuts the power the first duration after the restart"},
}

func doKillSync(w *World, a *Action) bool {
	n := w.target(a.Who)
	if n == nil || !n.up || n.armed() {
		return false
	}
	again := *a
	n.killAt = &again
	n.armSync(int(max(a.Count, 1)))
	return true
}

// killAtDisk kills the process during a disk operation, and restarts it. For "killsync", it cuts the power shortly after
// the recovery.
func (n *Node) killAtDisk(where string) {
	w, a := n.w, n.killAt
	n.killAt = nil
	w.trace.line(w.now, eventCrash, uint8(n.id), "killed inside %s", where)
	n.noteFault("is killed during a disk operation")
	w.count.add("kills inside a disk operation")
	n.kill()
	w.faults.notifyClosed(n)
	if a.Verb == "trap" {
		w.faults.restartAfter(n, a.For)
		return
	}
	restart := max(a.For, 1)
	w.faults.restartAfter(n, restart)
	epoch := n.epoch
	w.at(restart+a.Micros, eventCrash, uint8(n.id), func() {
		if !n.up || n.epoch != epoch+1 || w.phase > PhaseChaos {
			return
		}
		w.trace.line(w.now, eventCrash, uint8(n.id), "power lost after recovery")
		n.noteFault("loses power")
		n.powerLoss()
		w.faults.restartLater(n)
	})
}

// killSync kills a random member during one of its next WAL syncs.
func (f *faultPlanner) killSync() bool {
	n := f.someNode()
	if n == nil || n.armed() {
		return false
	}
	return f.w.perform(Action{Verb: "killsync", Who: byID(n.id), Count: 1 + f.d.Int64N(3),
		Micros: f.d.Between(0, 8*millisecond), For: f.d.Between(1, 10*millisecond)})
}

// pausedLeader creates a stale leader. The leader is paused and isolated while its peers elect a successor. It then
// resumes, still isolated, and receives client requests.
func (f *faultPlanner) pausedLeader() bool {
	n := f.w.leader()
	if n == nil || len(f.w.nodes) == 1 || !n.clientUp {
		return false
	}
	if f.d.Percent(50) {
		// Pause with reads in flight, and read the successor's writes back from the stale leader.
		f.w.perform(Action{Verb: "read-back", Who: byID(n.id), For: 3 * second})
		f.whileReading(n, 1000, func() { f.pauseAlone(n) })
		return true
	}
	return f.pauseAlone(n)
}

// whileReading calls strike when reads are waiting for the leader's quorum, so that the heartbeat responses arrive
// during the pause.
func (f *faultPlanner) whileReading(n *Node, tries int, strike func()) {
	f.w.strikeAfter(f.d.Between(50, 400), func() {
		switch {
		case !f.running || !n.up || n.last.role != raft.Leader:
		case tries == 0 || n.rep.Waiting().Reads > 0:
			strike()
		default:
			f.whileReading(n, tries-1, strike)
		}
	})
}

func (f *faultPlanner) pauseAlone(n *Node) bool {
	timeout := 2 * int64(f.w.plan.Raft.ElectionTicks) * f.w.plan.Raft.TickMicros
	still := f.d.Between(timeout, 3*timeout)
	if !f.w.perform(Action{Verb: "pause", Who: byID(n.id), Micros: still}) {
		return false
	}
	alone := f.d.Between(0, 5*millisecond)
	a := Action{Verb: "isolate", Who: byID(n.id), For: still + f.d.Between(millisecond, timeout)}
	if f.d.Percent(40) {
		// Keep the stale leader's entries unsynced until the new leader overwrites them.
		f.w.perform(Action{Verb: "slowdisk", Who: byID(n.id), Micros: f.d.Between(timeout/2, 2*timeout), For: a.For})
	}
	f.w.strikeAfter(alone, func() {
		if f.running {
			f.w.perform(a)
		}
	})
	return true
}
