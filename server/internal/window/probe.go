package window

import "math/bits"

// probeSchedule makes the member measure the base latency while every write meets a queue. The member then lets its
// writes in flight complete, as in BBR's ProbeRTT. A probe begins when the applied index reaches a multiple of a power of
// two, so that busy members drain together. A quiet sample resets the schedule.
type probeSchedule struct {
	held     bool // a write has waited for room since the last sample
	doubt    int  // grows with each sample during which a write has waited
	from, at uint64
	draining bool
}

// probeDoubt is the doubt at which a probe is due. A sample that exceeds the target counts lateDoubt times or more, because the
// base latency may have risen.
const (
	probeDoubt = 64
	lateDoubt  = 4
)

// hasten begins a probe at once, if writes wait.
func (p *probeSchedule) hasten() { p.draining = p.draining || p.held }

// sampled records a sample's latency, as a multiple of the target.
func (p *probeSchedule) sampled(lateness float64) {
	switch {
	case p.held && lateness > 1:
		p.doubt += int(lateDoubt * min(lateness, probeDoubt))
	case p.held:
		p.doubt++
	}
	p.held = false
}

func (p *probeSchedule) applied(index uint64) {
	switch {
	case p.doubt == 0:
		p.from = index
	case p.doubt < probeDoubt:
	case p.at == 0:
		p.at = index | (1<<min(bits.Len64(index-p.from), 10) - 1)
	case index > p.at:
		p.draining = true
	}
}
