package world

import (
	"fmt"
	"math/rand/v2"

	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/laboratory/value"
)

// effectsMax bounds the calls of the Host in one call of a Node, apart from an allowance for each request.
const effectsMax = 200_000

// enter begins every method of the Host, and reports whether the method should take effect.
func (p *process) enter() bool {
	w := p.w
	if w.calling.Load() != p {
		w.strayCall.Store(true)
		return false
	}
	if p.effects++; p.effects > effectsMax+4*w.plan.nodes*len(w.clients.requests) {
		w.fail(CheckHang, p.member, "Member %d called its Host more than %d times without returning from %s. Look for an endless loop.", p.id, effectsMax, p.method)
		w.stopIfFailed()
	}
	return w.failure == nil
}

// copyIn copies a message or a record from the Node. It returns nil after a failure.
func (p *process) copyIn(method string, v any) any {
	c, err := value.Copy(v)
	if err != nil {
		p.w.fail(CheckInterface, p.member, "Member %d passed a value of type %T to %s that can't be copied, because %v. Pass plain data.", p.id, v, method, err)
		return nil
	}
	p.w.checkFlood(p, c)
	return c
}

// copyOut copies a value that copyIn has accepted.
func copyOut(v any) any {
	c, _ := value.Copy(v)
	return c
}

func (p *process) Send(to consensus.ID, message any) {
	if !p.enter() {
		return
	}
	if w := p.w; to < 1 || int(to) > len(w.members) {
		w.fail(CheckInterface, p.member, "Member %d sent a message of type %T to member %d, but the members are 1 to %d.", p.id, message, to, len(w.members))
	} else if body := p.copyIn("Send", message); body != nil {
		w.send(p, w.members[to-1], body)
	}
}

func (p *process) Write(record any) uint64   { return p.write("Write", record, false) }
func (p *process) Replace(record any) uint64 { return p.write("Replace", record, true) }

func (p *process) write(method string, record any, replaces bool) uint64 {
	if !p.enter() {
		return 0
	}
	if record = p.copyIn(method, record); record == nil {
		return 0
	}
	p.written++
	if replaces {
		p.w.count[countReplacements]++
	}
	p.disk.unsynced = append(p.disk.unsynced, Write{record, replaces})
	if p.w.plan.disk != nil {
		p.unsyncedBytes += p.sizeOf(record, value.DigestOf(record).Size)
	}
	p.w.trace.Add(p.written)
	if p.w.tracing() {
		p.w.tracef(p.number(), "write %d: %s %s", p.written, method, value.Text(record))
	}
	return p.written
}

func (p *process) Apply(index uint64, command consensus.Command) {
	if !p.enter() {
		return
	}
	p.w.trace.AddString(string(command))
	if p.w.tracing() {
		p.w.tracef(p.number(), "applies %s at index %d", commandText(command), index)
	}
	p.w.apply(p, index, command)
}

func (p *process) Restore(index uint64, state []byte) {
	if p.enter() {
		p.w.trace.Add(index)
		p.w.tracef(p.number(), "restores the snapshot at index %d", index)
		p.w.restore(p, index, state)
	}
}

func (p *process) ServeRead(id uint64) {
	if !p.enter() {
		return
	}
	w := p.w
	w.trace.Add(id)
	if id == 0 || id > uint64(len(w.clients.requests)) || !w.clients.requests[id-1].isRead() {
		w.fail(CheckInterface, p.member, "Member %d called ServeRead(%d), but no call of Read had that id.", p.id, id)
	} else if r := w.clients.requests[id-1]; r.holder == p {
		w.serveRead(r, p.applied)
	}
}

func (p *process) Rand() *rand.Rand { return p.nodeRandom.Rand }

func (p *process) Logf(format string, args ...any) {
	if w := p.w; p.enter() && (w.tracing() || w.film != nil) {
		w.note(sim.Note{Kind: sim.NoteDecision, Node: p.number(), Text: fmt.Sprintf(format, args...)})
	}
}
