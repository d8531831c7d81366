// Package logpipe decouples a logger from an output that may block, such as a stopped terminal, a
// pipe that is not being read, or a stalled disk. A program that blocks on its log output also
// fails health checks and ignores SIGTERM, so this package drops and counts lines instead.
package logpipe

import (
	"bytes"
	"io"
	"sync"
	"time"
)

// bytesMax is how much may wait for the output: some thousand lines, as many as a
// reader that pauses for a moment can catch up with.
const bytesMax = 1 << 20

// flushTimeout bounds how long Flush waits for an output that takes nothing.
const flushTimeout = 200 * time.Millisecond

// Writer hands lines to an output without waiting for it.
//
// Invariants:
//  1. Lines reach the output in the order of Write, each whole.
//  2. While something waits, exactly one goroutine writes; else there is none.
type Writer struct {
	out io.Writer

	mu      sync.Mutex
	lines   [][]byte
	bytes   int // of lines, and of those being written
	dropped int // since the last report
	idle    chan struct{}
	report  func(dropped int)
}

// New makes a Writer. Once the output takes lines again, report is told how many
// were dropped; it may write to the Writer, and may be nil.
func New(out io.Writer, report func(dropped int)) *Writer {
	return &Writer{out: out, report: report}
}

// Write takes one line, and drops it if too much waits already. It never fails.
func (w *Writer) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.bytes+len(line) > bytesMax {
		w.dropped++
		return len(line), nil
	}
	w.lines = append(w.lines, bytes.Clone(line))
	w.bytes += len(line)
	if w.idle == nil {
		w.idle = make(chan struct{})
		go w.drain()
	}
	return len(line), nil
}

// drain writes until nothing waits.
func (w *Writer) drain() {
	for {
		w.mu.Lock()
		lines, dropped := w.lines, w.dropped
		if len(lines) == 0 && dropped == 0 {
			close(w.idle)
			w.idle = nil
			w.mu.Unlock()
			return
		}
		w.lines, w.dropped = nil, 0
		w.mu.Unlock()
		for _, line := range lines {
			_, _ = w.out.Write(line) // a log that can't be written has nowhere to say so
			w.mu.Lock()
			w.bytes -= len(line)
			w.mu.Unlock()
		}
		if dropped > 0 && w.report != nil {
			w.report(dropped)
		}
	}
}

// Flush waits until everything is written, or gives up on an output that takes
// nothing. Call it before the process ends.
func (w *Writer) Flush() {
	w.mu.Lock()
	idle := w.idle
	w.mu.Unlock()
	if idle == nil {
		return
	}
	// One timer could expire while the whole process waits for a CPU, before the output has had a chance.
	const waits = 20
	for range waits {
		select {
		case <-idle:
			return
		case <-time.After(flushTimeout / waits):
		}
	}
}
