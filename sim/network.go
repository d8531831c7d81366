package sim

import (
	"bytes"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/sim/internal/capacity"
	"github.com/holdfast-db/holdfast/sim/internal/random"
	"github.com/holdfast-db/holdfast/transport"
)

// maxMembers is the highest member ID. machinesMax is a lower limit for faults that add running members.
const (
	maxMembers  = 96
	machinesMax = 24
)

// network carries frames between members as encoded bytes, so every run exercises the codec and its CRC.
type network struct {
	w     *World
	knobs NetKnobs
	draw  draw
	// cut counts the faults that block a directed link; 0: open.
	cut [maxMembers + 1][maxMembers + 1]int
	// slow adds a delay to a directed link.
	slow [maxMembers + 1][maxMembers + 1]int64
	// busy is when the last frame of an ordered link arrives.
	busy [maxMembers + 1][maxMembers + 1]int64
	// links holds the other faults of each directed link.
	links [maxMembers + 1][maxMembers + 1]link
	// misrouted[id], if not 0, is the member that receives the frames addressed to id.
	misrouted [maxMembers + 1]raft.NodeID
	past      past
	late      lateReplies
	delivered []*delivery // free for reuse
	// perfect is set after the heal. Frames are then only delayed.
	perfect bool
	// unlimited is set once the settings "bandwidth" and "cpu" have ended.
	unlimited bool
}

func newNetwork(w *World) *network {
	n := &network{w: w, knobs: w.plan.Net, draw: w.netDraw}
	n.drawLinks()
	n.addDistances(w.plan.stated)
	return n
}

func (n *network) open(from, to raft.NodeID) bool { return n.cut[from][to] == 0 }

// send passes a frame through the sender's CPU and network interface, and transmits the frame.
func (n *network) send(from, to raft.NodeID, frame []byte) {
	if to == 0 || int(to) > maxMembers || to == from {
		n.w.unsafe("S2 frames go to members", uint8(from), "frame addressed to the unknown member %d", to)
	}
	n.w.meter.noteMessage(frame)
	if sender := n.w.node(from); sender == nil || sender.capacity == nil { // spares random runs an allocation
		n.transmit(from, to, frame)
	} else if !sender.capacity.Send(int64(len(frame)), func() { n.transmit(from, to, frame) }) {
		n.w.sent(from, to, frame, -1)
	}
}

// transmit puts a frame on its link, where the frame may be dropped, delayed, duplicated or corrupted.
func (n *network) transmit(from, to raft.NodeID, frame []byte) {
	if n.w.plan.relay && !n.route(from, to, frame) {
		return
	}
	if !n.open(from, to) {
		n.w.count.add("frames cut off")
		n.w.sent(from, to, frame, -1)
		return
	}
	if !n.linked(from, to) {
		n.w.sent(from, to, frame, -1)
		return
	}
	n.past.note(pastFrame{from, to, frame, n.w.now})
	if !n.perfect && n.draw.Chance(n.knobs.DropPPM) {
		n.w.count.add("frames dropped")
		n.w.sent(from, to, frame, -1)
		return
	}
	if n.draw.Chance(n.links[from][to].lossPPM) {
		n.w.count.add("frames dropped in bursts")
		n.w.sent(from, to, frame, -1)
		return
	}
	n.carry(from, to, frame)
	if !n.perfect && n.draw.Chance(n.knobs.DupPPM) {
		n.w.count.add("frames duplicated")
		n.carry(from, to, frame)
	}
}

// linked reports whether the sender has a link to the receiver.
func (n *network) linked(from, to raft.NodeID) bool {
	sender, receiver := n.w.node(from), n.w.node(to)
	if sender == nil || receiver == nil {
		return true
	}
	if receiver.epoch == 0 {
		return false
	}
	if sender.monitor.sockets == nil && !sender.finds(receiver) {
		return false
	}
	if sender.connected(receiver) {
		return true
	}
	if sender.staysOn || receiver.staysOn {
		n.w.count.add("frames between a removed member and one that refuses it")
	}
	return false
}

func (n *network) carry(from, to raft.NodeID, frame []byte) {
	if n.links[from][to].full(n.w.now) {
		n.w.count.add("frames dropped behind a full link")
		n.w.sent(from, to, frame, -1)
		return
	}
	delay := n.delay(from, to, len(frame))
	if delay > backlogMax {
		n.w.count.add("frames longer under way than the link lives")
		return
	}
	if !n.perfect && n.draw.Chance(n.knobs.CorruptPPM) {
		if bad := n.misframe(frame); bad != nil && n.draw.Percent(30) {
			n.w.count.add("entries damaged before they were framed")
			n.w.sent(from, to, bad, delay)
			n.w.at(delay, eventFrame, uint8(to), func() { n.arriveMisframed(from, to, bad) })
			return
		}
		frame = n.corrupt(frame)
		n.w.count.add("frames corrupted")
		n.w.sent(from, to, frame, delay)
		n.w.at(delay, eventFrame, uint8(to), func() { n.arriveCorrupt(to, frame) })
		return
	}
	n.w.sent(from, to, frame, delay)
	d := n.newDelivery()
	d.from, d.to, d.frame, d.resets, d.sent = from, to, frame, n.links[from][to].resets, n.w.now
	n.w.at(delay, eventFrame, uint8(to), d.run)
}

// delivery is an intact frame in flight. Deliveries are reused, since a run has so many.
type delivery struct {
	from, to raft.NodeID
	frame    []byte
	resets   int // of the link when the frame was sent
	sent     int64
	run      func()
}

func (n *network) newDelivery() *delivery {
	if last := len(n.delivered) - 1; last >= 0 {
		d := n.delivered[last]
		n.delivered = n.delivered[:last]
		return d
	}
	d := &delivery{}
	d.run = func() { n.deliver(d) }
	return d
}

func (n *network) deliver(d *delivery) {
	if n.links[d.from][d.to].resets != d.resets {
		n.w.count.add("frames lost with their connection")
	} else {
		n.arrive(d.from, n.receiver(d.to, d.frame), d.frame, d.sent)
	}
	d.frame = nil
	n.delivered = append(n.delivered, d)
}

// delay draws how long a frame travels.
func (n *network) delay(from, to raft.NodeID, size int) int64 {
	l := &n.links[from][to]
	d := n.knobs.DelayMin + n.travel() + n.slow[from][to] + l.hold(n.w.now, size) + l.late
	l.late = 0
	if !n.perfect && n.draw.Chance(n.knobs.SlowPPM) {
		n.w.count.add("frames delayed long")
		d += n.draw.Between(0, n.knobs.SlowMax)
	}
	if n.slow[from][to] > 0 && n.w.now+d > n.busy[from][to] { // otherwise the frame queues behind a late frame
		d += n.w.lateness()
	}
	if n.knobs.Ordered {
		d = max(d, n.busy[from][to]-n.w.now)
		if d <= backlogMax { // a frame that never arrives delays no other frame
			n.busy[from][to] = n.w.now + d
		}
	}
	return d
}

// arrive delivers a frame. Unlike TCP, the network delivers frames to later processes, which
// Raft tolerates. It doesn't deliver them to a later disk, where terms can repeat.
func (n *network) arrive(from, to raft.NodeID, frame []byte, sent int64) {
	node := n.w.node(to)
	if node == nil || !node.up || sent < node.checker.disks.changedAt {
		return
	}
	if node.capacity == nil { // spares random runs an allocation
		n.accept(from, node, frame)
		return
	}
	node.capacity.Receive(int64(len(frame)), func() { n.accept(from, node, frame) })
}

// accept decodes a frame, and passes its event to the receiver.
func (n *network) accept(from raft.NodeID, node *Node, frame []byte) {
	to := node.id
	f, rest, err := transport.DecodeFrame(frame)
	if err != nil || len(rest) != 0 {
		n.w.unsafe("S2 frames decode", uint8(from), "an intact frame fails to decode: %v, %d bytes left", err, len(rest))
	}
	if sender := n.w.node(from); sender != nil {
		if sender != node && !sender.connected(node) {
			return
		}
		node.heardFrom(sender)
	}
	n.w.trace.mark(n.w.now, eventFrame, uint8(to), uint64(from), xxhash.Sum64(frame), uint64(f.Kind))
	if n.w.trace.verbose() {
		n.w.trace.line(n.w.now, eventFrame, uint8(to), "← n%d %s", from, frameText(f))
	}
	ev, err := replica.DecodeFrame(from, f)
	if err != nil {
		n.w.unsafe("S2 frames decode", uint8(from), "an intact frame fails to decode: %v", err)
	}
	node.admit(from, f, func() {
		n.w.arrived(from, node, f)
		n.w.observer.frameQueued(frame, ev)
		node.enqueue(ev)
	})
}

func frameText(f transport.Frame) string {
	if f.Kind != transport.KindRaft {
		return f.Kind.String()
	}
	m, err := transport.DecodeMessage(f.Payload)
	if err != nil {
		return err.Error()
	}
	return m.String()
}

// corrupt returns a damaged copy of a frame: with a changed bit, byte or length, truncated, or spliced with an earlier
// frame.
func (n *network) corrupt(frame []byte) []byte {
	c := bytes.Clone(frame)
	at := n.draw.IntN(len(c))
	switch n.draw.IntN(5) {
	case 0:
		c[at] ^= 1 << n.draw.IntN(8)
	case 1:
		c[at] ^= byte(n.draw.Between(1, 255))
	case 2:
		c[n.draw.IntN(4)] ^= byte(n.draw.Between(1, 255)) // the length field
	case 3:
		other := n.past.any(n.draw)
		c = append(c[:at], other[min(at, len(other)):]...)
		if len(c) > 0 && (bytes.HasPrefix(c, frame) || bytes.HasPrefix(c, other)) {
			c[0] ^= 1 // the splice left a valid frame
		}
	default:
		c = c[:at]
	}
	return c
}

// arriveCorrupt checks that the decoder rejects a corrupted frame.
func (n *network) arriveCorrupt(to raft.NodeID, frame []byte) {
	if _, _, err := transport.DecodeFrame(frame); err == nil {
		n.w.unsafe("S2 damaged frames are refused", uint8(to), "a corrupted frame of %d bytes passed its CRC check", len(frame))
	}
}

// block cuts or opens one direction of a link.
func (n *network) block(from, to raft.NodeID, by int) {
	if from != to {
		n.cut[from][to] += by
	}
}

// link holds the faults of one direction between two members, except for cuts and constant delays.
type link struct {
	lossPPM  int
	throttle capacity.Throttle
	// clogged is the time until which the link holds all frames back.
	clogged int64
	// late is an extra delay for the next frame.
	late int64
	// resets counts connection resets. A reset drops the frames in flight.
	resets int
	// uncuts counts the actions "uncut": each has ended all earlier cuts of this link.
	uncuts int
	// firewalls counts the faults that block the connections dialed in this direction.
	firewalls int
}

// backlogMax limits the delay of one frame.
const backlogMax = capacity.DelayMax

// full reports whether the link's queue is full.
func (l *link) full(now int64) bool { return l.throttle.Full(now) }

// hold queues size bytes on the link, and returns their delay, µs.
func (l *link) hold(now int64, size int) int64 {
	return max(l.clogged-now, l.throttle.Hold(now, int64(size)))
}

// The distributions of frame latency.
const (
	delayExponential = "exponential"
	delayFixed       = "fixed"
	delayBimodal     = "bimodal"
	delayHeavyTail   = "heavy-tail"
)

var delayShapes = []string{delayExponential, delayFixed, delayBimodal, delayHeavyTail}

// travel draws a frame's latency, without the faults of its link.
func (n *network) travel() int64 {
	mean := n.knobs.DelayMean
	switch n.knobs.DelayShape {
	case delayFixed:
		return mean
	case delayBimodal:
		if n.draw.Percent(10) {
			return 10*mean + n.draw.Between(0, mean)
		}
		return n.draw.Between(0, mean)
	case delayHeavyTail:
		// Pareto with exponent 1.5 and mean 3 × its least value.
		return int64(min(float64(mean)/3*random.Pareto(1-n.draw.Float64()), n.tail(mean)))
	}
	return n.draw.Around(mean)
}

// tail returns the maximum of the heavy-tailed distribution. After the faults it is well below an election timeout, as
// Raft requires (§5.6). On an ordered link, one slower frame could depose a correct leader.
func (n *network) tail(mean int64) float64 {
	most := 100 * mean
	if n.perfect {
		most = min(most, max(mean, int64(n.w.plan.Raft.ElectionTicks)*n.w.plan.Raft.TickMicros/4))
	}
	return float64(most)
}

// lastArrival returns when the last frame in flight on any ordered link arrives.
func (n *network) lastArrival() (at int64) {
	for from := range n.busy {
		at = max(at, slices.Max(n.busy[from][:]))
	}
	return at
}

// heal stops the random frame faults, clogs and throttles. Frames in flight keep their delays, and on an ordered link
// they still delay later frames.
func (n *network) heal() {
	n.perfect = true
	for from := range n.links {
		for to := range n.links[from] {
			n.links[from][to].clogged = 0
			n.links[from][to].throttle.Clear()
		}
	}
}

// drawLinks gives each directed link a constant random delay.
func (n *network) drawLinks() {
	if n.knobs.Asymmetry == 0 {
		return
	}
	for from := range n.slow {
		for to := range n.slow[from] {
			n.slow[from][to] = n.draw.Between(0, n.knobs.Asymmetry)
		}
	}
}

// receiver returns the member that receives a frame addressed to the member to, or 0. Only Raft messages are misrouted,
// because they name their recipient. Other frames rely on the handshake (transport.Hello), which would fail.
func (n *network) receiver(to raft.NodeID, frame []byte) raft.NodeID {
	other := n.misrouted[to]
	if other == 0 {
		return to
	}
	f, _, err := transport.DecodeFrame(frame)
	if err != nil || f.Kind != transport.KindRaft {
		return 0
	}
	n.w.count.add("frames delivered to the wrong member")
	return other
}

// past keeps a sample of the sent frames for replay. It keeps all recent forwarded requests, because they are rare, and
// a late duplicate must not take effect twice.
type past struct {
	frames [512]pastFrame
	kept   int
	seen   int
	asked  []pastFrame // the last askedMax, oldest first
}

// askedMax limits the forwarded requests in past. They span several seconds, so a replayed request can predate a
// snapshot.
const askedMax = 2048

type pastFrame struct {
	from, to raft.NodeID
	bytes    []byte
	sent     int64 // µs
}

// One in pastEvery frames is kept, so that the sample spans several election timeouts.
const pastEvery = 5

func (p *past) note(f pastFrame) {
	if transport.KindOf(f.bytes) == transport.KindForward {
		if p.asked = append(p.asked, f); len(p.asked) > askedMax {
			p.asked = append(p.asked[:0:0], p.asked[askedMax/2:]...)
		}
		return
	}
	if p.seen++; p.seen%pastEvery == 0 {
		p.frames[p.kept%len(p.frames)] = f
		p.kept++
	}
}

// any draws one of the frames; nil if there is none yet.
func (p *past) any(d draw) []byte {
	if p.kept == 0 {
		return nil
	}
	return p.frames[d.IntN(min(p.kept, len(p.frames)))].bytes
}

// askedOf lists the forwarded requests that a member sent or received, oldest
// first.
func (p *past) askedOf(id raft.NodeID) (list []pastFrame) {
	for _, f := range p.asked {
		if f.from == id || f.to == id {
			list = append(list, f)
		}
	}
	return list
}

// of lists the frames that a member sent or received, oldest first.
func (p *past) of(id raft.NodeID) (list []pastFrame) {
	for i := max(0, p.kept-len(p.frames)); i < p.kept; i++ {
		if f := p.frames[i%len(p.frames)]; f.from == id || f.to == id {
			list = append(list, f)
		}
	}
	return list
}

// replay delivers old frames once more, each to its receiver.
func (n *network) replay(id raft.NodeID, times int64) int {
	list, asked := n.past.of(id), n.past.askedOf(id)
	if len(list) == 0 {
		return 0
	}
	for range times {
		f := list[n.draw.IntN(len(list))]
		if len(asked) > 0 && n.draw.Percent(50) {
			f = asked[n.draw.IntN(len(asked))]
		}
		if n.open(f.from, f.to) {
			n.w.at(n.draw.Between(1, 20*millisecond), eventFrame, uint8(f.to), func() { n.arrive(f.from, f.to, f.bytes, f.sent) })
			n.w.count.add("frames replayed")
		}
	}
	return len(list)
}

// Data that is corrupted in the sender's memory gets a valid frame CRC. The receiver must detect the corruption with
// the end-to-end checksums of entries and snapshots.

// misframe returns the frame of a message whose entries were damaged before it
// was encoded; nil if it has none.
func (n *network) misframe(frame []byte) []byte {
	f, _, err := transport.DecodeFrame(frame)
	if err != nil || f.Kind != transport.KindRaft {
		return nil
	}
	m, err := transport.DecodeMessage(f.Payload)
	if err != nil || len(m.Entries) == 0 {
		return nil
	}
	m.Entries = slices.Clone(m.Entries)
	n.corruptEntry(m.Entries)
	for i := range m.Entries {
		m.Entries[i].Index = m.Prev.Index + 1 + raft.Index(i) // the receiver derives indexes from positions
	}
	return transport.AppendMessageFrame(nil, &m)
}

// corruptEntry changes the payload, term, type or position of one entry.
func (n *network) corruptEntry(es []raft.Entry) {
	e := &es[n.draw.IntN(len(es))]
	switch k := n.draw.IntN(4); {
	case k == 0 && len(e.Data) > 0:
		e.Data = bytes.Clone(e.Data)
		e.Data[n.draw.IntN(len(e.Data))] ^= 1 << n.draw.IntN(8)
	case k == 1:
		e.Term ^= 1 << n.draw.IntN(3)
	case k == 2 && len(es) > 1:
		es[0], es[1] = es[1], es[0]
	default:
		e.Type = (e.Type + 1 + raft.EntryType(n.draw.IntN(2))) % (raft.EntryConfig + 1)
	}
}

// arriveMisframed checks that the entry's own CRC reveals the damage.
func (n *network) arriveMisframed(from, to raft.NodeID, frame []byte) {
	f, _, err := transport.DecodeFrame(frame)
	if err == nil {
		_, err = replica.DecodeFrame(from, f)
	}
	if err == nil {
		n.w.unsafe("S2 damaged entries are refused", uint8(to), "a message from n%d with a corrupted entry was accepted", from)
	}
}

// corruptChunk corrupts a snapshot chunk before it is framed, with a flipped bit or the previous chunk's bytes. The
// receiver must then reject the stream.
func (s *outgoing) corruptChunk(chunk []byte) {
	before, d := bytes.Clone(chunk), s.from.w.net.draw
	if len(s.before) > 0 && d.Percent(50) {
		copy(chunk, s.before)
	} else {
		chunk[d.IntN(len(chunk))] ^= 1 << d.IntN(8)
	}
	if !bytes.Equal(before, chunk) {
		s.tainted = true
		s.from.w.count.add("chunks damaged before they were framed")
	}
}
