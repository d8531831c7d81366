package replica

// markTimer decides when an idle WAL gets its mark: at most two ticks after the end of the last write.
//
// Normally the mark follows at the second tick event. But the first event may report a tick that passed during a slow
// sync, so the second can come at once. Between two writes of a steady stream, that mark would delay the next write
// by a whole sync. In a stream, the mark therefore also waits until the WAL has been idle for the length of a tick.
// After a sparse write the early mark is better, because it is more likely to end before the next write.
type markTimer struct {
	events int   // tick events since the last write, up to 3
	ended  int64 // when the last sync ended, µs
	// steady rises with each pause shorter than a tick, and falls twice as fast with each longer pause. From
	// steadyStream on, the writes are a stream.
	steady int
}

const steadyStream, steadyMax = 3, 8

// restart is called for each write.
func (m *markTimer) restart() { m.events = 0 }

// synced records the times of a write with a sync. All arguments are in microseconds.
func (m *markTimer) synced(began, ended, tick int64) {
	if began-m.ended < tick && ended > began {
		m.steady = min(m.steady+1, steadyMax)
	} else {
		m.steady = max(m.steady-2, 0)
	}
	m.ended = ended
}

// due counts a tick event, and reports whether the mark is due.
func (m *markTimer) due(now func() int64, tick int64) bool {
	m.events = min(m.events+1, 3)
	return m.events == 3 || m.events == 2 && (m.steady < steadyStream || now()-m.ended >= tick)
}

// micros returns the time of Config.LogClock, or 0 without a clock.
func (l *Log) micros() int64 {
	if l.cfg.LogClock == nil {
		return 0
	}
	return l.cfg.LogClock()
}
