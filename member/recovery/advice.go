package recovery

import (
	"fmt"
	"path"
	"strconv"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/raft"
)

func hex(id uint64) string { return strconv.FormatUint(id, 16) }

// dirArguments returns the command-line arguments that locate this member's data, for use in messages.
func (s *starter) dirArguments() string { return dirArguments(s.cfg.Dir, s.cfg.LogDir) }

func dirArguments(dir, logDir string) string {
	flag := ""
	if walPlace(dir, logDir) != walInData {
		flag = " --wal-dir " + reason.ShellWord(logDir)
	}
	if logDir != dir && path.Base(dir) == "member" { // operators know the directory above as --data-dir
		dir = path.Dir(dir)
	}
	return reason.ShellWord(dir) + flag
}

// historyChoices returns advice for an operator whose member has a different history than its peers. The advice lists
// the commands that save this member's data, and then keep either side. dirs is the result of dirArguments.
func historyChoices(dirs string) string {
	return fmt.Sprintf("This member keeps its data and does not serve clients. If any member has the wrong volume mounted, "+
		"mount the right volume and restart this member. Otherwise stop this member, "+
		"save its data, which may be the last copy, with `holdfast salvage %s FILE`, and then choose: "+
		"`holdfast recover --set-aside %[1]s` joins the peers; `holdfast recover %[1]s` creates a new cluster from this member's data", dirs)
}

// separationCondition returns the health condition of a member that can't join its peers because their histories
// differ. r says how they differ, peers names the peers, and dirs is the result of dirArguments.
func separationCondition(r Relation, peers, dirs string) reason.Condition {
	if r == Conflict {
		return reason.Condition{Code: reason.HistoryConflict, Text: fmt.Sprintf(
			"this member and %s have committed different entries: members with wiped or reverted disks formed a quorum, and each side may hold acknowledged writes that the other lacks. %s",
			peers, historyChoices(dirs))}
	}
	return reason.Condition{Code: reason.OtherLineage, Text: fmt.Sprintf(
		"this member and %s hold data of different lineages: one side was bootstrapped on empty disks, restored, or started with --force-new-cluster. %s", peers, historyChoices(dirs))}
}

func swappedDiskCondition(data, address raft.NodeID) reason.Condition {
	return reason.Condition{Code: reason.SwappedDisk, Text: fmt.Sprintf(
		"the data directory belongs to member %v, but the peer URL belongs to member %v; stop this member and mount its own volume", data, address)}
}
