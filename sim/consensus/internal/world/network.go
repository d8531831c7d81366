package world

import (
	"io"

	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/internal/capacity"
	"github.com/holdfast-db/holdfast/sim/internal/random"
	"github.com/holdfast-db/holdfast/sim/laboratory/value"
)

// network holds the links between members.
type network struct {
	links [][]link // by the IDs-1 of sender and receiver
	// healed ends the plan's loss, duplication and reordering.
	healed bool
	// effects counts the messages and writes since effectsFrom.
	effects, effectsFrom int64
	// toSelf counts the messages in flight from a member to itself.
	toSelf int
}

// link is one direction between two members.
type link struct {
	random              random.Stream
	distance, delayMean int64
	throttle            capacity.Throttle
	// cuts counts the active faults that cut the link. uncuts counts the "uncut" actions, which void earlier cuts.
	cuts, uncuts int
	// slow is added to every message, and late to the next message.
	slow, late, lossPercent, cloggedUntil int64
	lastArrival, lastDuplicate            int64
	// lastSent is the time of the last message. answered is the value of lastSent when a message last came back.
	lastSent, answered int64
}

// message is immutable; every delivery copies the body.
type message struct {
	from, to   *member
	body       any
	sent, size int64
	kind, text string // only with a trace or a film
	omitted    bool   // from both, see inStorm
}

func (w *World) connect() {
	for _, from := range w.members {
		var row []link
		for _, to := range w.members {
			row = append(row, link{random: w.stream("link", 10*from.id+to.id), distance: w.script.RoundTrip(from.region, to.region) / 2, delayMean: from.traits().delayMean})
		}
		w.net.links = append(w.net.links, row)
	}
}

func (w *World) link(from, to *member) *link { return &w.net.links[from.id-1][to.id-1] }

func (w *World) send(p *process, to *member, body any) {
	m, digest := &message{from: p.member, to: to, body: body, sent: w.now}, value.DigestOf(body)
	w.trace.Add(digest.Hash + uint64(to.id))
	if m.omitted = w.inStorm(); !m.omitted && (w.tracing() || w.film != nil) {
		m.kind, m.text = value.Kind(body), value.Text(body)
		w.tracef(p.number(), "sends to n%d: %s", to.id, m.text)
	}
	if to == p.member {
		p.sendToSelf(m)
		return
	}
	p.raft.sent = true
	w.meter.Messages++
	m.size = p.sizeOf(body, digest.Size)
	w.meter.MessageBytes += m.size
	if !p.capacity.Send(m.size, func() { w.depart(m) }) {
		w.drop(m)
	}
}

// depart puts a message on its link.
func (w *World) depart(m *message) {
	l := w.link(m.from, m.to)
	l.lastSent = w.now
	if w.manual.on && l.cuts == 0 {
		w.manual.track(m, w.film.frame(m, -1))
		return
	}
	if l.cuts > 0 || l.random.Chance(int(min(l.lossPercent, 100))*10_000) || w.strikes(l, w.plan.dropPPM) || l.throttle.Full(w.now) {
		w.drop(m)
		return
	}
	held := l.throttle.Hold(w.now, m.size)
	if held > capacity.DelayMax {
		w.drop(m)
		return
	}
	m.to.history.keep(m)
	delay := w.travel(l, held)
	w.transmit(m, l, delay)
	// Without the limit of one duplicate per tick, a long exchange of requests and replies would grow exponentially.
	if w.strikes(l, w.plan.dupPPM) && w.now >= l.lastDuplicate+w.plan.tick {
		l.lastDuplicate = w.now
		w.transmit(m, l, delay+l.random.Between(0, random.Pick(l.random, w.plan.delayMean, w.plan.slowMax)))
	}
}

func (w *World) drop(m *message) {
	w.film.frame(m, -1)
	w.traceLoss(m)
}

func (p *process) sendToSelf(m *message) {
	w, delay := p.w, int64(1)
	w.net.toSelf++
	if w.manual.on {
		delay = 0
	}
	w.after(delay, func() {
		w.net.toSelf--
		p.receive(m)
	})
}

// strikes decides whether one of the plan's background faults affects a message.
func (w *World) strikes(l *link, ppm int64) bool { return !w.net.healed && l.random.Chance(int(ppm)) }

// travel returns the delay of the link's next message, which a throttle holds for the given time.
func (w *World) travel(l *link, held int64) int64 {
	delay := w.plan.delayMin + l.random.Around(l.delayMean) + l.distance + l.slow + l.late + max(held, l.cloggedUntil-w.now)
	l.late = 0
	if l.distance+l.slow > 0 {
		delay += w.lateness(l.random)
	}
	if w.script.Ordered || w.net.healed || !w.plan.allows(faultDelay) {
		delay = max(delay, l.lastArrival-w.now)
		l.lastArrival = w.now + delay
	}
	if w.strikes(l, w.plan.slowPPM) {
		delay += l.random.Between(0, w.plan.slowMax)
	}
	return delay
}

// transmit delivers a message after the delay, unless its receiver is down or l, which may be nil, is cut by then.
func (w *World) transmit(m *message, l *link, delay int64) {
	frame := w.film.frame(m, w.now+delay)
	flight := w.manual.track(m, frame)
	w.after(delay, func() {
		if flight != nil {
			flight.ended = true
		}
		if m.to.up() && (l == nil || l.cuts == 0) {
			back := w.link(m.to, m.from)
			back.answered = back.lastSent
			m.to.capacity.Receive(m.size, func() { m.to.proc.receive(m) })
			return
		}
		w.film.lose(frame)
		w.traceLoss(m)
	})
}

func (w *World) traceLoss(m *message) {
	if w.tracing() && !m.omitted {
		w.tracef(m.to.number(), "misses the %s from n%d", m.kind, m.from.id)
	}
}

func (p *process) receive(m *message) {
	p.whenRunning(func() {
		if w := p.w; w.tracing() && !m.omitted {
			w.tracef(p.number(), "receives from n%d after %s: %s", m.from.id, duration(w.now-m.sent), m.text)
		}
		p.call(Call{MethodReceive, uint64(m.from.id), m.body})
	})
}

const floodPeriod = 100 * millisecond

func (w *World) stormEffects() int64 { return int64(1000 + 4*len(w.members)*len(w.clients.requests)) }

// inStorm reports that the current period has too many messages to describe, because their text would take longer than
// a grader allows. A plain trace that has a reader stays complete.
func (w *World) inStorm() bool {
	return (w.setup.Variables || w.setup.Trace == io.Discard) && w.net.effects > w.stormEffects() && w.now < w.net.effectsFrom+floodPeriod
}

// checkFlood stops a protocol whose messages or writes multiply, before they exhaust the memory.
func (w *World) checkFlood(p *process, last any) {
	const period, perMember = floodPeriod, 10_000
	n, members := &w.net, int64(len(w.members))
	if w.now >= n.effectsFrom+period {
		n.effects, n.effectsFrom = 0, w.now
	}
	if w.setup.Variables && n.effects == w.stormEffects() {
		w.note(sim.Note{Kind: sim.NoteDecision, Node: p.number(), Text: "is in a storm of messages; up to 100ms of messages and changes are not shown or counted"})
	}
	limit := members * (perMember + 4*members*int64(len(w.clients.requests)))
	limit += w.plan.snapshotBytesMax / 4 // for chunks
	if n.effects++; n.effects > limit {
		w.aboutStall(w.laggard(w.members), max(0, n.effectsFrom-period)).fail(CheckFlood, p.member, "The members produced more than %d messages and writes within %s; the last was of type %s, from member %d in %s. Look for a loop, or for messages that trigger each other without end.",
			limit, duration(period), value.Kind(last), p.id, p.method)
	}
}

// historyMax bounds each list of a history.
const historyMax = 64

// history holds old messages to one member, for the actions "replay" and "late-replies".
type history struct {
	recent [historyMax]*message
	count  int
	// replies has the last message of each sender and type from each term in which the member was not a follower.
	replies []reply
}

type reply struct {
	*message
	term uint64
}

func (h *history) keep(m *message) {
	h.recent[h.count%historyMax] = m
	h.count++
	term := m.to.view.Term
	if !m.to.up() || m.to.proc.viewer == nil {
		term = uint64(m.to.w.successions)
	} else if m.to.is(consensus.Follower) {
		return
	}
	for i := len(h.replies) - 1; i >= 0 && h.replies[i].term == term; i-- {
		if r := &h.replies[i]; r.from == m.from && sameType(r.body, m.body) {
			r.message = m
			return
		}
	}
	h.replies = append(h.replies[max(0, len(h.replies)+1-historyMax):], reply{m, term})
}
