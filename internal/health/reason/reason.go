// Package reason defines stable codes for the conditions that a member reports. Tools choose
// their advice by the code; the text is for people and may change.
package reason

import (
	"regexp"
	"slices"
	"sync"
)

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

// Other conditions that keep a member from serving, voting or making progress.
const (
	// Starting: the member reads its data, or asks its peers about the cluster.
	Starting Code = "starting"
	// CatchingUp: the member has committed entries left to receive or apply.
	CatchingUp Code = "catching-up"
	// Joining: the member will be a voter, but its promotion is not committed yet.
	Joining Code = "joining"
	// NoLeader: the member has no leader, and no more specific cause is known.
	NoLeader Code = "no-leader"
	// AwaitingFounders: the member belongs to a new cluster, and some member of that cluster isn't connected.
	AwaitingFounders Code = "awaiting-founders"
	// FoundersDiffer: the member has no data, and one of its --initial-cluster settings differs from a peer's.
	FoundersDiffer Code = "founders-differ"
	// AwaitingLeader: a new member has not heard from the leader yet.
	AwaitingLeader Code = "awaiting-leader"
	// PeersUnreachable: the member has no leader and reaches no peer.
	PeersUnreachable Code = "peers-unreachable"
	// PeersWaiting: the member has no leader, and a peer waits for repair or readmission.
	PeersWaiting Code = "peers-waiting"
	// PeerTLS: the member has no leader, and the TLS handshake with a peer fails.
	PeerTLS Code = "peer-tls"
	// OtherCluster: the member has no leader, and a peer has another cluster ID.
	OtherCluster Code = "other-cluster"
	// Refused: the member has no leader, and a peer refuses its connection.
	Refused Code = "refused"
	// DiskStalled: a WAL write has lasted longer than the election timeout.
	DiskStalled Code = "disk-stalled"
	// DiskFull: the disk has no room for a WAL segment or an incoming snapshot.
	DiskFull Code = "disk-full"
	// MemoryFull: the member refuses writes that add data, because it or the quorum lacks memory.
	MemoryFull Code = "memory-full"
	// DataDirRemoved: the data directory disappeared while the member was running.
	DataDirRemoved Code = "data-dir-removed"
)

// Alarms.
const (
	// AlarmNoSpace: the quota is exhausted, or the member's disk is full.
	AlarmNoSpace Code = "alarm-nospace"
	// AlarmCorrupt: a member's data differs from its peers' data.
	AlarmCorrupt Code = "alarm-corrupt"
	// AlarmConflict: a member has committed different entries. etcd's API shows it as CORRUPT.
	AlarmConflict Code = "alarm-conflict"
)

// SplitBrain: endpoints follow different leaders that each have a quorum. Only a tool that
// compares several members can report this code.
const SplitBrain Code = "split-brain"

// Warnings. They never fail a probe.
const (
	// PeerOtherLineage: a peer with data of another lineage was refused.
	PeerOtherLineage Code = "peer-other-lineage"
	// PeerHistoryConflict: a peer that has committed different entries was refused.
	PeerHistoryConflict Code = "peer-history-conflict"
	// ForceFlagIgnored: --force-new-cluster was already set at the previous start.
	ForceFlagIgnored Code = "force-flag-ignored"
	// SetAsideData: the member's directories hold old data that only a command deletes.
	SetAsideData Code = "set-aside-data"
	// CertificateExpires: a certificate or CA in use expires soon.
	CertificateExpires Code = "certificate-expires"
	// CertificateExpired: a certificate or CA in use has expired.
	CertificateExpired Code = "certificate-expired"
	// CertificateUnusable: new connections would reject a certificate that the member has loaded.
	CertificateUnusable Code = "certificate-unusable"
	// TLSReloadFailed: a TLS file on disk can't be loaded, or only in part.
	TLSReloadFailed Code = "tls-reload-failed"
	// BootstrappedAlone: the member has always been a cluster of its own, although --initial-cluster lists others.
	BootstrappedAlone Code = "bootstrapped-alone"
	// NoSecondCopy: disk space is short, and the member has no older snapshot to fall back to.
	NoSecondCopy Code = "no-second-copy"
)

var (
	problems = []Code{
		Repairing, Rejoining, StateDiverged, NoRoomToRejoin, OtherLineage, HistoryConflict, Superseded, SwappedDisk,
		Starting, CatchingUp, Joining, NoLeader, AwaitingFounders, FoundersDiffer, AwaitingLeader, PeersUnreachable, PeersWaiting, PeerTLS, OtherCluster,
		Refused, DiskStalled, DiskFull, MemoryFull, DataDirRemoved, AlarmNoSpace, AlarmCorrupt, AlarmConflict,
	}
	warnings = []Code{
		PeerOtherLineage, PeerHistoryConflict, ForceFlagIgnored, SetAsideData,
		CertificateExpires, CertificateExpired, CertificateUnusable, TLSReloadFailed, BootstrappedAlone, NoSecondCopy,
	}
)

// Codes returns all codes that a member of this version can report.
func Codes() []Code { return slices.Concat(problems, warnings) }

// Warning reports whether c is known to leave the member's service intact.
func (c Code) Warning() bool { return slices.Contains(warnings, c) }

// Condition is a code with an explanation.
type Condition struct {
	Code Code   `json:"code"`
	Text string `json:"text"`
}

// String returns "[code] text", the form in which probes and errors carry a condition.
func (c Condition) String() string { return "[" + string(c.Code) + "] " + c.Text }

var tag = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?:^|: )(\[([a-z][a-z0-9-]*)\] )`) })

// Parse is the inverse of String. The condition may follow other errors, as in
// "no leader: [code] text". If text has no code, the result's Code is empty.
func Parse(text string) Condition {
	at := tag().FindStringSubmatchIndex(text)
	if at == nil {
		return Condition{Text: text}
	}
	return Condition{Code: Code(text[at[4]:at[5]]), Text: text[:at[2]] + text[at[3]:]}
}

// FirstProblem returns the first condition that is not a warning.
func FirstProblem(conditions []Condition) (Condition, bool) {
	for _, c := range conditions {
		if !c.Code.Warning() {
			return c, true
		}
	}
	return Condition{}, false
}
