package reason

// LeaderCause is the reason why a leader's term has ended.
type LeaderCause string

// Any member can observe these causes.
const (
	LeaderUnknown  LeaderCause = "unknown"  // the member took no part in the election
	LeaderStart    LeaderCause = "start"    // the member has known no earlier leader since it started
	LeaderTimeout  LeaderCause = "timeout"  // a follower heard nothing for an election timeout
	LeaderExit     LeaderCause = "exit"     // the leader's process exited without a transfer
	LeaderTransfer LeaderCause = "transfer" // from the former leader, this cause means that a client asked
)

// Only the former leader knows these causes, and those of replica.HandOverReason.
const (
	LeaderStop       LeaderCause = "stop"
	LeaderLostQuorum LeaderCause = "lost quorum"
	LeaderPause      LeaderCause = "pause"
	LeaderRemoval    LeaderCause = "removal"
	LeaderPriority   LeaderCause = "priority"
)

// LeaderChange is the last change of leader that a member has seen. Ages don't depend on the machines' clocks.
type LeaderChange struct {
	Term       uint64      `json:"term"`
	From       string      `json:"from_id,omitempty"`
	FromTerm   uint64      `json:"from_term,omitempty"`
	To         string      `json:"to_id"`
	Cause      LeaderCause `json:"reason"`
	AgeSeconds float64     `json:"age_seconds"`
}

// Pause is the last time for which a member's process didn't run.
type Pause struct {
	Seconds    float64 `json:"seconds"`
	AgeSeconds float64 `json:"age_seconds"`
	Count      uint64  `json:"count"` // of all pauses since the member started
}
