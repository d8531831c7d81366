package driver

import (
	"time"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/server/internal/condition"
	"github.com/holdfast-db/holdfast/server/settings"
)

// publishDiskFull records for other goroutines whether the WAL's disk is full, and logs each change. It must be
// called on the goroutine of the log actor, which owns the WAL.
func (m *Member) publishDiskFull() {
	full, left := m.replica.Log.NoRoom()
	if changed := m.published.conditions.Store(condition.DiskFull, full); !changed {
		return
	}
	if !full {
		m.log.Info("disk space is available again", "dir", m.set.WALDir)
		return
	}
	m.log.Warn("the disk is full: no space for another WAL segment; free disk space or compact the history",
		"dir", m.set.WALDir, "bytes-left", left, "alarm", "NOSPACE",
		"action", "if the member doesn't recover by itself, delete keys and compact the history, or enlarge the volume")
}

// publishSecondCopy records for other goroutines whether the member lacks its second copy for want of disk space, and
// logs each change. The caller must be running the core actor.
func (m *Member) publishSecondCopy() {
	missing := m.replica.Core.SecondCopyMissing()
	if m.published.secondCopyMissing.Load() == missing {
		return
	}
	m.published.secondCopyMissing.Store(missing)
	if missing {
		m.log.Warn("disk space is short: this member has no second copy of its data until its next snapshot", "dir", m.set.MemberDir)
		return
	}
	m.log.Info("the disk has room for the second copy again", "dir", m.set.MemberDir)
}

// logSavedSnapshot logs the snapshot that the core actor reports in its output, if any.
func (m *Member) logSavedSnapshot(s *replica.SavedSnapshot) {
	if s != nil {
		m.log.Info("saved snapshot", "reason", s.Reason, "last", s.Last.String(), "bytes", s.Bytes)
	}
}

// publishHandOver logs a leadership transfer that the core (Raft) actor reports in its output. It also records for
// other goroutines how long the current WAL write has been in progress, and logs a slow write. The core measures
// that duration, because the log actor can't report anything while it is blocked in a sync. The caller must be
// running the core actor.
func (m *Member) publishHandOver(out *replica.Output) {
	if why := out.HandOver; why != replica.HandOverNone {
		m.metrics.HandOvers.Inc()
		m.log.Warn("transferring leadership", "reason", why.String(), "dir", m.set.WALDir)
	}
	ticks := m.replica.Core.WriteTicks()
	before := m.published.writeTicks.Swap(ticks)
	warned := &m.published.slowWriteLogged
	*warned = *warned && ticks >= before
	if timeout := time.Duration(m.set.ElectionMS) * time.Millisecond; !*warned && time.Duration(ticks)*tickInterval >= timeout &&
		!m.driver.pauses.explains(timeout) && !m.dataDirRemoved() {
		*warned = true
		m.log.Warn("slow WAL write: the disk is slow or stalled", "dir", m.set.WALDir, "ms", ticks*settings.TickMS)
	}
}

// publishDamage logs and counts the disk corruption and the repairs that an actor reports in its output. It is
// called for both the core (Raft) actor and the log (WAL) actor.
func (m *Member) publishDamage(out *replica.Output) {
	for _, d := range out.Damage {
		attrs := []any{"file", d.File, "offset", d.Offset, "problem", d.What}
		if d.Last > 0 && d.First <= d.Last {
			attrs = append(attrs, "first-entry", uint64(d.First), "last-entry", uint64(d.Last))
		}
		m.metrics.DamageFound.Inc()
		m.log.Warn("found damaged data on this member's disk; the in-memory state is intact, and a new snapshot will replace the damaged data", attrs...)
	}
	for _, file := range out.SetAside {
		m.log.Warn("set aside a snapshot of an abandoned history; the WAL was probably put back from an older copy; holdfast salvage --without-log can save the snapshot's data",
			"file", file)
	}
	if err := out.SetAsideError; err != nil {
		m.log.Warn("cannot set aside a snapshot of an abandoned history; move the file out of the snapshot directory", "reason", err.Error())
	}
	if h := out.Healed; h.Places > 0 {
		m.metrics.DamageHealed.Add(float64(h.Places))
		m.log.Info("replaced the damaged data on this member's disk", "places", h.Places, "snapshot", h.Snapshot.String(), "log-starts-at", uint64(h.First))
	}
}
