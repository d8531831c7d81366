package logging

import (
	"io"
	"log/slog"
	"sync"
	"time"
)

// watchedOutput counts the lines that an output refuses, and reports the count elsewhere: at the first line, then at
// the intervals of Repeats, and at the end. Each line is tried, so an output that recovers is used again.
type watchedOutput struct {
	out    io.Writer
	name   string
	report *slog.Logger

	mu      sync.Mutex
	lost    int64 // lines since the last report
	cause   error // of the last lost line
	repeats Repeats
}

// Write never fails, so that the other outputs get the line.
func (w *watchedOutput) Write(line []byte) (int, error) {
	_, err := w.out.Write(line)
	w.mu.Lock()
	defer w.mu.Unlock()
	if err != nil {
		w.lost++
		w.cause = err
	}
	if w.lost == 0 {
		return len(line), nil
	}
	if _, due := w.repeats.Due(w.name, time.Now()); due {
		w.reportLocked()
	}
	return len(line), nil
}

// reportRest reports the lines that no report has counted yet.
func (w *watchedOutput) reportRest() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.lost > 0 {
		w.reportLocked()
	}
}

func (w *watchedOutput) reportLocked() {
	w.report.Error("cannot write the log, so lines are lost", "output", w.name, "lines", w.lost, "reason", w.cause.Error(),
		"action", "make the output writable (under systemd: LogsDirectory= or ReadWritePaths=), or change --log-outputs")
	w.lost = 0
}
