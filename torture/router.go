package torture

import (
	"io"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/faultnet"
)

// packetMax is the largest packet that a device takes: that of a jumbo frame, so that this process handles fewer
// packets.
const packetMax = 9000

// queuePackets bounds the packets in flight in one direction, as the queue of a real link is bounded; further ones are
// lost.
const queuePackets = 512

// router carries IP packets between the devices of members and of this process, which have neighbouring addresses: each
// packet goes to the device that its last byte names. It is where packets of a cut direction vanish.
//
//	n1's namespace        this process          n2's namespace
//	TCP ─ device ──▶ read ─ queue 1→2 ─ write ──▶ device ─ TCP
//
// The kernel's own ways to delay packets are missing in some kernels (netem) or need a tool of the distribution
// (nftables). TUN devices are in all of them, and the router behaves the same everywhere.
type router struct {
	*faultnet.Conditions
	first   byte // last byte of the first device's address
	devices []io.ReadWriteCloser
	member  func(device int) int // thisProcess for its own device
	queues  map[direction]chan delayedPacket
	done    chan struct{}
	running sync.WaitGroup

	flowsMu sync.Mutex
	flows   map[flow]int      // by connection: breaks of its pair of members when it began
	breaks  map[direction]int // how often HangUp broke the connections of a pair of members; see pairOf
}

// delayedPacket is a packet in flight.
type delayedPacket struct {
	bytes []byte
	due   time.Time
}

func newRouter(first byte, devices []io.ReadWriteCloser, member func(device int) int) *router {
	r := &router{Conditions: faultnet.NewConditions(), first: first, devices: devices, member: member,
		queues: map[direction]chan delayedPacket{}, done: make(chan struct{}), flows: map[flow]int{}, breaks: map[direction]int{}}
	for from := range devices {
		for to := range devices {
			if from != to {
				line := make(chan delayedPacket, queuePackets)
				r.queues[direction{From: from, To: to}] = line
				r.running.Go(func() { r.deliver(direction{From: member(from), To: member(to)}, line, devices[to]) })
			}
		}
	}
	for from := range devices {
		r.running.Go(func() { r.receive(from) })
	}
	return r
}

// Close ends the router and its devices.
func (r *router) Close() {
	close(r.done)
	for _, d := range r.devices {
		d.Close()
	}
	r.running.Wait()
}

// receive routes the packets that a device sends, until it is closed.
func (r *router) receive(from int) {
	buffer := make([]byte, packetMax)
	for {
		n, err := r.devices[from].Read(buffer)
		if err != nil {
			return
		}
		r.route(from, slices.Clone(buffer[:n]))
	}
}

// route puts a packet on its queue, or resets its connection if that is broken.
func (r *router) route(from int, packet []byte) {
	to, ok := destination(packet, r.first)
	if !ok || to >= len(r.devices) || to == from {
		return
	}
	d := direction{From: r.member(from), To: r.member(to)}
	if d.From >= 0 && d.To >= 0 && r.broken(d, packet) {
		r.reset(from, to, packet)
		return
	}
	select {
	case r.queues[direction{From: from, To: to}] <- delayedPacket{packet, time.Now().Add(r.Delay(d))}:
	default:
	}
}

// deliver writes a queue's packets to their device, each when it is due. A packet that is due while the direction is
// cut is lost.
func (r *router) deliver(d direction, line <-chan delayedPacket, to io.Writer) {
	for {
		select {
		case one := <-line:
			if wait := time.Until(one.due); wait > 0 {
				select {
				case <-time.After(wait):
				case <-r.done:
					return
				}
			}
			if !r.IsCut(d) {
				_, _ = to.Write(one.bytes) // a packet that the device refuses is lost
			}
		case <-r.done:
			return
		}
	}
}

// HangUp breaks all connections between a member and the others, each at its next packet.
func (r *router) HangUp(member int) {
	r.flowsMu.Lock()
	defer r.flowsMu.Unlock()
	for i := range r.devices {
		if other := r.member(i); other >= 0 && other != member {
			r.breaks[pairOf(direction{From: member, To: other})]++
		}
	}
}

// broken reports whether a packet's connection is to be reset: because HangUp broke it or because its direction is
// severed.
func (r *router) broken(d direction, packet []byte) bool {
	s, ok := parseSegment(packet)
	if !ok {
		return false
	}
	if r.IsSevered(d) {
		return s.flags&flagRST == 0
	}
	if r.IsCut(d) {
		return false
	}
	r.flowsMu.Lock()
	defer r.flowsMu.Unlock()
	breaks, key := r.breaks[pairOf(d)], s.flow()
	if s.flags&(flagSYN|flagACK) == flagSYN {
		r.flows[key] = breaks
		return false
	}
	began, known := r.flows[key]
	if s.flags&flagRST != 0 || known && began < breaks {
		delete(r.flows, key)
	}
	return known && began < breaks && s.flags&flagRST == 0
}

// reset ends a packet's connection at both ends.
func (r *router) reset(from, to int, packet []byte) {
	s, _ := parseSegment(packet)
	_, _ = r.devices[from].Write(s.resetForSender())
	if s.flags&flagSYN == 0 {
		_, _ = r.devices[to].Write(s.resetForReceiver())
	}
}

func pairOf(d direction) direction { return direction{From: min(d.From, d.To), To: max(d.From, d.To)} }
