package recovery

import (
	"fmt"
	"path"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/raft"
)

// supersededFile is a file in the data directory that keeps this member from serving. It is written when this member
// is the only voter of its own cluster, but is also listed by a running cluster that has a quorum and a different
// history. A sole voter needs no peer to serve, so without the file it would serve again after a restart.
const supersededFile = "superseded.json"

// superseded is the content of supersededFile.
type superseded struct {
	Incarnation raft.Incarnation `json:"incarnation"` // identifies the disk that must not serve
	Peers       []string         `json:"peers"`       // URLs of the other cluster
}

// condition returns the health condition that tells operators why this member doesn't serve, and what to do. dir is
// the data directory, and dirs is the result of dirArguments. The text also covers a supersededFile written by
// release 916dbc68, which stopped a member merely because another cluster listed its address.
func (n *superseded) condition(dir, dirs string) reason.Condition {
	return reason.Condition{Code: reason.Superseded, Text: fmt.Sprintf(
		"this member was the only voter of its cluster, but a cluster with a quorum and a different history lists it (%s): its disk was emptied, reverted, restored or forced. %s. "+
			"If this member never belonged to that cluster, correct that cluster's member list and delete %s; the member then serves its data again",
		strings.Join(n.Peers, ", "), historyChoices(dirs), reason.ShellWord(path.Join(dir, supersededFile)))}
}

// Superseded reports whether [Start] would keep the disk with the given ID (incarnation) from serving, because a
// cluster with a different history has taken over (see supersededFile).
func Superseded(fs disk.FS, dir string, incarnation raft.Incarnation) bool {
	var note superseded
	found, _ := LoadNote(fs, path.Join(dir, supersededFile), &note) // Start reports an unreadable note
	return found && note.Incarnation == incarnation
}

// holdIfSuperseded blocks if supersededFile forbids the disk with the given ID (incarnation) to serve, and waits for
// an operator to remove the file. It doesn't check whether the cluster that took over still exists, because an
// unreachable cluster may still be running.
func (s *starter) holdIfSuperseded(incarnation raft.Incarnation) error {
	for reported := false; ; reported = true {
		var note superseded
		if _, err := LoadNote(s.fs, path.Join(s.cfg.Dir, supersededFile), &note); err != nil || note.Incarnation != incarnation {
			return err
		}
		c := note.condition(s.cfg.Dir, s.dirArguments())
		if !reported {
			s.host.Error("this member does not serve clients", "reason", c.String())
			s.host.Report(c)
		}
		if err := s.host.Sleep(rejoinPause); err != nil {
			return err
		}
	}
}
