package recovery

import (
	"strings"
	"testing"
)

// A separated member sends no snapshot, so only salvage can save what may be the last copy.
func TestSeparatedMemberSavesItsDataFirst(t *testing.T) {
	_, advice, _ := strings.Cut(separationCondition(Conflict, "member 2", "d --wal-dir w").Text, "`")
	if !strings.HasPrefix(advice, "holdfast salvage d --wal-dir w FILE`") {
		t.Errorf("the first command is: %s", advice)
	}
}

// An advised command names the directories as the operator does. The server keeps its files in the folder "member" of
// --data-dir, and needs --wal-dir only for a separate WAL.
func TestAdviceNamesTheOperatorsDirectories(t *testing.T) {
	for _, c := range []struct{ dir, logDir, want string }{
		{"/srv/data/member", "/srv/data/member/wal", "/srv/data"},
		{"/srv/data/member", "/fast", "/srv/data --wal-dir /fast"},
		{"/srv/data", "/srv/data", "/srv/data"},
		{"/srv/data", "/fast", "/srv/data --wal-dir /fast"},
		{"/srv/member", "/srv/member", "/srv/member"},
	} {
		if got := dirArguments(c.dir, c.logDir); got != c.want {
			t.Errorf("files in %s and a WAL in %s: %q, want %q", c.dir, c.logDir, got, c.want)
		}
	}
}
