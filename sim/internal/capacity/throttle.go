package capacity

const (
	second int64 = 1_000_000
	// queueMax limits a queue, measured in the time that its messages take. Further messages are dropped.
	queueMax = 2 * second
	// DelayMax is the longest time that a message survives on a throttled link.
	DelayMax = 10 * second
)

// Throttle limits the bandwidth of one direction between two members. Its queue is in the network, and so survives a
// crash of the sender.
type Throttle struct {
	Rate int64 // bytes per second; 0: no limit
	free int64 // when the queued messages will have been transmitted
}

// Full reports whether the link drops further messages.
func (t *Throttle) Full(now int64) bool { return t.Rate > 0 && t.free-now > queueMax }

// Hold queues size bytes, and returns their delay.
func (t *Throttle) Hold(now, size int64) int64 {
	if t.Rate == 0 {
		return 0
	}
	t.free = max(t.free, now) + size*second/t.Rate
	return t.free - now
}

// Clear lets later messages pass without waiting for the queued messages.
func (t *Throttle) Clear() { t.free = 0 }
