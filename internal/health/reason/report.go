package reason

import "time"

// ReportPath is the HTTP route of a member's Report. Like the probes, the route needs neither
// a login nor a quorum, and responds from the beginning of a start.
const ReportPath = "/conditions"

// Report is a member's own view of its state. The report is public, so it contains no user
// data. IDs are hexadecimal, and are absent until the member has opened its data.
type Report struct {
	Name    string `json:"name"`
	Member  string `json:"member_id,omitempty"`
	Cluster string `json:"cluster_id,omitempty"`
	Lineage string `json:"lineage,omitempty"`
	Leader  string `json:"leader_id,omitempty"`
	Learner bool   `json:"learner,omitempty"`
	// Serving is true once the member accepts client requests, even after the loss of its leader.
	Serving bool `json:"serving"`

	Term     uint64 `json:"term,omitempty"`
	Index    uint64 `json:"index,omitempty"` // commit index
	Applied  uint64 `json:"applied,omitempty"`
	Revision int64  `json:"revision,omitempty"`
	Bytes    int64  `json:"bytes,omitempty"` // counted against the quota
	// Space is nil until the member has opened its data.
	Space *Space `json:"space,omitempty"`

	// Conditions lists causes before their consequences.
	Conditions    []Condition `json:"conditions,omitempty"`
	Alarms        []Alarm     `json:"alarms,omitempty"`
	SetAsideBytes int64       `json:"set_aside_bytes,omitempty"`
	Links         []Link      `json:"links,omitempty"`

	// OpenPeerURLs are the member's listen URLs that [OpenPeerURLs] selects, unless authentication closes the port to strangers.
	// The list doesn't depend on whether authentication is enabled.
	OpenPeerURLs []string `json:"open_peer_urls,omitempty"`
	// Certificates is empty without TLS.
	Certificates []Certificate `json:"certificates,omitempty"`
	// LeaderChange and Pause are nil before the first such event.
	LeaderChange *LeaderChange `json:"leader_change,omitempty"`
	Pause        *Pause        `json:"pause,omitempty"`
	// Release is a number such as 0.10.0.
	Release string `json:"release,omitempty"`

	// The following fields hold no Condition, so they change no exit code of doctor.

	// Sync and Commit cover the last LatencyWindow, and are absent in release 0.11. Sync is the time to write and sync
	// a WAL batch. Commit is the time from the proposal of a write of this member's clients to its result.
	Sync   Latency `json:"sync_latency,omitzero"`
	Commit Latency `json:"commit_latency,omitzero"`

	Connections Connections `json:"connections,omitzero"`
	// Settings has the values of the flags that members should agree on, by the flags' names.
	Settings     map[string]string `json:"settings,omitempty"`
	Measurements []Measurement     `json:"link_measurements,omitempty"`

	// LeaderPriority is the member's --leader-priority.
	LeaderPriority *int `json:"leader_priority,omitempty"`
}

// Measurement describes the connections that a member has dialed to one peer.
type Measurement struct {
	Peer string `json:"peer_id"`
	// RoundTripSeconds is the shortest round trip of the last seconds, or 0 if it is unknown.
	RoundTripSeconds float64 `json:"round_trip_seconds,omitempty"`
	// Resets counts the connections that broke although both processes continued, since the member started.
	Resets uint64 `json:"resets,omitempty"`
	// ResetAgeSeconds and ResetError describe the last reset.
	ResetAgeSeconds float64 `json:"last_reset_age_seconds,omitempty"`
	ResetError      string  `json:"last_reset_error,omitempty"`
	// KeepsResetting is true after three resets within the last ten minutes.
	KeepsResetting bool `json:"keeps_resetting,omitempty"`
}

// Certificate is the earliest expiry among the certificates that a member uses from one file.
type Certificate struct {
	// Flag names the file, as in "peer-cert-file".
	Flag     string    `json:"flag"`
	NotAfter time.Time `json:"not_after"`
}

// Link is a member's view of its connection with one peer.
type Link struct {
	Peer string `json:"peer_id"`
	// Path is the name of a transport.Path: direct, outbound, inbound, relayed or down.
	Path string `json:"path"`
	// Via is the member that relays the connection.
	Via string `json:"via_id,omitempty"`
	// Error is why this member can't dial the peer, if that is known.
	Error string `json:"error,omitempty"`
	// UnlistedURL is the URL at which this member has dialed the peer, if the cluster doesn't list that URL.
	UnlistedURL string `json:"unlisted_url,omitempty"`
}

// Alarm is an active alarm. Member may be empty, or the ID of a former member.
type Alarm struct {
	Code   Code   `json:"code"`
	Member string `json:"member_id,omitempty"`
}
