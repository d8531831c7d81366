package server

import (
	"path/filepath"
	"time"

	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/server/internal/upkeep"
)

// compactionMarkFile holds an upkeep.CompactionMark.
const compactionMarkFile = "compaction.json"

// warnOverdueCompaction logs a warning if restarts have prevented automatic compaction. The member must have caught
// up, so that it knows of the other members' compactions.
func (s *Server) warnOverdueCompaction() {
	keep := s.settings.Compaction
	if keep.Period <= 0 && keep.Revisions <= 0 {
		return
	}
	name := filepath.Join(s.settings.MemberDir, compactionMarkFile)
	status := s.member.Status()
	now := time.Now()
	var mark upkeep.CompactionMark
	_, err := recovery.LoadNote(s.fs, name, &mark)
	switch {
	case err != nil || !mark.Pending(keep, now, status.Revision, status.Compact):
		// A failure only delays the warning, and the next start tries again.
		_ = recovery.SaveNote(s.fs, name, upkeep.CompactionMark{Revision: status.Revision, Time: now})
	case mark.Overdue(keep, now):
		s.log.Warn("auto compaction is overdue, because each restart begins its period again",
			"revision", mark.Revision-keep.Revisions, "since", mark.Time.UTC().Format(time.RFC3339), "compact-revision", status.Compact,
			"action", "keep the members running for longer, shorten a periodic --auto-compaction-retention, or run holdfast compaction")
	}
}
