package upkeep

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
)

// statesPause is the time between two comparisons of this member's state with that of the
// others. There is one only if the state has come to another entry meanwhile at which they
// are compared.
const statesPause = 10 * time.Second

// stateCheck compares states (replica.CompareStates).
type stateCheck struct {
	agreed   raft.EntryID // the newest entry at which a majority had this member's state
	differed raft.EntryID // states differed there, and nothing decided which was right
	told     bool         // the next comparison found the same there
}

// due reports whether there is something new to compare.
func (c *stateCheck) due(own []replica.StateHash) bool {
	return len(own) > 0 && own[len(own)-1].At.Index > c.agreed.Index
}

// compare compares this member's state with that of the others, and reports whether the
// outcome is to be told.
//
// Where no majority decides, another member may only be behind: so the next comparison looks
// at the same entry again. If still nothing decides there, nothing that comes later does. A
// member that gets its state from another one afterwards has that one's faults: the two of
// them must not outvote the third, which may be the one that is right.
func (c *stateCheck) compare(config *raft.Configuration, own replica.MemberHashes, others []replica.MemberHashes) (outcome replica.Comparison, at raft.EntryID, news bool) {
	outcome, at = replica.CompareStates(config, own, others)
	switch outcome {
	case replica.StatesUnknown:
		return outcome, at, false
	case replica.StatesEqual:
		*c = stateCheck{agreed: at}
		return outcome, at, true
	}
	if c.differed.Index > 0 {
		after := func(h replica.StateHash) bool { return h.At.Index > c.differed.Index }
		own.Hashes = slices.DeleteFunc(slices.Clone(own.Hashes), after)
		switch there, _ := replica.CompareStates(config, own, others); there {
		case replica.StatesDiverged:
			return there, c.differed, true
		case replica.StatesEqual: // another one was behind
			c.differed, c.told = raft.EntryID{}, false
		default:
			news, c.told = !c.told, true
			return replica.StatesDiffer, c.differed, news
		}
	}
	if outcome == replica.StatesDiffer {
		c.differed = at
	}
	return outcome, at, outcome == replica.StatesDiverged
}

// compareStates runs until the member stops.
func (u *Upkeep) compareStates(pause time.Duration) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	u.work.Go(func() {
		select {
		case <-u.stopping:
			cancel()
		case <-ctx.Done():
		}
	})
	ticker := time.NewTicker(pause)
	defer ticker.Stop()
	for check := (stateCheck{}); ; {
		select {
		case <-u.stopping:
			return
		case <-ticker.C:
		}
		own := u.member.StateHashes()
		if !check.due(own.Hashes) {
			continue
		}
		others := u.states(ctx)
		config := u.member.Status().Raft.Config.Config
		outcome, at, news := check.compare(&config, own, others)
		if news {
			u.member.StateCompared(outcome, at)
		}
	}
}
