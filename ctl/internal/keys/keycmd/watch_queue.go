package keycmd

import (
	"bytes"
	"io"
	"sync"
)

const (
	queueBytesMax = 256 << 20
	lineOverhead  = 32 // bytes of memory for each queued line, besides its text
)

// queueBytesFor returns the size of the queue under a memory limit, which is 0 if unknown. The garbage collector doubles
// the queue's memory, and the reader may share the limit.
func queueBytesFor(memoryBytes int64) int {
	if memoryBytes == 0 {
		return queueBytesMax
	}
	return int(min(queueBytesMax, memoryBytes/16))
}

// outputQueue holds the lines that a slow reader has yet to take. Events that waited at the member instead would be
// lost in a compaction. A full queue blocks Write, and drops nothing.
type outputQueue struct {
	bytesMax int

	mu      sync.Mutex
	changed sync.Cond
	lines   [][]byte
	bytes   int
	closed  bool
}

func newOutputQueue(bytesMax int) *outputQueue {
	q := &outputQueue{bytesMax: bytesMax}
	q.changed.L = &q.mu
	return q
}

func (q *outputQueue) Write(line []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for q.bytes >= q.bytesMax && !q.closed {
		q.changed.Wait()
	}
	if q.closed {
		return 0, io.ErrClosedPipe
	}
	q.lines = append(q.lines, bytes.Clone(line))
	q.bytes += len(line) + lineOverhead
	q.changed.Broadcast()
	return len(line), nil
}

// close makes Write fail. Queued lines remain.
func (q *outputQueue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	q.changed.Broadcast()
}

// take waits for a line. The result is false once the queue is closed and empty.
func (q *outputQueue) take() ([]byte, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.lines) == 0 {
		if q.closed {
			return nil, false
		}
		q.changed.Wait()
	}
	line := q.lines[0]
	q.lines[0] = nil
	q.lines = q.lines[1:]
	q.bytes -= len(line) + lineOverhead
	q.changed.Broadcast()
	return line, true
}

// relay runs produce, which writes to the queue, and copies each line to w. The error of produce is returned after the
// last line. An error of w is returned at once, and the caller must then cancel produce.
func (q *outputQueue) relay(w io.Writer, produce func() error) error {
	defer q.close()
	result := make(chan error, 1)
	go func() {
		defer q.close()
		result <- produce()
	}()
	for line, ok := q.take(); ok; line, ok = q.take() {
		if _, err := w.Write(line); err != nil {
			return err
		}
	}
	return <-result
}
