package offline_test

import (
	"os"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server/offline"
)

// aheadOfClock is a revision that the clock reading reaches in 2127.
const aheadOfClock = 8e13

func (c *cluster) revisionAfterStart(t *testing.T) int64 {
	t.Helper()
	for i := range c.members {
		c.start(i)
	}
	for i := range c.members {
		c.ready(i)
	}
	defer c.stop()
	put, err := c.client().Put(within(t, poll.Limit), "k", "v")
	noError(t, err)
	return put.Header.Revision
}

// Only one member has the earlier data. Its long election timeout makes the other member the leader.
func TestRestoreExceedsAnyMembersEarlierData(t *testing.T) {
	c := newCluster(t, 2)
	file := fileWith(t, downloadSnapshot(t, c.client(0)))
	c.stop()
	noError(t, os.RemoveAll(c.configs[0].DataDir), os.RemoveAll(c.configs[1].DataDir))
	c.configs[0].ElectionMS = 50_000
	_, err := offline.Import(c.configs[0], file, offline.ImportOptions{RaiseRevision: aheadOfClock})
	noError(t, err)
	for _, cfg := range c.configs {
		_, err := offline.Restore(cfg, file, offline.ImportOptions{})
		noError(t, err)
	}
	if got := c.revisionAfterStart(t); got <= aheadOfClock || got >= 1e14 {
		t.Errorf("revision %d", got)
	}
}

func TestRevisionsRiseAheadOfClock(t *testing.T) {
	c := newCluster(t, 1)
	file := fileWith(t, downloadSnapshot(t, c.client(0)))
	c.stop()
	cfg, dirs := c.configs[0], offline.DataDirs{Data: c.configs[0].DataDir}
	restore := func() error { _, err := offline.Restore(cfg, file, offline.ImportOptions{}); return err }
	seen := int64(0)
	check := func(step string, rise int64, errs ...error) {
		t.Helper()
		noError(t, errs...)
		got := c.revisionAfterStart(t)
		if got <= seen+rise {
			t.Fatalf("%s: revision %d after %d", step, got, seen)
		}
		seen = got
	}
	_, err := offline.Restore(cfg, file, offline.ImportOptions{RaiseRevision: aheadOfClock})
	check("raised restore", aheadOfClock, err)
	check("two restores without a start", 0, restore(), restore())
	_, err = offline.SetDataAside(dirs)
	check("restore beside set-aside data", 0, err, restore())
	_, err = offline.Recover(dirs, offline.RecoverOptions{RaiseRevision: 1e12})
	check("raised recovery", 1e12, err)
	c.configs[0].ForceNewCluster = true
	check("forced start after a restore", 0, restore())
}

func TestRestoreReportsThatRevisionsMayRepeat(t *testing.T) {
	cfg, content := stoppedWithSnapshot(t, 1)
	behind, ahead := fileWith(t, content), t.TempDir()+"/ahead.db"
	_, err := offline.Restore(cfg, behind, offline.ImportOptions{RaiseRevision: aheadOfClock})
	_, saveErr := offline.Salvage(offline.DataDirs{Data: cfg.DataDir}, offline.SalvageOptions{File: ahead})
	noError(t, err, saveErr)
	for name, c := range map[string]struct {
		file, dir string
		raise     uint64
		want      bool
	}{
		"clock is ahead": {behind, t.TempDir(), 0, false},
		"earlier data":   {ahead, cfg.DataDir, 0, false},
		"raised":         {ahead, t.TempDir(), 5, false},
		"no bound":       {ahead, t.TempDir(), 0, true},
	} {
		cfg.DataDir = c.dir
		if r, err := offline.Restore(cfg, c.file, offline.ImportOptions{RaiseRevision: c.raise}); err != nil || r.RevisionsMayRepeat != c.want {
			t.Errorf("%s: %+v, %v", name, r, err)
		}
	}
}
