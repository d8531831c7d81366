package driver

import (
	"time"

	"github.com/holdfast-db/holdfast/internal/health/capacity"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/condition"
	"github.com/holdfast-db/holdfast/server/internal/metrics"
	"github.com/holdfast-db/holdfast/server/settings"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

// publish copies the state that actor id owns to m.published, where other goroutines can read it, and logs notable
// changes. It is called each time the actor has processed a batch of events; out is the actor's output, and ticked
// is true if the batch included a clock tick. A response may reach its client before publish runs, so call.finish
// separately copies the state that the client must observe.
func (m *Member) publish(id replica.ActorID, ticked bool, out *replica.Output) {
	switch id {
	case replica.ToCore:
		m.noteLeader(out)
		// While the core sleeps through ticks, changes of the log can't wait for a tick.
		if ticked || len(out.Trace) > 0 || m.driver.runners[id].clock.sleeping() && m.logMoved() {
			m.published.setRaft(m.replica.Core.Status())
		}
		m.publishSnapshot()
		if ticked {
			m.tickMonitor(time.Now())
			m.publishAdmission()
		}
		if out.Removed {
			m.removed()
		}
		if out.PolicyError != nil {
			m.log.Error("the batching policy returned an invalid decision; such decisions are ignored", "error", out.PolicyError.Error())
		}
		m.publishHandOver(out)
		m.logSavedSnapshot(out.Saved)
		m.publishSecondCopy()
		m.publishStranded()
		m.published.conditions.Store(condition.FullBesideQuorum, m.replica.Core.FullBesideQuorum())
		m.publishDamage(out)
	case replica.ToLog:
		m.publishDiskFull()
		m.published.walWritten.store(m.replica.Log.Stats())
		m.publishDamage(out)
		if ticked {
			m.published.logMarks.Store(m.replica.Log.Stats().Marks)
		}
		scrubbed := m.replica.Log.Scrubbed()
		m.published.scrubbedBytes.Store(scrubbed.Bytes)
		m.published.scrubPasses.Store(scrubbed.Passes)
		for _, ev := range out.Events {
			if p, ok := ev.(replica.PersistedEvent); ok {
				m.published.logBytes.Store(p.Stats.Bytes)
			}
		}
	case replica.ToApply:
		s := m.replica.Apply.State()
		all, behind := m.replica.Apply.Watchers()
		m.published.watchers.Store(int64(all))
		m.published.watchersBehind.Store(int64(behind))
		m.published.leasesExpired.Store(m.replica.Apply.ExpiredLeases())
		m.publishHashes()
		if m.published.setState(s) {
			m.driver.network.Review()
		}
		m.logCompaction(s)
		m.audit.logAlarms(s)
		if s.Removed(m.set.Member) {
			m.removed()
		}
	}
}

// logMoved reports whether Raft's commit index or last index differs from the published status.
func (m *Member) logMoved() bool {
	node, known := m.replica.Core.Raft(), m.published.raft.Load()
	return node.Commit() != known.Commit || node.Checkpoint().End.Index != known.Last
}

// logCompaction logs a message, once per compaction, when the store has finished removing the old versions from
// memory. A compaction that a restart interrupted runs again, and is logged too.
func (m *Member) logCompaction(s *state.State) {
	at := s.Store().CompactRevision()
	if at == m.published.compactionLogged || s.Store().Compacting() {
		return
	}
	m.published.compactionLogged = at
	m.log.Info("finished scheduled compaction", "compact-revision", at)
}

// Head implements api.Backend.
func (m *Member) Head() api.Head { return m.head(m.published.conditions.Load()) }

func (m *Member) head(now condition.Set) api.Head {
	p := &m.published
	return api.Head{
		Cluster:   m.set.Cluster,
		Member:    m.set.Member,
		Term:      p.term.Load(),
		Revision:  p.revision.Load(),
		Bytes:     p.bytes.Load(),
		NoSpace:   now.Has(condition.NoSpaceAlarm),
		Corrupt:   now.Has(condition.CorruptAlarm),
		HasLeader: !now.Has(condition.NoLeader),
		Learner:   now.Has(condition.Learner),

		MemoryCapacity: m.memory().Capacity(),
	}
}

// Space describes the use of the quota.
func (m *Member) Space() reason.Space {
	used := m.published.bytes.Load()
	return reason.Space{
		Quota:       m.set.Quota(),
		Used:        used,
		History:     min(m.published.historyBytes.Load(), used), // a compaction can come between the two loads
		Growth:      m.published.growth.Load(),
		DisarmBelow: m.set.DisarmBelow(),
	}
}

// SetGrowth sets the field Growth of Space.
func (m *Member) SetGrowth(bytesPerHour int64) { m.published.growth.Store(bytesPerHour) }

// Status implements api.Backend.
func (m *Member) Status() api.Status { return m.status(m.published.conditions.Load()) }

func (m *Member) status(now condition.Set) api.Status {
	st := api.Status{
		Head:    m.head(now),
		Name:    m.set.Name,
		Compact: m.published.compactRevision.Load(),
		Applied: m.published.applied.Load(),
	}
	st.InUse, st.DiskFull = st.Bytes, now.Has(condition.DiskFull)
	st.MemoryFull = m.memory().Problem(st.Bytes)
	if r := m.published.raft.Load(); r != nil {
		st.Raft, st.Lineage = *r, r.Lineage()
	}
	if alarms := m.published.alarms.Load(); alarms != nil {
		st.Alarms = *alarms
	}
	if since := m.published.leaderlessSince.Load(); since != nil {
		st.LeaderlessMS = max(time.Since(*since).Milliseconds(), 1)
	}
	if now.Has(condition.DataDirRemoved) {
		m.reportDataDir(&st)
	}
	return st
}

// Figures implements metrics.Member.
func (m *Member) Figures() metrics.Figures {
	p := &m.published
	return metrics.Figures{
		Keys: p.keys.Load(), LogBytes: p.logBytes.Load(), Watchers: p.watchers.Load(), WatchersBehind: p.watchersBehind.Load(),
		CompactedAt: p.compactedAt.Load(), AuthRevision: m.auth.view.Load().Revision(), LeasesExpired: p.leasesExpired.Load(),
		WriteSeconds:  float64(p.writeTicks.Load()*settings.TickMS) / 1000,
		ScrubbedBytes: p.scrubbedBytes.Load(), ScrubPasses: p.scrubPasses.Load(), LogMarks: p.logMarks.Load(),
		StateAgreed: p.stateAgreed.Load(), StateDiffers: p.stateDiffers.Load(),
		MemoryLimit: m.memory().Limit.Bytes, MemoryCapacity: capacity.DataFor(m.memory().Limit.Bytes),
		Written: m.written(),
	}
}

// Links implements metrics.Member.
func (m *Member) Links() []tcp.PeerStats { return m.driver.network.Stats() }

// publishAdmission updates the metrics of admission. The caller must be running the core actor.
func (m *Member) publishAdmission() {
	cost, bytes, waiting, lagTicks := m.replica.Core.Admission()
	m.metrics.AdmissionWindow.Set(cost.Seconds())
	m.metrics.AdmissionBytes.Set(float64(bytes))
	m.metrics.AwaitingTurn.Set(float64(waiting))
	m.metrics.HeldForLag.Add(float64(lagTicks-m.published.lagTicks) * tickInterval.Seconds())
	m.published.lagTicks = lagTicks
}
