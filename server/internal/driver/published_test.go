package driver

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/condition"
	"github.com/holdfast-db/holdfast/server/settings"
)

// healthyVoter returns a member that has published a healthy status, and runs no actor.
func healthyVoter() *Member {
	m := &Member{set: &settings.Settings{Config: settings.Config{ElectionMS: 1000}}, driver: &driver{}}
	publishRole(m, 2, raft.Member{Voter: true})
	return m
}

func publishRole(m *Member, leader raft.NodeID, own raft.Member) {
	own.ID, own.Incarnation = 1, 7
	st := raft.Status{ID: 1, Incarnation: 7, Leader: leader}
	st.Config.Config.Members = []raft.Member{own}
	st.Committed = st.Config
	m.published.setRaft(st)
}

func publishRemoval(m *Member) {
	m.published.dataDirLoss.Store(&dataDirLoss{"gone", time.Now().Add(-time.Minute)})
	m.published.conditions.Store(condition.DataDirRemoved, true)
}

func TestEventsPublishConditions(t *testing.T) {
	for _, c := range []struct {
		want        string
		unavailable bool
		event       func(*Member)
	}{
		{"", false, func(*Member) {}},
		{"learner, no vote", false, func(m *Member) { publishRole(m, 2, raft.Member{}) }},
		{"joining, no vote", false, func(m *Member) { publishRole(m, 2, raft.Member{Joining: true}) }},
		{"no leader", false, func(m *Member) {
			m.set.ElectionMS = 3_600_000
			publishRole(m, 0, raft.Member{Voter: true})
		}},
		{"CORRUPT alarm", false, func(m *Member) { m.published.setAlarms([]state.Alarm{{Kind: state.AlarmCorrupt}}) }},
		{"NOSPACE alarm", false, func(m *Member) { m.published.setAlarms([]state.Alarm{{Kind: state.AlarmNoSpace}}) }},
		{"draining", false, (*Member).EndStreams},
		{"draining, stopped", true, (*Member).EndRequests},
		{"data directory removed, no leader, election overdue", true, publishRemoval},
	} {
		m := healthyVoter()
		c.event(m)
		if got := m.Condition().String(); got != c.want || m.unavailable() != c.unavailable {
			t.Errorf("conditions %q, unavailable %t; want %q, %t", got, m.unavailable(), c.want, c.unavailable)
		}
	}
}

func TestReportHasTheWorstDiskProblem(t *testing.T) {
	m := healthyVoter()
	expect := func(code reason.Code, fragment string) {
		t.Helper()
		observed := m.observe()
		if got := m.diskConditions(&observed); len(got) != 1 || got[0].Code != code || !strings.Contains(got[0].Text, fragment) {
			t.Errorf("got %v, want %s with %q", got, code, fragment)
		}
	}
	m.driver.noSpaceForSnapshot.Store(9)
	expect(reason.DiskFull, "the leader's snapshot")
	m.published.conditions.Store(condition.DiskFull, true)
	expect(reason.DiskFull, "another WAL segment")
	m.published.writeTicks.Store(100)
	expect(reason.DiskStalled, "in progress for 1s")
	m.published.conditions.Store(condition.Stranded, true)
	expect(reason.DiskStalled, "rejects requests")
	m.published.writeTicks.Store(0)
	expect(reason.DiskFull, "another WAL segment")
	publishRemoval(m)
	expect(reason.DataDirRemoved, "gone")
}
