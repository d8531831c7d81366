package sim

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// Delta debugging assumes that an unnecessary action can be removed without affecting the failure. In a cluster, the
// removal of any action changes all later timing, the clients' operations and the winners of elections. A later action
// then hits a member in another role, and a race has another outcome. The search of this file complements delta
// debugging: the search renames the members to keep their roles, and repeats large removals with different timing.

const (
	// fewActions is the length at which the search leaves a script to delta debugging.
	fewActions = 4
	// A search ends after this many consecutive rounds without a shorter script. The first search leaves most runs to
	// delta debugging, and the last search continues where delta debugging has stopped.
	firstIdleRounds = 2
	lastIdleRounds  = 6
)

// roles lists the members before an action: the latest leader, the other voters, and then the learners.
type roles struct {
	at      int64
	members []raft.NodeID
}

func (w *World) currentRoles() roles {
	leader := w.elected.leaders[w.elected.newest]
	var leaders, voters, learners []raft.NodeID
	for _, m := range w.oracle.config.Members {
		switch {
		case m.ID == leader:
			leaders = append(leaders, m.ID)
		case m.Voter:
			voters = append(voters, m.ID)
		default:
			learners = append(learners, m.ID)
		}
	}
	return roles{w.now, slices.Concat(leaders, voters, learners)}
}

// cutter removes stretches of actions from a failing script.
type cutter struct {
	shrinker *Shrinker
	// played is the result of the last script that failed. Shrinker.Fails updates it.
	played *Result
	// That script fails in the same way if it consists of actions and the marker "end" at the time end.
	actions []Action
	end     int64
	// attempt counts the rounds that removed nothing. It selects the variant of the next round's candidates.
	attempt int
	tried   map[string]bool
}

// cutStretches searches for shorter scripts that fail, and reports whether it has found any. The shrinker's Fails
// receives the shortest script last. A result without roles comes from another protocol, whose harness has its own search.
func (s *Shrinker) cutStretches(script []Action, played *Result, idleRoundsMax int) bool {
	if CountActions(script) <= fewActions || len(played.roles) == 0 {
		return false
	}
	c := cutter{shrinker: s, played: played, tried: map[string]bool{}}
	c.adopt(script)
	if len(played.sprangAt) > 0 {
		c.try(c.withLateTraps(), c.end)
	}
	for idle := 0; idle < idleRoundsMax && len(c.actions) > fewActions && s.Tried < s.Runs; {
		if c.cutBeginning() || c.cutPart(4<<(idle/2)) {
			idle = 0
			continue
		}
		idle++
		c.attempt++
	}
	return len(c.actions) < CountActions(script) && s.Fails(withEnd(c.actions, c.end))
}

func withEnd(actions []Action, at int64) []Action {
	return append(slices.Clone(actions), Action{At: at, Verb: "end"})
}

// adopt continues with a script that has just failed, without the actions that follow the failure.
func (c *cutter) adopt(script []Action) {
	failedAt := c.played.Failure.At
	c.end = min(script[len(script)-1].At, failedAt+second/2)
	c.actions = slices.DeleteFunc(slices.Clone(script), func(a Action) bool { return a.Verb == "end" || a.At > failedAt })
}

// try runs a candidate that is new, and adopts the candidate if it fails.
func (c *cutter) try(actions []Action, end int64) bool {
	script := withEnd(actions, end)
	text := fmt.Sprint(script)
	if c.tried[text] {
		return false
	}
	c.tried[text] = true
	if !c.shrinker.try(script) {
		return false
	}
	c.adopt(script)
	return true
}

// withLateTraps returns the actions with each trap set just before it sprang, so that the order of the actions is the
// order of their effects. A trap could otherwise spring at an earlier operation once the timing has changed.
func (c *cutter) withLateTraps() []Action {
	actions := slices.Clone(c.actions)
	for i, a := range actions {
		if at, sprang := c.played.sprangAt[a.String()]; sprang {
			actions[i].At = max(a.At, min(at-1, c.end))
		}
	}
	slices.SortStableFunc(actions, func(a, b Action) int { return cmp.Compare(a.At, b.At) })
	return actions
}

// cutBeginning tries the last 0, 1, 2, 4, … actions alone, because most failures follow soon after their causes.
func (c *cutter) cutBeginning() bool {
	for kept := 0; kept < len(c.actions)/2; kept = max(1, 2*kept) {
		if c.cut(0, len(c.actions)-kept) {
			return true
		}
	}
	return false
}

// cutPart tries to remove each half of the actions, then each quarter, and so on.
func (c *cutter) cutPart(partsMax int) bool {
	n := len(c.actions)
	for parts := 2; parts <= partsMax; parts *= 2 {
		for i := range parts {
			from := i * n / parts
			to := (i + 1) * n / parts
			if from < to && c.cut(from, to) {
				return true
			}
		}
	}
	return false
}

// cut tries the script without actions[from:to]. Each attempt delays the later actions by another millisecond. In every
// second attempt, the later actions follow the roles instead of the IDs, and take the place of a removed beginning.
// Actions never move closer together, because a member could then lack the time to repair its disk.
func (c *cutter) cut(from, to int) bool {
	later := slices.Clone(c.actions[to:])
	shift := int64(c.attempt) * millisecond
	if c.attempt%2 == 0 && len(later) > 0 {
		names := renaming(c.rolesAt(later[0].At), c.rolesAt(c.actions[from].At))
		for i := range later {
			later[i].rename(names)
		}
		if from == 0 {
			shift -= later[0].At - c.actions[0].At
		}
	}
	for i := range later {
		later[i].At += shift
	}
	if len(later) == 0 {
		shift = 0
	}
	return c.try(slices.Concat(c.actions[:from], later), c.end+shift)
}

// rolesAt returns the members before the first action at or after a time.
func (c *cutter) rolesAt(at int64) []raft.NodeID {
	for _, r := range c.played.roles {
		if r.at >= at {
			return r.members
		}
	}
	return nil
}

// renaming returns a permutation of the IDs that maps from[i] to to[i].
func renaming(from, to []raft.NodeID) []raft.NodeID {
	names := make([]raft.NodeID, maxMembers+1)
	for id := range names {
		names[id] = raft.NodeID(id)
	}
	for i := range min(len(from), len(to)) {
		names[slices.Index(names, to[i])] = names[from[i]]
		names[from[i]] = to[i]
	}
	return names
}

// rename replaces each ID with names[ID]. It leaves the slices that the action shares with its copies unchanged.
func (a *Action) rename(names []raft.NodeID) {
	a.Who.ID = names[a.Who.ID]
	a.Peer.ID = names[a.Peer.ID]
	a.Links = slices.Clone(a.Links)
	for i, l := range a.Links {
		a.Links[i].From.ID = names[l.From.ID]
		a.Links[i].To.ID = names[l.To.ID]
	}
	a.Groups = slices.Clone(a.Groups)
	for i := range a.Groups {
		a.Groups[i] = slices.Clone(a.Groups[i])
		for j, m := range a.Groups[i] {
			a.Groups[i][j].ID = names[m.ID]
		}
	}
}
