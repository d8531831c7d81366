package batch

import "time"

const (
	// patience is how long a command waits for others at most.
	patience = 4 * time.Millisecond
	// few commands under way don't wait for each other: that would cost more than it saves.
	few = 3
	// trialTicks is how long either way is tried, and the others how long the better one is kept. A
	// busy machine can make either look worse; with commands apart more may be lost by that.
	trialTicks    = 10
	apartTicks    = 100
	togetherTicks = 300
)

// fastDisk gathers commands when syncs are short, which mainly saves CPU time.
//
// Whether the delay raises throughput depends on the clients, the disks and the CPUs. The leader
// therefore measures both modes briefly, uses the mode with the higher throughput, and measures
// again one to three seconds later.
type fastDisk struct {
	// The fields of Commands at the previous call.
	term                 uint64
	committed, ticksSeen int64

	known int // commands that were in flight or waiting when the last entry was committed

	phase  phase
	ticks  int // of this phase
	done   int // commands committed in it
	apart  int // in the phase before
	strays int // commands that came while others were under way together
	idle   int // ticks since a command was committed
}

// phase is what the leader does at present.
type phase int

const (
	tryApart phase = iota
	tryTogether
	keepApart
	keepTogether
)

// wait returns how long to hold the waiting commands.
func (d *fastDisk) wait(c *Commands) time.Duration {
	d.observe(c)
	together := d.phase == tryTogether || d.phase == keepTogether
	if !together || max(d.known, c.InFlight+c.Count) < few {
		return 0
	}
	if c.InFlight == 0 && c.Count >= d.known-d.known/10 { // don't wait for the slowest tenth of the clients
		return 0
	}
	return patience
}

// observe accounts for the ticks and commits since the previous call.
func (d *fastDisk) observe(c *Commands) {
	if c.Term != d.term {
		*d = fastDisk{term: c.Term}
	}
	for ; d.ticksSeen < c.Ticks; d.ticksSeen++ {
		d.tick()
	}
	if done := int(c.Committed - d.committed); done > 0 {
		d.committed, d.known, d.idle = c.Committed, c.InFlight+done+c.Count, 0
		d.done += done
		d.strays += c.Count
	}
}

// tick lets time pass.
func (d *fastDisk) tick() {
	d.ticks++
	d.idle++
	switch {
	case d.idle >= trialTicks: // there is nothing to try
		d.begin(tryApart)
	case d.phase == tryApart && d.ticks >= trialTicks:
		d.apart = d.done
		d.begin(tryTogether)
	case d.phase == tryTogether && d.ticks >= trialTicks:
		// Clients that don't wait for answers get no more done, whatever the chance of a moment says.
		if 6*d.strays <= d.done && 20*d.done > 21*d.apart {
			d.begin(keepTogether)
		} else {
			d.begin(keepApart)
		}
	case d.phase == keepApart && d.ticks >= apartTicks, d.ticks >= togetherTicks:
		d.begin(tryApart)
	}
}

func (d *fastDisk) begin(p phase) { d.phase, d.ticks, d.done, d.strays = p, 0, 0, 0 }
