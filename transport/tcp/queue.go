package tcp

import "sync"

// queue holds the frames that are waiting for a connection's writer goroutine. Its limits include the frames
// that the writer has taken but not yet written.
//
// If the queue is empty, put may write a small frame directly to the socket. That write never blocks: any bytes
// that the socket doesn't accept are queued for the writer.
//
// A full queue drops the newest frame, not the oldest. The queued frames are then a prefix of the frames sent,
// so a follower that resumes after a stall receives AppendEntries messages without a gap, and rejects none of
// them.
//
// Invariants:
//  1. count and bytes cover the queued frames, and the frames that were taken but not yet released.
//  2. A closed queue is empty, and drops all frames.
//  3. Frames are written in the order of the calls of put. put writes directly only if no frame is queued and
//     the writer holds none.
type queue struct {
	framesMax, bytesMax int
	// ready is signaled when a frame is queued.
	ready chan struct{}

	mu     sync.Mutex
	frames [][]byte // a frame may consist of several consecutive elements
	count  int
	bytes  int
	open   bool
	full   bool // a frame was dropped since the queue was last empty
	taken  bool // the writer is between take and release

	takenCount int // the number of frames that the writer holds

	writeNow directWrite // nil if the connection doesn't support direct writes
}

// directWriteMax is the size of the largest frame that put writes directly. Copying a larger frame would delay
// the caller.
const directWriteMax = 16 << 10

func newQueue(framesMax, bytesMax int) *queue {
	return &queue{framesMax: framesMax, bytesMax: bytesMax, ready: make(chan struct{}, 1)}
}

// put queues a frame or, if immediate is true, may write it directly. dropped is true if the queue is closed or full.
// overflow is true for the first frame that a full queue drops, and is not true again until the queue has drained.
//
// If the frame continues in rest, all parts are queued or dropped together.
func (q *queue) put(frame []byte, immediate bool, rest ...[]byte) (dropped, overflow bool) {
	size := len(frame)
	for _, part := range rest {
		size += len(part)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.open {
		return true, false
	}
	if q.count > 0 && (q.count >= q.framesMax || q.bytes+size > q.bytesMax) {
		overflow = !q.full
		q.full = true
		return true, overflow
	}
	q.add(frame, immediate && len(rest) == 0)
	for _, part := range rest {
		if len(part) > 0 { // an empty slice has another meaning for stream.send
			q.frames, q.bytes = append(q.frames, part), q.bytes+len(part)
		}
	}
	return false, false
}

// add writes or queues a frame, without checking the limits. q.mu must be held.
func (q *queue) add(frame []byte, immediate bool) {
	if immediate && q.writeNow != nil && q.count == 0 && !q.taken && len(frame) <= directWriteMax {
		n, held := q.writeNow(frame)
		if frame = frame[n:]; len(frame) == 0 && !held {
			return
		}
	}
	q.frames = append(q.frames, frame)
	q.count++
	q.bytes += len(frame)
	signal(q.ready)
}

// putControl writes or queues a small control frame. It ignores the queue's limits, so the frame is dropped only if
// the queue is closed.
func (q *queue) putControl(frame []byte) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.open {
		q.add(frame, true)
	}
}

// take removes and returns the queued frames. The argument is a slice that the caller no longer needs;
// the queue reuses its backing array for new frames. Until the caller calls release, no other goroutine
// writes to the socket.
func (q *queue) take(empty [][]byte) [][]byte {
	q.mu.Lock()
	defer q.mu.Unlock()
	taken := q.frames
	q.frames, q.taken, q.takenCount = empty[:0], true, q.count
	return taken
}

// release is called once the frames that take returned have been written. They then no longer count
// toward the queue's limits.
func (q *queue) release(frames [][]byte) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.taken, q.count, q.takenCount = false, q.count-q.takenCount, 0
	for _, f := range frames {
		q.bytes -= len(f)
	}
	if q.count == 0 {
		q.full = false
	}
}

// openFor empties the queue, and opens it for a new connection. The writer must not be between take and
// release.
func (q *queue) openFor(writeNow directWrite) { q.reset(true, writeNow) }

// close drops the queued frames, and all frames that are put later.
func (q *queue) close() { q.reset(false, nil) }

func (q *queue) reset(open bool, writeNow directWrite) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.open, q.writeNow, q.full, q.taken = open, writeNow, false, false
	q.frames, q.count, q.bytes = nil, 0, 0
	select {
	case <-q.ready:
	default:
	}
}

// depth returns the number and total size of the frames that have not been written yet.
func (q *queue) depth() (count, bytes int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.count, q.bytes
}
