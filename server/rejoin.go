package server

import (
	"time"

	"github.com/holdfast-db/holdfast/member/recovery"
)

// rejoinedPause is how often a readmitted member checks whether it has caught up.
const rejoinedPause = 100 * time.Millisecond

// reportRejoined logs when a readmitted member has its former role again.
func (s *Server) reportRejoined() {
	if !s.started.Rejoined {
		return
	}
	for !hasJoined(s.member.Status().Raft) {
		select {
		case <-time.After(rejoinedPause):
		case <-s.stopping:
			return
		}
	}
	s.metrics.LogHealed(s.started.DamagedEntries)
	s.log.Info("this member has recovered and is participating again; any old data is kept until `holdfast set-aside delete` removes it", "data-dir", s.settings.DataDir)
}

// forgetWrongState ends the count of wrong states in a row (recovery.ResetDivergenceCount).
func (s *Server) forgetWrongState() {
	select {
	case <-time.After(recovery.DivergenceResetAfter):
	case <-s.stopping:
		return
	}
	if err := recovery.ResetDivergenceCount(s.fs, s.settings.MemberDir); err != nil {
		s.log.Warn("cannot clear this member's record of state divergence", "data-dir", s.settings.DataDir, "reason", err.Error())
	}
}
