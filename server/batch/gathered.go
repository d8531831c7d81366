package batch

import (
	"slices"
	"time"
)

// Default returns the policy "gathered", which a member uses unless another is selected. It syncs
// without waiting, and may delay an entry so that more commands share the entry.
//
// Embed the policy in a policy that replaces only one of the two methods. Sync measures the disk;
// unless it is called, Propose assumes a fast disk, and waits at most 4 ms.
func Default() Policy { return &gathered{} }

// slowSync is the duration of a sync from which the waits of fastDisk are too short to join two groups.
const slowSync = 5 * time.Millisecond

// gathered is the default policy.
//
// Every entry costs each member a write, a sync, messages and wake-ups, however many commands it
// holds. Closed-loop clients whose commands share an entry get their responses at the same time, so
// their next commands also arrive at about the same time:
//
//	apart      ab│cd│ab│cd│…   two entries in flight, each with half of the clients
//	together   abcd│abcd│…     half as many entries
//
// The duration of the member's recent syncs selects the rule that chooses between these modes.
type gathered struct {
	fast fastDisk
	slow slowDisk

	syncs     [8]time.Duration // the durations of the last WAL writes, newest first
	lastEnded time.Duration
	sync      time.Duration // the median of syncs while slowDisk decides, or else 0
}

func (g *gathered) Propose(c Commands) Decision {
	if g.sync == 0 {
		return Decision{Wait: g.fast.wait(&c)}
	}
	g.fast = fastDisk{term: c.Term, committed: c.Committed, ticksSeen: c.Ticks}
	return Decision{Wait: g.slow.wait(&c, g.sync)}
}

// Sync never waits. A disk becomes slow when all recent syncs were slow, so a stall or a busy CPU
// doesn't change the rule. The disk becomes fast again when most recent syncs were fast, but not while
// slowDisk gathers: at an IOPS limit, syncs are short precisely because gathering has made them rarer.
func (g *gathered) Sync(e Entries) Decision {
	if e.LastEnded == g.lastEnded {
		return Decision{}
	}
	copy(g.syncs[1:], g.syncs[:])
	g.syncs[0], g.lastEnded = e.LastEnded-e.LastBegan, e.LastEnded
	if g.sync > 0 || slices.Min(g.syncs[:]) >= slowSync {
		sorted := g.syncs
		slices.Sort(sorted[:])
		if g.sync = sorted[len(sorted)/2]; g.sync < slowSync && g.slow.together == 0 {
			g.sync, g.slow = 0, slowDisk{}
		}
	}
	return Decision{}
}
