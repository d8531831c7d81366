// Package reason defines stable codes for the conditions that a member reports. Tools choose
// their advice by the code; the text is for people and may change.
package reason

// Code identifies a condition. A released code keeps its spelling and meaning.
type Code string

// Conditions that recovery reports. The member doesn't serve while one of them holds.
const (
	// Repairing: the member fetches damaged entries or a snapshot from its peers.
	Repairing Code = "repairing"
	// Rejoining: the member has lost durable state and waits for a quorum to readmit it.
	Rejoining Code = "rejoining"
	// StateDiverged: the member's state hash differed repeatedly from the majority's.
	StateDiverged Code = "state-diverged"
	// NoRoomToRejoin: the disk has no room for new data beside the set-aside data.
	NoRoomToRejoin Code = "no-room-to-rejoin"
	// OtherLineage: the member has no leader, and peers hold data of another lineage.
	OtherLineage Code = "other-lineage"
	// HistoryConflict: the member has no leader, and peers have committed different entries.
	HistoryConflict Code = "history-conflict"
	// Superseded: the member was a sole voter, and a live quorum of another history lists it.
	Superseded Code = "superseded"
	// SwappedDisk: the data directory belongs to a different member than the peer URL does.
	SwappedDisk Code = "swapped-disk"
)

// Conditions of a member that may be serving.
const (
	// PeerOtherLineage: a peer with data of another lineage was refused.
	PeerOtherLineage Code = "peer-other-lineage"
	// PeerHistoryConflict: a peer that has committed different entries was refused.
	PeerHistoryConflict Code = "peer-history-conflict"
	// ForceFlagIgnored: --force-new-cluster was already set at the previous start.
	ForceFlagIgnored Code = "force-flag-ignored"
)

// Condition is a code with an explanation.
type Condition struct {
	Code Code   `json:"code"`
	Text string `json:"text"`
}

// String returns "[code] text", the form in which probes and errors carry a condition.
func (c Condition) String() string { return "[" + string(c.Code) + "] " + c.Text }
