package replica

import "math"

// pendingSlots is the maximum span of sequence numbers of local requests in flight. It equals the size
// of the state machine's deduplication window, so a pending request is always inside that window.
const pendingSlots = 1 << 16

// pending holds the local requests that have been proposed or forwarded and whose outcome isn't known yet.
//
// Sequence numbers are assigned in order, so the table is a ring
// buffer indexed by seq modulo its size. The size doubles as needed, up to pendingSlots.
//
// Invariants:
//  1. Every waiting request has low ≤ id.Seq < high, and high-low ≤ len(slots) ≤ pendingSlots.
//  2. The slot of low is waiting, or low == high.
//  3. No waiting request has a deadline before earliest.
type pending struct {
	slots     []*Request
	low, high uint64
	earliest  uint64
}

// pendingSlotsFirst is the ring's initial size. Most members never need more.
const pendingSlotsFirst = 1 << 10

func newPending() pending {
	return pending{slots: make([]*Request, pendingSlotsFirst), low: 1, high: 1}
}

func (p *pending) slot(seq uint64) **Request { return &p.slots[seq%uint64(len(p.slots))] }

// grow enlarges the ring until seq fits.
func (p *pending) grow(seq uint64) {
	size := uint64(len(p.slots))
	for seq-p.low >= size {
		size *= 2
	}
	slots := make([]*Request, size)
	for at := p.low; at < p.high; at++ {
		slots[at%size] = *p.slot(at)
	}
	p.slots = slots
}

// add registers a request that has been proposed or forwarded. Its sequence number must be less than p.low +
// pendingSlots, which Core.checkOverload ensures by rejecting requests earlier.
func (p *pending) add(r *Request) {
	seq := r.id.Seq
	if p.low == p.high {
		p.low, p.earliest = seq, r.deadline
	}
	if seq < p.low || seq-p.low >= pendingSlots {
		panic("replica: request window overrun")
	}
	if seq-p.low >= uint64(len(p.slots)) {
		p.grow(seq)
	}
	*p.slot(seq) = r
	p.high, p.earliest = max(p.high, seq+1), min(p.earliest, r.deadline)
}

// take removes and returns the request, or nil if it is no longer there.
func (p *pending) take(seq uint64) *Request {
	if seq < p.low || seq >= p.high {
		return nil
	}
	slot := p.slot(seq)
	r := *slot
	*slot = nil
	p.advance()
	return r
}

// peek returns the request without removing it, or nil.
func (p *pending) peek(seq uint64) *Request {
	if seq < p.low || seq >= p.high {
		return nil
	}
	return *p.slot(seq)
}

// expired removes and returns the requests whose deadline has passed. Requests wait for their turns for different
// times, so their deadlines aren't in order.
func (p *pending) expired(now uint64) (rs []*Request) {
	if p.earliest > now {
		return nil
	}
	p.earliest = math.MaxUint64
	for seq := p.low; seq < p.high; seq++ {
		switch r := p.peek(seq); {
		case r == nil:
		case r.deadline <= now:
			rs = append(rs, p.take(seq))
		default:
			p.earliest = min(p.earliest, r.deadline)
		}
	}
	return rs
}

// restartAt removes and returns all requests, and makes seq the next sequence number.
func (p *pending) restartAt(seq uint64) (rs []*Request) {
	for p.low < p.high {
		rs = append(rs, p.take(p.low))
	}
	p.low = seq
	p.high = seq
	return rs
}

func (p *pending) advance() {
	for p.low < p.high && *p.slot(p.low) == nil {
		p.low++
	}
}
