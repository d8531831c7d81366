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
