package conn

import "github.com/holdfast-db/holdfast/internal/health/reason"

// History identifies a history. Either ID is empty if it is unknown.
type History struct {
	Cluster string `json:"cluster_id,omitempty"`
	Lineage string `json:"lineage_id,omitempty"`
}

// HistoryOf returns the history that a member reports. The report may be nil.
func HistoryOf(report *reason.Report) History {
	if report == nil || !report.Serving && report.Lineage == "" { // a member that is starting or rejoining has yet to learn its lineage
		return History{}
	}
	return History{report.Cluster, report.Lineage}
}

// ForeignTo reports whether two histories are known to differ.
func (h History) ForeignTo(other History) bool {
	return Differ(h.Cluster, other.Cluster) || Differ(h.Lineage, other.Lineage)
}

// Describe names the history in a message.
func (h History) Describe() string {
	if h.Lineage == "" {
		return "cluster " + h.Cluster
	}
	return "cluster " + h.Cluster + ", lineage " + h.Lineage
}

// Differ compares two IDs. An unknown ID differs from none.
func Differ(a, b string) bool { return a != "" && b != "" && a != b }
