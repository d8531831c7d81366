package batch

import "time"

// Default returns the policy "gathered", which a member uses unless another is selected. It syncs
// without waiting, and may delay an entry by up to 4 ms so that more commands share the entry.
// Embed the policy in a policy that replaces only one of the two methods.
func Default() Policy { return &gathered{} }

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

// gathered is the default policy.
//
// Every entry costs each member a write, a sync, messages and wake-ups, however many commands it
// holds. Closed-loop clients whose commands share an entry get their responses at the same time, so
// their next commands also arrive at about the same time:
//
//	apart      ab│cd│ab│cd│…   two entries in flight, each with half of the clients
//	together   abcd│abcd│…     half as many entries
//
// Whether the delay raises throughput depends on the clients, the disks and the CPUs. The leader
// therefore measures both modes briefly, uses the mode with the higher throughput, and measures
// again one to three seconds later.
type gathered struct {
	groupCommit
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

func (g *gathered) Propose(c Commands) Decision {
	g.observe(&c)
	together := g.phase == tryTogether || g.phase == keepTogether
	if !together || max(g.known, c.InFlight+c.Count) < few {
		return Decision{}
	}
	if c.InFlight == 0 && c.Count >= g.known-g.known/10 { // don't wait for the slowest tenth of the clients
		return Decision{}
	}
	return Decision{Wait: patience}
}

// observe accounts for the ticks and commits since the previous call.
func (g *gathered) observe(c *Commands) {
	if c.Term != g.term {
		*g = gathered{term: c.Term}
	}
	for ; g.ticksSeen < c.Ticks; g.ticksSeen++ {
		g.tick()
	}
	if done := int(c.Committed - g.committed); done > 0 {
		g.committed, g.known, g.idle = c.Committed, c.InFlight+done+c.Count, 0
		g.done += done
		g.strays += c.Count
	}
}

// tick lets time pass.
func (g *gathered) tick() {
	g.ticks++
	g.idle++
	switch {
	case g.idle >= trialTicks: // there is nothing to try
		g.begin(tryApart)
	case g.phase == tryApart && g.ticks >= trialTicks:
		g.apart = g.done
		g.begin(tryTogether)
	case g.phase == tryTogether && g.ticks >= trialTicks:
		// Clients that don't wait for answers get no more done, whatever the chance of a moment says.
		if 6*g.strays <= g.done && 20*g.done > 21*g.apart {
			g.begin(keepTogether)
		} else {
			g.begin(keepApart)
		}
	case g.phase == keepApart && g.ticks >= apartTicks, g.ticks >= togetherTicks:
		g.begin(tryApart)
	}
}

func (g *gathered) begin(p phase) { g.phase, g.ticks, g.done, g.strays = p, 0, 0, 0 }
