package window

import "time"

const step = 100 * time.Microsecond

// pipeline is a link, a disk with group commit, and an apply actor, in series. A client offers writes at a fixed rate,
// and another member may send one long command after another.
type pipeline struct {
	settings map[string]int // see TestScripts
	cost     Cost
	bytes    Bytes
	now      time.Duration

	offered                         float64 // writes that have arrived, and aren't admitted yet
	held, foreignInFlight           bool
	costInFlight                    time.Duration
	bytesInFlight                   int64
	sent, writing, committed        []write
	linkFree, writeBegan, writeEnds time.Duration
	applyEnds                       time.Duration
	syncs                           int

	completed int
	latency   time.Duration // the sum for the completed writes
}

type write struct {
	cost, apply       time.Duration
	bytes             int64
	foreign           bool
	admitted, arrives time.Duration
}

func (p *pipeline) micros(name string) time.Duration {
	return time.Duration(p.settings[name]) * time.Microsecond
}

func (p *pipeline) ms(name string) time.Duration { return 1000 * p.micros(name) }

func (p *pipeline) transfer(bytes int64, name string) time.Duration {
	return time.Duration(bytes) * time.Microsecond / time.Duration(p.settings[name])
}

func (p *pipeline) run(d time.Duration) {
	for end := p.now + d; p.now < end; p.now += step {
		p.admit()
		p.persist()
		p.apply()
		p.cost.Observe(p.now, len(p.committed) > 0, p.held)
	}
}

func (p *pipeline) admit() {
	if long := p.ms("long"); long > 0 && !p.foreignInFlight {
		p.send(write{cost: long, apply: long, foreign: true})
		p.foreignInFlight = true
	}
	one := write{cost: p.micros("cost"), apply: p.micros("apply"), bytes: int64(p.settings["bytes"]), admitted: p.now}
	rate := float64(p.settings["rate"])
	p.held = false
	for p.offered = min(p.offered+rate*step.Seconds(), rate); p.offered >= 1; p.offered-- {
		p.held = p.costInFlight >= p.cost.Size(p.bytes.Base())
		wait, _ := p.bytes.Wait(p.now, p.bytesInFlight)
		if p.held || wait {
			p.bytes.Held()
			return
		}
		p.bytes.Admitted(p.now, one.bytes)
		p.costInFlight += one.cost
		p.bytesInFlight += one.bytes
		p.send(one)
	}
}

func (p *pipeline) send(w write) {
	p.linkFree = max(p.linkFree, p.now) + p.transfer(w.bytes, "link")
	w.arrives = p.linkFree + p.ms("distance")
	p.sent = append(p.sent, w)
}

func bytesOf(writes []write) (bytes int64) {
	for _, w := range writes {
		bytes += w.bytes
	}
	return bytes
}

func (p *pipeline) persist() {
	if p.now < p.writeEnds {
		return
	}
	if len(p.writing) > 0 {
		p.commit()
	}
	for len(p.sent) > 0 && p.sent[0].arrives <= p.now {
		p.writing = append(p.writing, p.sent[0])
		p.sent = p.sent[1:]
	}
	if len(p.writing) == 0 {
		return
	}
	p.syncs++
	p.writeBegan = p.now
	p.writeEnds = p.now + p.ms("sync") + p.transfer(bytesOf(p.writing), "disk") + p.ms("once")
	p.settings["once"] = 0
	if p.syncs%3 == 0 {
		p.writeEnds += p.ms("stall")
	}
}

func (p *pipeline) commit() {
	if p.settings["remote"] == 0 {
		p.bytes.Written(p.now-p.writeBegan, bytesOf(p.writing))
	}
	bytes := bytesOf(p.writing)
	p.bytes.Committed(p.now, bytes, bytes)
	p.bytesInFlight -= bytes
	p.cost.EndGap(p.bytes.Base())
	p.committed = append(p.committed, p.writing...)
	p.writing = nil
}

func (p *pipeline) apply() {
	if p.applyEnds != 0 && p.now >= p.applyEnds {
		p.complete(p.committed[0])
		p.committed = p.committed[1:]
		p.applyEnds = 0
	}
	if p.applyEnds == 0 && len(p.committed) > 0 {
		p.applyEnds = p.now + p.committed[0].apply
	}
}

func (p *pipeline) complete(w write) {
	if w.foreign {
		p.cost.Applied(Report{All: w.cost, Longest: w.cost})
		p.foreignInFlight = false
		return
	}
	p.cost.Applied(Report{All: w.cost, Own: w.cost, Longest: w.cost, OwnLongest: w.cost})
	p.costInFlight -= w.cost
	p.completed++
	p.latency += p.now - w.admitted
}
