package window

import "time"

const step = 100 * time.Microsecond

// pipeline is a link, a disk with group commit, and an apply actor, in series. A client offers writes at a fixed rate.
type pipeline struct {
	settings map[string]int // see TestScripts
	w        *Window
	now      time.Duration

	offered, foreign                float64 // writes that have arrived, and aren't admitted yet
	inFlight                        Amount
	sent, writing, committed        []write
	linkFree, writeBegan, writeEnds time.Duration
	applyEnds                       time.Duration
	syncs                           int
	index                           uint64

	completed int
	latency   time.Duration // the sum for the completed writes
}

type write struct {
	Amount
	ticket            uint64 // 0 for another member's write
	admitted, arrives time.Duration
}

func (p *pipeline) ms(name string) time.Duration {
	return time.Duration(p.settings[name]) * time.Millisecond
}

func (p *pipeline) transfer(bytes int64, name string) time.Duration {
	return time.Duration(bytes) * time.Microsecond / time.Duration(p.settings[name])
}

func (p *pipeline) run(d time.Duration) {
	for end := p.now + d; p.now < end; p.now += step {
		if p.now%(10*time.Millisecond) == 0 {
			p.w.Tick()
		}
		p.admit()
		p.persist()
		p.apply()
	}
}

func (p *pipeline) admit() {
	one := Amount{Cost: time.Duration(p.settings["cost"]) * time.Microsecond, Bytes: int64(p.settings["bytes"])}
	for p.foreign += float64(p.settings["others"]) * step.Seconds(); p.foreign >= 1; p.foreign-- {
		p.w.Received(int(one.Bytes))
		p.send(write{Amount: one})
	}
	for p.offered += float64(p.settings["rate"]) * step.Seconds(); p.offered >= 1; p.offered-- {
		size, busy := p.w.Size(), p.inFlight.Bytes > 0
		if p.inFlight.Cost >= size.Cost || p.inFlight.Bytes >= size.Bytes || busy && p.w.Draining() {
			p.w.Held()
			return
		}
		if p.w.Pause(busy, p.settings["eased"] == 1) > 0 {
			return
		}
		p.send(write{Amount: one, ticket: p.w.Admitted(one.Bytes, p.inFlight.Bytes), admitted: p.now})
		p.w.Spend(one)
		p.inFlight = p.inFlight.Plus(one)
	}
}

func (p *pipeline) send(w write) {
	p.linkFree = max(p.linkFree, p.now) + p.transfer(w.Bytes, "link")
	w.arrives = p.linkFree + p.ms("distance")
	p.sent = append(p.sent, w)
}

func bytesOf(writes []write) (bytes int64) {
	for _, w := range writes {
		bytes += w.Bytes
	}
	return bytes
}

func (p *pipeline) persist() {
	if p.now < p.writeEnds {
		return
	}
	if len(p.writing) > 0 && p.settings["remote"] == 0 {
		p.w.Written(p.now-p.writeBegan, int(bytesOf(p.writing)))
	}
	p.committed, p.writing = append(p.committed, p.writing...), nil
	for len(p.sent) > 0 && p.sent[0].arrives <= p.now {
		p.writing, p.sent = append(p.writing, p.sent[0]), p.sent[1:]
	}
	if len(p.writing) == 0 {
		return
	}
	p.w.Writing(int(bytesOf(p.writing)))
	p.syncs++
	p.writeBegan, p.writeEnds = p.now, p.now+p.ms("sync")+p.transfer(bytesOf(p.writing), "disk")
	if p.syncs%3 == 0 {
		p.writeEnds += p.ms("stall")
	}
}

func (p *pipeline) apply() {
	if p.applyEnds != 0 && p.now >= p.applyEnds {
		w := p.committed[0]
		p.committed, p.applyEnds = p.committed[1:], 0
		p.index++
		if w.ticket != 0 {
			p.w.Completed(w.ticket, w.Amount)
			p.inFlight = p.inFlight.Plus(Amount{-w.Cost, -w.Bytes})
			p.completed++
			p.latency += p.now - w.admitted
		}
		p.w.Applied(Report{Index: p.index, Cost: w.Cost, Longest: w.Cost, Bytes: w.Bytes, More: len(p.committed) > 0})
	}
	if p.applyEnds == 0 && len(p.committed) > 0 {
		p.w.Applying()
		p.applyEnds = p.now + time.Duration(p.settings["apply"])*time.Microsecond
	}
}
