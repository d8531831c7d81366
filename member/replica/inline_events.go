package replica

import (
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// This file tells a driver which events are cheap enough to handle inline, on a goroutine that has
// other duties, such as reading from the leader's connection.

// shortEntriesMax is the largest number of committed entries in an event that [Short] accepts as quick to apply. With
// a single writing client, an event has one entry.
const shortEntriesMax = 8

// Short reports whether an event from another actor can be handled in microseconds, regardless of how
// much data is stored.
func Short(ev Event) bool {
	switch ev := ev.(type) {
	case applyEvent:
		if len(ev.Entries) > shortEntriesMax {
			return false // replay at startup applies thousands of entries at once
		}
		for i := range ev.Entries {
			if e := &ev.Entries[i]; e.Type != raft.EntryCommand || !state.Short(e.Data) {
				return false
			}
		}
		return true
	case readyEvent:
		return true
	}
	return ActorOf(ev) == ToCore
}

// CanWait reports whether the driver may delay an event until the actor's next event or the next tick.
func CanWait(ev Event) bool {
	switch ev.(type) {
	case registerEvent, renewingEvent:
		return true
	}
	return false
}
