package window

import "time"

// easedUtilization is the part of the time for which the apply actor works while the member eases off for a peer.
const easedUtilization = 0.9

// Spend counts a write toward the current burst.
func (w *Window) Spend(write Amount) { w.burst = w.burst.Plus(write) }

// EndBurst begins the next burst.
func (w *Window) EndBurst() {
	w.burst = Amount{}
	w.burstAt = w.advance()
}

// Pause returns how long the member must wait before it admits more. A whole window that travels as one batch would use
// the link, the disks and the apply actor in turn, rather than together. Writes are therefore admitted in eighths of
// the window, a quarter faster than a window completes.
//
// If eased is set, the member also leaves its apply actor some idle time, in which a lagging peer gains on the member.
func (w *Window) Pause(inFlight, eased bool) time.Duration {
	part := max(ratio(w.burst.Cost, w.size.Cost), float64(w.burst.Bytes)/float64(w.size.Bytes))
	if (inFlight || eased) && (part < 1.0/8 || w.burst.Cost < minCost) {
		return 0
	}
	var spacing time.Duration
	if inFlight {
		spacing = times(min(w.latency.last, w.target), 0.8*part)
	}
	if eased {
		spacing = max(spacing, times(w.burst.Cost, 1/w.applyRate(easedUtilization)))
	}
	spacing = min(spacing, w.target) // an estimate may be far too high
	now := w.advance()
	if wait := w.burstAt + spacing - now; wait >= time.Microsecond {
		return wait
	}
	w.burst, w.burstAt = Amount{}, now
	return 0
}
