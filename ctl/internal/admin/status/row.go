package status

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
)

// Row is a row of the status table, which describes the member at one endpoint.
type Row struct {
	Endpoint string `json:"endpoint"`
	Name     string `json:"name,omitempty"`
	ID       string `json:"id,omitempty"`
	Cluster  string `json:"cluster_id,omitempty"`
	Lineage  string `json:"lineage,omitempty"`
	Role     string `json:"role"`
	Term     uint64 `json:"term,omitempty"`
	Index    uint64 `json:"index,omitempty"`
	Applied  uint64 `json:"applied,omitempty"`
	Revision int64  `json:"revision,omitempty"`
	DBBytes  int64  `json:"db_bytes,omitempty"`
	Note     string `json:"note,omitempty"`
	// State is one word: ok, away, waiting, joining, leaderless, stalled, behind, full, damaged, new,
	// alarm, split, swapped or unlisted.
	State string `json:"state"`
	// Reason is the cause of a state other than ok, if the cause is known.
	Reason reason.Code `json:"reason,omitempty"`
	// Next is the operator's next step.
	Next          string   `json:"next,omitempty"`
	Notices       []Notice `json:"notices,omitempty"`
	SetAsideBytes int64    `json:"set_aside_bytes,omitempty"`
	// Space is nil for etcd, and unless the member is serving.
	Space *reason.Space `json:"space,omitempty"`
	// Links is empty for etcd, and for members that don't report their links.
	Links []reason.Link `json:"links,omitempty"`
	// Certificates is empty without TLS, and for members that don't report their certificates.
	Certificates []reason.Certificate `json:"certificates,omitempty"`
	// LeaderChange and Pause are the last such events that the member knows of.
	LeaderChange *reason.LeaderChange `json:"leader_change,omitempty"`
	Pause        *reason.Pause        `json:"pause,omitempty"`
	// Release is empty without a report.
	Release string `json:"release,omitempty"`
	// Format is the cluster's format as the member knows it, and FormatMax the newest format that the member reads. Both
	// are 0 if they are unknown.
	Format    raft.Format `json:"format,omitempty"`
	FormatMax raft.Format `json:"format_max,omitempty"`
	// Sync and Commit are zero for etcd and release 0.11, and without a recent write.
	Sync   reason.Latency `json:"sync_latency,omitzero"`
	Commit reason.Latency `json:"commit_latency,omitzero"`
	// LeaderPriority is nil without a report.
	LeaderPriority *int `json:"leader_priority,omitempty"`

	// The other commands read these fields, which are no part of the JSON output.
	Member       *pb.Member         `json:"-"` // the listed member that advertises the endpoint, or nil
	LeaderID     string             `json:"-"` // the leader that the member knows, or ""
	Reported     bool               `json:"-"` // the endpoint sent a reason.Report
	Problem      error              `json:"-"` // why the endpoint doesn't serve
	Denied       error              `json:"-"` // why the endpoint refused this user
	OpenPeerURLs []string           `json:"-"` // from the report
	Connections  reason.Connections `json:"-"` // from the report, or from the peer port

	lists      []*pb.Member // the endpoint's own member list, or nil
	outsider   bool         // the endpoint is not part of the listed cluster
	confirmed  bool         // a quorum confirmed LeaderID after another leader was seen
	readPassed bool         // a linearizable read has succeeded
	outOfReach bool         // the member has links to its peers, but this machine has no address for it
	conditions []reason.Condition
	alarms     []reason.Alarm // of all members
	quota      int64
	peerSpace  *reason.Space // stands in for a missing Space
	readErr    error         // why a linearizable read failed although the member has a leader

	// These fields come from the report.
	emptyLog     bool   // the member knows of no committed entry
	usedBytes    *int64 // nil unless the member is serving
	settings     map[string]string
	measurements []reason.Measurement
}

// Notice is a condition that doesn't make status fail.
type Notice struct {
	reason.Condition
	Next string `json:"next"`
}

const (
	UnreachableRole = "unreachable" // of a member that doesn't answer
	unknownRole     = "unknown"     // of one that says nothing without a login
)

var (
	errNotStarted = errors.New("the member has never been started in this cluster")
	errOtherData  = errors.New("the member is running with data of another cluster, or from before a restore")
)

// HexID formats the ID of a member or a cluster.
func HexID(id uint64) string { return fmt.Sprintf("%x", id) }

// optionalID returns "" for 0.
func optionalID(id uint64) string { return strings.TrimPrefix(HexID(id), "0") }

// Has reports whether the member has a condition with the code.
func (r *Row) Has(code reason.Code) bool {
	return slices.ContainsFunc(r.conditions, func(c reason.Condition) bool { return c.Code == code })
}

// hasAlarm reports whether an alarm was raised for this member.
func (r *Row) hasAlarm(code reason.Code) bool {
	return slices.Contains(r.alarms, reason.Alarm{Code: code, Member: r.ID})
}

// fail records why the endpoint doesn't serve.
func (r *Row) fail(err error) {
	r.Role, r.Problem = UnreachableRole, err
	if waiting := (*conn.WaitingError)(nil); errors.As(err, &waiting) {
		r.conditions = append(r.conditions, conditionOf(waiting.Reason))
	}
}

func (r *Row) setRole(learner bool) {
	switch {
	case learner:
		r.Role = "learner"
	case r.LeaderID == r.ID:
		r.Role = "leader"
	default:
		r.Role = "follower"
	}
}

// addStatus records the response of etcd's Status RPC.
func (r *Row) addStatus(st *pb.StatusResponse, lineage uint64) {
	r.ID, r.Cluster, r.Lineage = HexID(st.Header.GetMemberId()), optionalID(st.Header.GetClusterId()), optionalID(lineage)
	r.Term, r.Index, r.Applied, r.LeaderID = st.RaftTerm, st.RaftIndex, st.RaftAppliedIndex, optionalID(st.Leader)
	r.Revision, r.DBBytes, r.quota = st.Header.GetRevision(), st.DbSize, st.DbSizeQuota
	r.setRole(st.IsLearner)
	r.addErrors(st.Errors)
}

// alarmError matches an alarm in protobuf's text form, which varies its spaces.
var alarmError = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(?:memberID:\s*(\d+)\s+)?alarm:\s*(\w+)\s*$`) })

func (r *Row) addErrors(texts []string) {
	r.Note = strings.Join(texts, "; ")
	for _, text := range texts {
		if m := alarmError().FindStringSubmatch(text); m != nil {
			id, _ := strconv.ParseUint(m[1], 10, 64) // absent for member 0
			r.alarms = append(r.alarms, reason.Alarm{Code: alarmCode(m[2]), Member: optionalID(id)})
		} else {
			r.conditions = append(r.conditions, conditionOf(text))
		}
	}
}

// addReport records the public report, which is more specific than the Status RPC, and replaces
// that RPC if it has failed.
func (r *Row) addReport(report *reason.Report) {
	if r.ID != "" && r.ID != report.Member {
		return // a load balancer chose two members
	}
	r.Reported, r.Name, r.SetAsideBytes, r.Links = true, report.Name, report.SetAsideBytes, report.Links
	r.Release, r.OpenPeerURLs = report.Release, report.OpenPeerURLs
	if strings.HasPrefix(report.Release, "0.11.") { // that release reports no formats
		r.Format, r.FormatMax = replica.FormatFirst, replica.FormatFirst
	}
	r.emptyLog = !report.Serving && report.Index == 0 && report.Lineage == ""
	r.settings, r.measurements = report.Settings, report.Measurements
	r.Connections, r.LeaderPriority = report.Connections, report.LeaderPriority
	r.Certificates, r.LeaderChange, r.Pause = report.Certificates, report.LeaderChange, report.Pause
	r.conditions, r.alarms = slices.Concat(report.Conditions, r.conditions), report.Alarms
	r.Sync, r.Commit = report.Sync, report.Commit
	if report.Serving {
		r.usedBytes, r.Space = &report.Bytes, report.Space
	}
	if r.ID != "" {
		r.Lineage = cmp.Or(r.Lineage, report.Lineage) // a proxy may drop the header
		return
	}
	r.ID, r.Cluster, r.Lineage, r.LeaderID = report.Member, report.Cluster, report.Lineage, report.Leader
	if report.Serving { // a waiting member has not applied its whole WAL, and could look empty
		r.Term, r.Index, r.Applied, r.Revision, r.DBBytes = report.Term, report.Index, report.Applied, report.Revision, report.Bytes
	}
	// Without a leader the RPC also fails when it needs a new login, with one of several errors.
	leaderless := report.Serving && r.LeaderID == "" && !errors.As(r.Problem, &conn.AnswerError{})
	if r.Role == unknownRole || leaderless || memoryOnly(*r) {
		r.Problem = nil
		r.setRole(report.Learner)
		if r.LeaderID == "" {
			r.conditions = append(r.conditions, noLeader)
		}
	}
}

var noLeader = reason.Condition{Code: reason.NoLeader, Text: "no leader"}

func (r *Row) HasNotice(prefix string) bool {
	for _, n := range r.Notices {
		if strings.HasPrefix(n.Text, prefix) {
			return true
		}
	}
	return false
}
