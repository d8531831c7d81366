package migration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// unchanged is the operator's word, which finish needs because every site has users.
const unchanged = "--users-unchanged"

// confirm confirms a migration, and returns the flags of finish that name the data directories of the leader and the followers.
func (s *site) confirm(dir string) (leader string, followers []string) {
	s.t.Helper()
	out := s.exits(0, "holdfast migrate finish", "migrate", "confirm", dir)
	for _, m := range s.Members {
		flag := "--old-data-dir=" + filepath.Join(m.Dir, s.serving.name)
		if strings.Contains(out, "leader: "+m.Name+"\n") {
			leader = flag
		} else {
			followers = append(followers, flag)
		}
	}
	if leader == "" {
		s.t.Fatalf("confirm names no leader:\n%s", out)
	}
	return leader, followers
}

func TestFinishFindsChangesAfterConfirm(t *testing.T) {
	onEachVersion(t, func(t *testing.T, s *site, _ string) {
		for _, create := range []func(name, file string) installation{
			func(name, file string) installation { return s.imported(name, file) },
			s.restoredByEtcd,
		} {
			old, dir := s.serving, t.TempDir()
			s.exits(0, "", "user", "add", "fired:secret")
			out := s.exits(0, "", "migrate", "prepare", dir)
			if before, _, _ := strings.Cut(out, "is fenced"); !strings.Contains(before, "--old-data-dir") {
				t.Errorf("prepare doesn't announce the needs of finish before the fence:\n%s", out)
			}
			early := t.TempDir()
			check(t, os.CopyFS(early, os.DirFS(filepath.Join(s.Members[0].Dir, old.name))))
			leader, _ := s.confirm(dir)
			s.exits(0, "", "user", "delete", "fired")
			s.switchTo(create(old.name+"-stale", snapshotIn(dir)))
			s.exits(1, unchanged, "migrate", "finish", dir)
			s.exits(64, "needs --old-data-dir", "migrate", "finish", dir, "--old-wal-dir=wal", unchanged)
			s.exits(65, "request to change users", "migrate", "finish", dir, leader)
			s.exits(1, "can't be checked", "migrate", "finish", dir, "--old-data-dir="+t.TempDir())
			s.expectFenced()

			s.run(old)
			s.exits(0, "the snapshot is replaced", "migrate", "prepare", dir)
			s.confirm(dir)
			s.expectFenced() // a refused write is no change
			s.switchTo(create(old.name+"-next", snapshotIn(dir)))
			s.exits(1, "after that member had stopped", "migrate", "finish", dir, "--old-data-dir="+early)
			s.exits(0, "has finished", "migrate", "finish", dir, leader, "--confirmed-within=1ns")
			s.exits(1, "", "user", "get", "fired")
		}
	})
}

func TestFinishNeedsTheLeadersDirectory(t *testing.T) {
	t.Parallel()
	s, dir := startSite(t, "3.7", 2), t.TempDir()
	s.exits(0, "", "migrate", "prepare", dir)
	next := s.imported("holdfast", snapshotIn(dir))
	_, followers := s.confirm(dir)
	s.switchTo(next)
	s.exits(1, "the last leader was", "migrate", "finish", dir, followers[0])
}
