package raft

import "testing"

// Without Config.Lineages a majority founds a cluster, and the absent member 3 may hold the reported entry.
func TestReportedCommitOutlivesItsReporter(t *testing.T) {
	n := remembering(t)
	n.Report(PeerReport{ID: 2, Commit: EntryID{7, 5}})
	n.Report(PeerReport{ID: 2})
	if grants(n, Message{Incarnation: 202}) {
		t.Error("a vote for an empty log")
	}
}
