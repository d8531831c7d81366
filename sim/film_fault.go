package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// memberFault is a fault that the picture marks on a member, because the member's role and log don't reveal the fault.
type memberFault struct {
	label   string
	present func(c *camera, n *Node) bool
	effect  string // a part of the member's explanation
	ended   string // follows the member's name in the list of events; "" if the fault ends with a repair or a restart
}

var memberFaults = []memberFault{
	{"disk hangs", func(_ *camera, n *Node) bool { return n.up && (n.disk.hang || n.disk.hung) },
		"Its disk hangs: a sync of the WAL never returns, so no new entry becomes durable.", ""},
	{"disk full", func(_ *camera, n *Node) bool { return n.disk.full },
		"Its disk is full. The WAL can use only the space that it has already reserved.", "has free disk space again"},
	{"bad memory", func(_ *camera, n *Node) bool { return n.up && n.damage.memory != memorySound },
		"Its memory is bad, and corrupts one value in the state machine. Only a comparison with the other members' states can reveal that.", ""},
	{"corrupt disk", func(c *camera, n *Node) bool { return c.corrupt[n.id] },
		"Data on its disk is corrupt or missing. A member finds such damage when it reads the data: at a start, in a background scan, or for a peer.", ""},
	{"old disk", func(_ *camera, n *Node) bool { return n.damage.oldDisk != nil },
		"Its disk is an old copy, which may lack votes and entries that the member had acknowledged.", ""},
	{"faulty disk", func(_ *camera, n *Node) bool {
		return slices.ContainsFunc(n.disk.troubles, func(t *trouble) bool { return t.left > 0 })
	}, "Its disk is set to fail operations, or to perform them wrongly.", ""},
	{"Raft stalled", stalled(replica.ToCore), "Its Raft thread is stalled, so it handles no messages or timeouts.", "resumes its Raft thread"},
	{"log stalled", stalled(replica.ToLog), "Its log writer is stalled, so no new entry or vote reaches the disk.", "resumes writing its log"},
	{"apply stalled", stalled(replica.ToApply), "Its state machine is stalled. It still stores entries, but applies none.", "resumes applying entries"},
	{"clock stopped", func(_ *camera, n *Node) bool { return n.up && n.frozenUntil > n.w.now },
		"Its clock stands still, so none of its timeouts ends.", "has a running clock again"},
	{"clock drifts", func(_ *camera, n *Node) bool { return n.fast != 0 }, "Its clock runs too fast or too slowly.", "has an accurate clock again"},
	{"slow disk", func(_ *camera, n *Node) bool {
		return n.disk.slow > 0 || slices.ContainsFunc(n.disk.blocked, func(t *thread) bool { return t.slow })
	}, "Its disk is slow: syncs take longer than usual.", "has a fast disk again"},
	{"no clients", func(_ *camera, n *Node) bool { return n.up && !n.clientUp }, "Clients can't reach it.", "can be reached by clients again"},
}

func stalled(actor replica.ActorID) func(*camera, *Node) bool {
	return func(_ *camera, n *Node) bool { return n.up && n.stalledUntil[actor] > n.w.now }
}

// faultsOf returns the labels of a member's present faults.
func (c *camera) faultsOf(n *Node) (labels []string) {
	for i := range memberFaults {
		if f := &memberFaults[i]; !n.removed && f.present(c, n) {
			labels = append(labels, f.label)
		}
	}
	return labels
}

// noteEndedFaults records the faults that have ended between two looks at a running member.
func (c *camera) noteEndedFaults(before, now *Look) {
	if !before.Up || !now.Up || len(before.Faults) == 0 {
		return
	}
	for _, f := range memberFaults {
		if f.ended != "" && slices.Contains(before.Faults, f.label) && !slices.Contains(now.Faults, f.label) {
			c.note(Note{Kind: NoteRepair, Node: now.Node, Text: f.ended})
		}
	}
}

// noteFault records that a planned fault has struck. The text follows the member's name.
func (n *Node) noteFault(text string) {
	n.w.observer.note(Note{Kind: NoteFault, Node: uint8(n.id), Text: text})
}

// exitWords is the reason for an exit with an error. The errors' own texts address the operator of a real member.
func exitWords(err error) string {
	switch {
	case errors.Is(err, replica.ErrDiverged):
		return "its state differs from the majority's, so it must rejoin with a copy of a peer's state"
	case errors.Is(err, replica.ErrStateLost):
		return "its disk is an old copy, so it may have forgotten votes and acknowledgements"
	case errors.Is(err, wal.ErrFailed):
		return "a write or sync of its WAL has failed"
	case errors.Is(err, replica.ErrCopied):
		return "another process runs as the same member"
	}
	return err.Error()
}

// noteHandOver gives the reason for a transfer that a leader has just started on its own initiative. Raft's event only
// says that the transfer was requested.
func (c *camera) noteHandOver(n *Node, why replica.HandOverReason) {
	for i := len(c.Notes) - 1; i >= 0 && c.Notes[i].At == c.w.now; i-- {
		if note := &c.Notes[i]; note.Node == uint8(n.id) && note.What == raft.EventTransferStarted.String() {
			note.Reason = why.String()
			return
		}
	}
}

// performing records an action. Its note precedes the notes of its immediate effects.
func (c *camera) performing(a *Action) (done func()) {
	who, first := c.number(a.Who), len(c.Notes)
	note := Note{Kind: NoteAction, Node: who, Text: a.Text(), Words: a.Words(c.number)}
	verb := a.Verb
	return func() {
		switch verb {
		case "rot", "misplace", "lose", "shorten", "cut-log":
			c.corrupt[raft.NodeID(who)] = true
		case "wipe", "replace-disk", "restore":
			c.forgetDamage(raft.NodeID(who))
		}
		effects := slices.Clone(c.Notes[first:])
		c.Notes = c.Notes[:first]
		c.note(note)
		for _, effect := range effects {
			effect.Event = c.w.trace.events
			c.Notes = append(c.Notes, effect)
		}
	}
}

// number returns the member that a Target identifies now, or 0.
func (c *camera) number(t Target) uint8 {
	if n := c.w.target(t); n != nil {
		return uint8(n.id)
	}
	return uint8(t.ID)
}

// corrupting marks the entries of a batch that is about to be damaged on a member's disk.
func (c *camera) corrupting(n *Node, batch int) {
	if list, _ := n.damage.payloads(); batch < len(list) {
		for i := list[batch].first; i <= list[batch].last; i++ {
			c.rotten[n.id] = append(slices.Clone(c.rotten[n.id]), uint64(i))
		}
	}
	c.look(n)
}

func (c *camera) forgetDamage(id raft.NodeID) {
	delete(c.rotten, id)
	delete(c.corrupt, id)
}

// damageFound records that a starting process can't open its data. entries is the number of corrupt entries, if any.
func (c *camera) damageFound(n *Node, entries int) {
	switch {
	case entries == 1:
		n.noteFault("finds a corrupt entry in its WAL as it starts, and needs an intact copy")
	case entries > 1:
		n.noteFault(fmt.Sprintf("finds %d corrupt entries in its WAL as it starts, and needs intact copies", entries))
	default:
		n.noteFault("finds that it can't trust its data as it starts, and needs its peers")
	}
	c.repairing[n.id] = n.epoch
}

// started records how a process has dealt with the damage that it found.
func (c *camera) started(n *Node, s *recovery.Started) {
	repair := func(text string) { c.note(Note{Kind: NoteRepair, Node: uint8(n.id), Text: text}) }
	found := s.Replica.Recovered()
	switch {
	case s.Rejoined:
		repair("rejoins the cluster as a learner with an empty log")
	case c.repairing[n.id] == n.epoch:
		repair("has fetched intact copies from its peers, and can start")
	case len(found.Damage) > 0:
		n.noteFault("finds damage on its disk as it starts, but has lost no data that it needs")
	}
	if found.Torn != nil {
		repair("discards a torn write at the end of its WAL")
	}
	c.forgetDamage(n.id)
	c.look(n)
}

// noteDamage records the damage that a running member has found or repaired in a step.
func (c *camera) noteDamage(n *Node, out *replica.Output) {
	for _, d := range out.Damage {
		switch {
		case strings.HasSuffix(d.File, ".snap"):
			n.noteFault("finds that it can't read one of its snapshots")
		case !c.corrupt[n.id] && c.repairing[n.id] == n.epoch:
			n.noteFault("keeps the old corrupt bytes in its WAL until a snapshot replaces them")
		case d.Last >= d.First && d.Last > 0:
			n.noteFault(fmt.Sprintf("finds corrupt data in its WAL, at %s", entriesWords(d.First, d.Last)))
		default:
			n.noteFault("finds corrupt data in its WAL")
		}
	}
	if h := out.Healed; h.Places > 0 {
		text := fmt.Sprintf("has repaired its disk: a snapshot up to entry %d replaces the corrupt data", h.Snapshot.Index)
		c.note(Note{Kind: NoteRepair, Node: uint8(n.id), Text: text})
		c.forgetDamage(n.id)
	}
}
