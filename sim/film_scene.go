package sim

import (
	"slices"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/raft"
)

// Standing is the part of a Look beyond the log: the member's view of the configuration, the election
// and its followers, and the faults that affect its machine.
type Standing struct {
	// Learners and OldVoters complete Look.Voters. OldVoters is set only in a joint configuration.
	Learners  []int `json:"learners,omitempty"`
	OldVoters []int `json:"oldVoters,omitempty"`
	// Granted lists the votes, or pre-votes, that a candidate has counted.
	Granted []int `json:"granted,omitempty"`
	// Progress is a leader's record of each other member.
	Progress []FilmedProgress `json:"progress,omitempty"`
	// SnapshotFrom is the member whose snapshot this member is receiving.
	SnapshotFrom uint8 `json:"snapshotFrom,omitempty"`
	Paused       bool  `json:"paused,omitempty"`
	// Recovering: the process has started, but has not opened its replica yet.
	Recovering bool `json:"recovering,omitempty"`
	// Awaits is the reason code of a recovering member, such as "rejoining" or "repairing"; "starting" on an empty disk.
	Awaits   string `json:"awaits,omitempty"`
	Removed  bool   `json:"removed,omitempty"`
	SlowDisk bool   `json:"slowDisk,omitempty"`
	// Armed: the member will stop during one of its next disk operations.
	Armed bool `json:"armed,omitempty"`
	// Faults has a short label for each fault of the machine's disk, memory, clock or threads, such as "disk full".
	Faults []string `json:"faults,omitempty"`
}

// FilmedProgress holds a leader's nextIndex and matchIndex for one member (Raft Figure 2).
type FilmedProgress struct {
	Node  uint8  `json:"node"`
	Next  uint64 `json:"next"`
	Match uint64 `json:"match"`
}

// FilmedTimer is a member's election timer from one moment on. Unless it is stopped, Elapsed grows
// with the time of the run; a new record follows when that is wrong by more than a tick. Times are µs.
type FilmedTimer struct {
	At      int64 `json:"at"`
	Node    uint8 `json:"node"`
	Elapsed int64 `json:"elapsed"`
	Timeout int64 `json:"timeout"`
	Stopped bool  `json:"stopped,omitempty"`
}

// FilmedNetwork lists the faulty links from one moment on. Each pair is a sender and a receiver.
type FilmedNetwork struct {
	At  int64    `json:"at"`
	Cut [][2]int `json:"cut,omitempty"`
	// Degraded links delay or drop some frames.
	Degraded [][2]int `json:"degraded,omitempty"`
}

// scene holds the last recorded state of the election timers.
type scene struct {
	timers [maxMembers + 1]FilmedTimer // the last record
	ticks  [maxMembers + 1]int         // the elapsed ticks at the last look
}

func (s *Standing) same(b *Standing) bool {
	return s.SnapshotFrom == b.SnapshotFrom && s.Paused == b.Paused && s.Recovering == b.Recovering && s.Awaits == b.Awaits && s.Removed == b.Removed &&
		s.SlowDisk == b.SlowDisk && s.Armed == b.Armed && slices.Equal(s.Faults, b.Faults) && slices.Equal(s.Learners, b.Learners) &&
		slices.Equal(s.OldVoters, b.OldVoters) && slices.Equal(s.Granted, b.Granted) && slices.Equal(s.Progress, b.Progress)
}

// faulty reports a condition that can end without an event for the member's actors.
func (s *Standing) faulty() bool {
	return s.Paused || len(s.Faults) > 0 || s.Armed || s.SnapshotFrom != 0
}

// standing takes the member's status, nil if no replica runs, and appends a leader's progress to a buffer.
func (n *Node) standing(status *raft.Status, progress []FilmedProgress) Standing {
	s := Standing{Recovering: n.waiting(), Removed: n.removed, SlowDisk: n.disk.slow > 0, Progress: progress}
	if s.Recovering {
		s.Awaits = string(n.awaits())
	}
	if status == nil {
		return s
	}
	s.Paused, s.Armed = n.pausedUntil > n.w.now, n.armed()
	if in := n.receiving; in != nil && in.sending() && in.taken() {
		s.SnapshotFrom = uint8(in.from.id)
	}
	for _, m := range status.Config.Config.Members {
		if m.Learner() {
			s.Learners = append(s.Learners, int(m.ID))
		}
		if m.OldVoter {
			s.OldVoters = append(s.OldVoters, int(m.ID))
		}
	}
	for _, id := range raftOf(n.rep).Votes() {
		s.Granted = append(s.Granted, int(id))
	}
	for _, p := range status.Progress {
		if p.ID != n.id {
			s.Progress = append(s.Progress, FilmedProgress{Node: uint8(p.ID), Next: uint64(p.Next), Match: uint64(p.Match)})
		}
	}
	return s
}

// awaits returns the reason for which a recovering member waits. A member on a replaced disk reports no reason while it
// checks whether its cluster is running.
func (n *Node) awaits() reason.Code {
	if code := n.host.Condition.Code; code != "" || !n.damage.present || n.checker.shadow.last() > 0 {
		return code
	}
	return reason.Starting
}

// timer records a member's election timer if the last record no longer predicts it.
func (c *camera) timer(n *Node) {
	last := &c.timers[n.id]
	if !n.up || n.rep == nil || raftOf(n.rep).Role() == raft.Leader {
		*last = FilmedTimer{}
		return
	}
	elapsed, timeout := raftOf(n.rep).ElectionTimer()
	t := FilmedTimer{
		At: c.w.now, Node: uint8(n.id), Elapsed: int64(elapsed) * n.tickMicros, Timeout: int64(timeout) * n.tickMicros,
		Stopped: n.pausedUntil > c.w.now || n.frozenUntil > c.w.now,
	}
	reset := elapsed < c.ticks[n.id]
	c.ticks[n.id] = elapsed
	off := t.Elapsed - last.elapsedAt(t.At)
	if reset || t.Timeout != last.Timeout || t.Stopped != last.Stopped || max(off, -off) > n.tickMicros*3/2 {
		*last = t
		if len(c.Timers) < filmMax {
			c.Timers = append(c.Timers, t)
		}
	}
}

func (t *FilmedTimer) elapsedAt(now int64) int64 {
	if t.Stopped {
		return t.Elapsed
	}
	return t.Elapsed + now - t.At
}

// network records the faulty links if they have changed.
func (c *camera) network() {
	now, net := FilmedNetwork{At: c.w.now}, c.w.net
	for _, from := range c.w.nodes {
		for _, to := range c.w.nodes {
			l, pair := &net.links[from.id][to.id], [2]int{int(from.id), int(to.id)}
			switch {
			case from == to:
			case !net.open(from.id, to.id):
				now.Cut = append(now.Cut, pair)
			case l.lossPPM > 0 || l.throttle.Rate > 0 || l.clogged > now.At || net.slow[from.id][to.id] > net.knobs.Asymmetry:
				now.Degraded = append(now.Degraded, pair)
			}
		}
	}
	var before FilmedNetwork
	if len(c.Networks) > 0 {
		before = c.Networks[len(c.Networks)-1]
	}
	if !slices.Equal(now.Cut, before.Cut) || !slices.Equal(now.Degraded, before.Degraded) {
		c.Networks = append(c.Networks, now)
	}
}

// faultsChanged looks at all members after a fault or a repair, which can change them between their steps.
func (c *camera) faultsChanged() {
	if !c.rolls() {
		return
	}
	for _, n := range c.w.nodes {
		if n.epoch > 0 {
			c.look(n)
		}
	}
}
