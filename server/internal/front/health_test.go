package front

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/condition"
	"github.com/holdfast-db/holdfast/server/internal/metrics"
	"github.com/holdfast-db/holdfast/server/offline/setaside"
)

// lagging is a member that lacks entries which its leader has.
type lagging struct {
	Member
	full bool
}

func (m lagging) View(ctx context.Context, _ bool) (*state.View, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}
func (m lagging) ReplayProgress() uint64 { return 0 }

func (m lagging) Condition() condition.Set { return conditionOf(m.Status()) }
func (m lagging) Status() api.Status       { return api.Status{DiskFull: m.full} }
func (m lagging) Report() reason.Report {
	return reason.Report{Conditions: []reason.Condition{{Code: reason.DiskFull, Text: "the disk is full"}}}
}

// A probe reports a full disk long before its client times out.
func TestFullDiskIsTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, full := range []bool{true, false} {
			h := &healthHandler{member: lagging{full: full}, serving: func() bool { return true }, metrics: metrics.New(time.Second), timeout: 3 * condition.ReadPatience, patienceMS: 1000}
			began := time.Now()
			report, failed := h.run(t.Context(), readyz.name, []string{"linearizable_read"})
			early := time.Since(began) < 2*condition.ReadPatience
			if !failed || early != full || !strings.Contains(report, "the disk is full") {
				t.Errorf("full: %t; after %v: %s", full, time.Since(began), report)
			}
		}
	})
}

// readable is a member at which all reads succeed.
type readable struct {
	Member
	status     api.Status
	conditions []reason.Condition
	alarms     []reason.Alarm
}

func (m readable) View(context.Context, bool) (*state.View, error) { return nil, nil }
func (m readable) ReplayProgress() uint64                          { return 0 }
func (m readable) Condition() condition.Set                        { return conditionOf(m.status) }
func (m readable) Status() api.Status                              { return m.status }
func (m readable) Report() reason.Report {
	return reason.Report{Conditions: m.conditions, Alarms: m.alarms}
}

func TestReadyOnlyWhenServingAndVoting(t *testing.T) {
	voter, joiner := raft.Member{ID: 1, Incarnation: 7, Voter: true}, raft.Member{ID: 1, Incarnation: 7, Joining: true}
	for name, c := range map[string]struct {
		active, committed raft.Member
		serving           bool
		failure           string
	}{
		"voter":                      {voter, voter, true, ""},
		"not serving":                {voter, voter, false, "[-]linearizable_read failed: the member doesn't serve clients yet: [catching-up] "},
		"joining":                    {joiner, joiner, true, "[-]non_learner failed"},
		"promotion not committed":    {voter, joiner, true, "[-]non_learner failed"},
		"previous disk is the voter": {voter, raft.Member{ID: 1, Incarnation: 6, Voter: true}, true, "[-]non_learner failed"},
		"disk not bound":             {voter, raft.Member{ID: 1, Voter: true}, true, "[-]non_learner failed"},
	} {
		m := readable{conditions: []reason.Condition{{Code: reason.ForceFlagIgnored, Text: "a warning"}}}
		m.status.Head = api.Head{Member: 1, HasLeader: true}
		m.status.Raft.Config.Config.Members = []raft.Member{c.active}
		m.status.Raft.Committed.Config.Members = []raft.Member{c.committed}
		m.status.Raft.ID, m.status.Raft.Incarnation = 1, 7
		if want := c.committed != voter && c.committed.Incarnation != 0; m.status.Joining() != want {
			t.Errorf("%s: Joining() is not %t", name, want)
		}
		h := &healthHandler{member: m, serving: func() bool { return c.serving }, metrics: metrics.New(time.Second), timeout: time.Second}
		report, failed := h.run(t.Context(), readyz.name, readyz.checks)
		if failed != (c.failure != "") || !strings.Contains(report, c.failure) || strings.Contains(report, "a warning") {
			t.Errorf("%s: /readyz:\n%s", name, report)
		}
		if got := h.unhealthy(t.Context(), nil, false); (got != "") != m.status.Joining() {
			t.Errorf("%s: /health: %q", name, got)
		}
		if got := h.unhealthy(t.Context(), nil, true); got != "" {
			t.Errorf("%s: /health?serializable=true: %q", name, got)
		}
		if report, failed := h.run(t.Context(), livez.name, livez.checks); failed {
			t.Errorf("%s: /livez:\n%s", name, report)
		}
	}
}

// A conflict alarm describes another member's disk, and the cluster keeps serving.
func TestOnlyAlarmsThatRefuseRequestsFailHealth(t *testing.T) {
	codes := map[state.AlarmKind]reason.Code{
		state.AlarmNoSpace: reason.AlarmNoSpace, state.AlarmCorrupt: reason.AlarmCorrupt, state.AlarmConflict: reason.AlarmConflict,
	}
	conflict := state.Alarm{Member: 2, Kind: state.AlarmConflict}
	for want, alarms := range map[string][]state.Alarm{
		"":              {conflict},
		"ALARM CORRUPT": {{Member: 2, Kind: state.AlarmCorrupt}, conflict},
		"ALARM NOSPACE": {conflict, {Member: 3, Kind: state.AlarmNoSpace}},
	} {
		m := readable{status: api.Status{Head: api.Head{Member: 1, HasLeader: true}, Alarms: alarms}}
		m.status.Raft.Config.Config.Members = []raft.Member{{ID: 1, Voter: true}}
		for _, a := range alarms {
			m.alarms = append(m.alarms, reason.Alarm{Code: codes[a.Kind]})
		}
		h := &healthHandler{member: m, timeout: time.Second}
		for _, serializable := range []bool{false, true} {
			if got := h.unhealthy(t.Context(), nil, serializable); got != want {
				t.Errorf("alarms %v: %q, want %q", alarms, got, want)
			}
		}
	}
}

func TestStalledDiskDoesNotBlockReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		results := make(chan []setaside.Copy, 1)
		defer close(results)
		m := setAsideMeter{list: func() ([]setaside.Copy, error) { return <-results, nil }}
		results <- []setaside.Copy{{Bytes: 3}, {Bytes: 4}}
		for _, scan := range []string{"finished", "stalled", "still stalled"} {
			if got := m.bytes(); got != 7 {
				t.Errorf("%s scan: %d bytes", scan, got)
			}
		}
	})
}

// replaying is a member whose reads wait behind a replay. It applies a command every 100 ms for some time.
type replaying struct {
	lagging
	began      time.Time
	stuckAfter time.Duration
}

func (m replaying) ReplayProgress() uint64 {
	return uint64(min(time.Since(m.began), m.stuckAfter) / (100 * time.Millisecond))
}

func TestLivenessDuringReplay(t *testing.T) {
	counts := metrics.New(time.Second)
	synctest.Test(t, func(t *testing.T) {
		member := replaying{began: time.Now(), stuckAfter: time.Hour}
		h := &healthHandler{member: member, serving: func() bool { return false }, metrics: counts, timeout: 7 * time.Second}
		probes := []struct {
			path     string
			handler  http.HandlerFunc
			liveness bool
		}{
			{"/livez", func(w http.ResponseWriter, r *http.Request) { h.probe(w, r, livez, "") }, true},
			{"/health?serializable=true", h.health, true},
			{"/readyz/serializable_read", func(w http.ResponseWriter, r *http.Request) { h.probe(w, r, readyz, "serializable_read") }, false},
			{"/health", h.health, false},
		}
		for _, stuck := range []bool{false, true} {
			for _, p := range probes {
				response, began := httptest.NewRecorder(), time.Now()
				p.handler(response, httptest.NewRequest(http.MethodGet, p.path, nil))
				passed := response.Code == http.StatusOK && time.Since(began) < time.Second
				if want := p.liveness && !stuck; passed != want || !want && response.Code != http.StatusServiceUnavailable {
					t.Errorf("%s, stuck %t: status %d after %v, want success: %t", p.path, stuck, response.Code, time.Since(began), want)
				}
			}
			synctest.Wait() // for the probes' goroutines
			h.member = replaying{began: member.began, stuckAfter: time.Second}
		}
	})
}

func TestLearnerStaysHealthyDuringItsPromotion(t *testing.T) {
	m := &readable{}
	m.status.Head = api.Head{Member: 1, HasLeader: true}
	m.status.Raft.ID, m.status.Raft.Incarnation = 1, 7
	h := &healthHandler{member: m, serving: func() bool { return true }, timeout: time.Second}
	for _, promoting := range []bool{false, true} {
		members := []raft.Member{{ID: 1, Incarnation: 7, Voter: promoting}, {ID: 2, Incarnation: 8, Voter: true, OldVoter: promoting}}
		m.status.Learner = !promoting
		m.status.Raft.Config.Config.Members = members
		m.status.Raft.Committed.Config.Members = members
		if got := h.unhealthy(t.Context(), nil, false); got != "" {
			t.Errorf("promoting: %t; /health: %q", promoting, got)
		}
	}
}
