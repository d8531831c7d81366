package compat

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// A release ignores the removal of the member folder. A later upgrade must not act on that removal,
// since the member has acknowledged writes in between.
func TestMemberFolderAfterRollback(t *testing.T) {
	forEachRelease(t, withoutLineages, func(t *testing.T, cluster *proc.Cluster, released string) {
		m := cluster.Members[0]
		restartWith(t, m, serverBinary)
		folder := filepath.Join(m.DataDir, "member")
		stop(t, m)
		must(t, os.Rename(folder, folder+".away"))
		m.SetBinary(released)
		start(t, m)
		stop(t, m)
		m.SetBinary(serverBinary)
		must(t, m.Start())
		awaitLog(t, m, "to keep the data, run `rm "+folder+".json`")
		<-m.Exited()
		must(t, os.Remove(folder+".json"))
		start(t, m)
		wantNothingSetAside(t, m)
		if _, err := os.Stat(filepath.Join(m.DataDir, "before-recovery")); err == nil {
			t.Error("the member was reset")
		}
	})
}
