package world

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/laboratory/value"
)

// commonLog is the one sequence of commands that all members must apply. The first member to apply an index defines
// its command. Because every member is checked against this log, a state machine is just an index into it.
//
// The log also gives the order of a linearization, so the check needs no search. A write is acknowledged only after all
// lower indexes are defined, so a later write has a higher index. It remains to check that a read doesn't return an
// older version than a request on its key that had completed before the read began.
type commonLog struct {
	slots []slot // by index-1
	keys  map[string]*keyHistory
	// stateBytes is the least size of a snapshot.
	stateBytes int
}

type slot struct {
	command consensus.Command
	request *request // nil for a no-op
	by      *process
	at      int64
	digest  value.Digest // of the log up to this slot
}

type keyHistory struct {
	versions []uint64 // the indexes of the writes
	floor    *request // the first completed request with the highest version
}

func (l *commonLog) last() uint64          { return uint64(len(l.slots)) }
func (l *commonLog) at(index uint64) *slot { return &l.slots[index-1] }

func (l *commonLog) key(name string) *keyHistory {
	if l.keys == nil {
		l.keys = map[string]*keyHistory{}
	}
	if l.keys[name] == nil {
		l.keys[name] = &keyHistory{}
	}
	return l.keys[name]
}

// version returns the index of the key's last write up to an index, or 0.
func (l *commonLog) version(key string, applied uint64) uint64 {
	versions := l.key(key).versions
	if n, _ := slices.BinarySearch(versions, applied+1); n > 0 {
		return versions[n-1]
	}
	return 0
}

func (l *commonLog) valueOf(version uint64) string {
	if version == 0 {
		return "none"
	}
	return l.at(version).request.value
}

// state returns the snapshot of the state machine at an index.
func (l *commonLog) state(index uint64) []byte {
	if index == 0 {
		return nil
	}
	state := fmt.Appendf(nil, "state at index %d, %08x", index, l.at(index).digest.Hash>>32)
	return bytes.Repeat(state, 1+l.stateBytes/len(state))
}

func (l *commonLog) add(s slot) {
	if l.last() > 0 {
		s.digest = l.at(l.last()).digest
	}
	s.digest.AddString(string(s.command))
	l.slots = append(l.slots, s)
	if r := s.request; r != nil && r.index == 0 {
		r.index = l.last()
		if !r.isRead() {
			k := l.key(r.key)
			r.version, k.versions = r.index, append(k.versions, r.index)
		}
	}
}

func (l *commonLog) noteCompleted(r *request) {
	if k := l.key(r.key); k.floor == nil || r.version > k.floor.version {
		k.floor = r
	}
}

func commandText(c consensus.Command) string {
	if c == consensus.NoOp {
		return "a no-op"
	}
	if short := strings.TrimRight(string(c), padding); len(short) < len(c) {
		return fmt.Sprintf("%q (%d bytes)", value.Shorten(short), len(c))
	}
	return strconv.Quote(value.Shorten(string(c)))
}

// apply checks and performs Host.Apply.
func (w *World) apply(p *process, index uint64, command consensus.Command) {
	switch {
	case index != p.applied+1:
		w.fail(CheckApplyOrder, p.member, "Member %d applied index %d, but its state machine needs index %d next. After each start, a member applies every index once and in order, from 1 or from a restored snapshot.", p.id, index, p.applied+1)
	case index > w.log.last():
		w.extendLog(p, command)
	case command != w.log.at(index).command:
		w.failAgreement(p, index, command)
	}
	if w.failure != nil {
		return
	}
	p.applied = index
	switch r := w.log.at(index).request; {
	case r == nil || r.holder != p:
	case r.isRead():
		w.serveRead(r, index)
	default:
		w.respond(r, sim.AnswerOK)
	}
}

func (w *World) extendLog(p *process, command consensus.Command) {
	r, led := w.clients.byCommand[command], p.leads()
	if r == nil && command != consensus.NoOp {
		w.fail(CheckValidity, p.member, "Member %d applied %s at index %d, but no client proposed that command. A protocol's own entries must be applied as consensus.NoOp.", p.id, commandText(command), p.applied+1)
		return
	}
	w.log.add(slot{command: command, request: r, by: p, at: w.now})
	if p.viewer == nil && !led {
		w.noteLeader(p.member)
	}
}

// failAgreement reports a second command at an index. If every member that applied the first command has crashed
// since, the failure is one of durability.
func (w *World) failAgreement(p *process, index uint64, command consensus.Command) {
	first, check := w.log.at(index), CheckAgreement
	text := fmt.Sprintf("Member %d applied %s at index %d, where member %d had applied %s at %s.", p.id, commandText(command), index, first.by.id, commandText(first.command), duration(first.at))
	if !slices.ContainsFunc(w.members, func(m *member) bool { return m.applied() >= index }) {
		check, text = CheckDurability, text+" Every member that applied the earlier command has crashed since: the command was not stored durably, or was overwritten."
	}
	if r := first.request; r != nil && r.answer == sim.AnswerOK {
		text += " Its client had received an acknowledgement."
	}
	w.film.disagree(p, command)
	w.aboutEntry(index).fail(check, p.member, "%s", text)
}

// restore checks and performs Host.Restore.
func (w *World) restore(p *process, index uint64, state []byte) {
	switch original := w.original(index, state); {
	case index < p.applied:
		w.fail(CheckSnapshot, p.member, "Member %d restored a snapshot at index %d after it had applied index %d, so its state machine went back in time.", p.id, index, p.applied)
	case w.plan.snapshotBytes+w.plan.snapshotBytesMax > 0 && original != nil && len(state) != len(original):
		w.fail(CheckSnapshot, p.member, "Member %d restored a snapshot at index %d with %d bytes, but the state at that index has %d bytes.", p.id, index, len(state), len(original))
	case w.plan.snapshotBytesMax > 0 && original != nil && !bytes.Equal(state, original):
		at := 0
		for state[at] == original[at] {
			at++
		}
		w.fail(CheckSnapshot, p.member, "Member %d restored a snapshot at index %d that differs from the state at that index at byte %d of %d.", p.id, index, at, len(state))
	case index > 0 && original == nil || !bytes.Equal(state, original):
		w.fail(CheckSnapshot, p.member, "Member %d restored a snapshot at index %d with the state %q, which is not the state at that index.", p.id, index, value.Shorten(string(state)))
	default:
		p.applied, p.snapshotAt = index, index
		if p.method != MethodStart {
			w.count[countInstalls]++
		} else {
			w.count[countRestores]++
		}
	}
}

// serveRead responds to a read from the state at an index.
func (w *World) serveRead(r *request, applied uint64) {
	r.version = w.log.version(r.key, applied)
	if f := r.floor; f != nil && r.version < f.version {
		verb := "acknowledged"
		if f.isRead() {
			verb = "returned"
		}
		w.about(subject{index: f.version, read: r}).fail(CheckLinearizability, r.target, "Member %d served a stale read of %s from its state at index %d. The read began at %s, after member %d had %s the write %s of index %d at %s.",
			r.target.id, r.key, applied, duration(r.began), f.target.id, verb, commandText(w.log.at(f.version).command), f.version, duration(f.finished))
	}
	w.respond(r, sim.AnswerOK)
}
