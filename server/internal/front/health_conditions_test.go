package front

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/condition"
	"github.com/holdfast-db/holdfast/server/internal/metrics"
)

// sickMember is a member whose troubles are given as words.
type sickMember struct {
	Member
	words []string
}

func (m sickMember) is(word string) bool { return slices.Contains(m.words, word) }

func (m sickMember) ReplayProgress() uint64 { return 0 }

func (m sickMember) Condition() condition.Set {
	return conditionOf(m.Status()) |
		condition.If(m.is("left-out"), condition.FullBesideQuorum) |
		condition.If(m.is("outvoted"), condition.Diverged) |
		condition.If(m.is("stranded"), condition.Stranded)
}

// conditionOf returns the conditions that a member with the given status would publish.
func conditionOf(st api.Status) condition.Set {
	st.Raft.ID = raft.NodeID(st.Member)
	measured := condition.Measurements{Raft: &st.Raft, MemoryFull: st.MemoryFull != "", ElectionMS: 1000, LeaderlessMS: st.LeaderlessMS}
	return measured.Add(condition.If(!st.HasLeader, condition.NoLeader) |
		condition.If(st.Learner, condition.Learner) |
		condition.If(st.Corrupt, condition.CorruptAlarm) |
		condition.If(st.NoSpace, condition.NoSpaceAlarm) |
		condition.If(st.DiskFull, condition.DiskFull) |
		condition.If(st.DataDirRemoved != "", condition.DataDirRemoved))
}

func (m sickMember) Status() (st api.Status) {
	st.Head = api.Head{Member: 1, Corrupt: m.is("corrupt"), NoSpace: m.is("nospace"), Learner: m.is("learner")}
	st.HasLeader = !m.is("electing") && !m.is("leaderless") && !m.is("removed")
	st.DiskFull = m.is("full")
	if m.is("leaderless") {
		st.LeaderlessMS = 60_000
	}
	if m.is("removed") {
		st.DataDirRemoved = "gone"
	}
	if m.is("memory") {
		st.MemoryFull = "no memory"
	}
	own := raft.Member{ID: 1, Incarnation: 7, Voter: !m.is("learner") && !m.is("joining"), Joining: m.is("joining")}
	if m.is("unbound") {
		own.Incarnation = 0
	}
	st.Raft.ID, st.Raft.Incarnation = 1, 7
	st.Raft.Config.Config.Members = []raft.Member{own}
	st.Raft.Committed.Config.Members = []raft.Member{own}
	return st
}

func (m sickMember) Report() (report reason.Report) {
	st := m.Status()
	if m.is("removed") {
		report.Conditions = []reason.Condition{reason.Parse(st.DataDirProblem())}
	}
	for _, word := range m.words {
		switch word {
		case "corrupt":
			report.Alarms = append(report.Alarms, reason.Alarm{Code: reason.AlarmCorrupt})
		case "nospace", "full":
			report.Alarms = append(report.Alarms, reason.Alarm{Code: reason.AlarmNoSpace})
		}
	}
	return report
}

func (m sickMember) View(ctx context.Context, linearizable bool) (*state.View, error) {
	switch {
	case linearizable && m.is("removed"):
		return nil, api.ErrDataDirRemoved
	case m.is("outvoted"):
		return nil, replica.ErrDiverged
	case linearizable && m.is("stranded"):
		return nil, replica.ErrDiskStalled
	case m.is("stuck"), linearizable && (m.is("behind") || m.is("leaderless")):
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return nil, nil
}

func (m sickMember) handler(counts *metrics.Metrics) *healthHandler {
	serving := func() bool { return !m.is("unserved") }
	return &healthHandler{member: m, serving: serving, metrics: counts, timeout: 7 * time.Second, patienceMS: 2000}
}

// failedChecks runs a probe, and returns its failed checks, without the explanations, and the time that it took.
func failedChecks(ctx context.Context, h *healthHandler, p probe) string {
	began := time.Now()
	report, _ := h.run(ctx, p.name, p.checks)
	var failures []string
	for line := range strings.SplitSeq(report, "\n") {
		if failure, failed := strings.CutPrefix(line, "[-]"); failed {
			failure, _, _ = strings.Cut(failure, ": [")
			failures = append(failures, failure)
		}
	}
	if took := time.Since(began); took > 0 {
		failures = append(failures, fmt.Sprint(took))
	}
	return strings.Join(failures, "; ")
}

// The texts that probes respond with. Operators' scripts match these texts, so the test spells them out.
const (
	readFailed   = "linearizable_read failed: "
	noLeaderLine = readFailed + "etcdserver: no leader"
	unservedLine = readFailed + "the member doesn't serve clients yet"
	removedLine  = readFailed + "etcdserver: this member's data directory was removed or replaced"
	corruptLine  = "data_corruption failed: alarm activated: CORRUPT"
	learnerLine  = "non_learner failed: not supported for learner"
	noVoteLine   = "non_learner failed: the member doesn't vote yet"
	leftOutLine  = "non_learner failed: the member's disk is full, and the other members commit without it"
	stuckLine    = "serializable_read failed: " + timeoutText

	timeoutText  = "context deadline exceeded"
	strandedText = "etcdserver: this member's disk is stalled or full, and the request had no effect: use another member"
	divergedText = "etcdserver: this member's state differs from the majority's, and the request had no effect: use another member"
	joiningText  = "[joining] the member doesn't vote yet"
	removedText  = "[data-dir-removed] gone; this member accepts no writes and its data may exist only in memory: " +
		"run holdfast backup before stopping it"
)

// probeResults has the failures of /readyz, /health, /health?serializable=true and /livez.
type probeResults struct{ ready, health, localHealth, live string }

var probeCases = map[string]probeResults{
	"healthy":  {},
	"memory":   {},
	"stuck":    {stuckLine + "; " + readFailed + timeoutText + "; 14s", "RANGE ERROR:" + timeoutText, "RANGE ERROR:" + timeoutText, stuckLine + "; 7s"},
	"behind":   {ready: readFailed + timeoutText + "; 7s", health: "RANGE ERROR:" + timeoutText},
	"stranded": {ready: readFailed + strandedText, health: "RANGE ERROR:" + strandedText},
	"outvoted": {ready: readFailed + divergedText, health: "RANGE ERROR:" + divergedText},

	"electing":            {health: "RAFT NO LEADER"},
	"leaderless":          {ready: noLeaderLine, health: "RAFT NO LEADER"},
	"leaderless stranded": {ready: noLeaderLine, health: "RAFT NO LEADER"},
	"unserved":            {ready: unservedLine},
	"unserved electing":   {ready: noLeaderLine, health: "RAFT NO LEADER"},

	"removed":            {ready: removedLine, health: removedText},
	"removed leaderless": {ready: noLeaderLine, health: removedText},
	"removed corrupt":    {corruptLine + "; " + removedLine, removedText, "ALARM CORRUPT", ""},

	"nospace":         {"", "ALARM NOSPACE", "ALARM NOSPACE", ""},
	"nospace corrupt": {corruptLine, "ALARM NOSPACE", "ALARM NOSPACE", ""},
	"corrupt nospace": {corruptLine, "ALARM CORRUPT", "ALARM CORRUPT", ""},
	"full":            {"", "ALARM NOSPACE", "ALARM NOSPACE", ""},
	"full behind":     {readFailed + "the member cannot persist entries from the leader; 1s", "ALARM NOSPACE", "ALARM NOSPACE", ""},
	"full leaderless": {noLeaderLine, "ALARM NOSPACE", "ALARM NOSPACE", ""},
	"full left-out":   {leftOutLine, "ALARM NOSPACE", "ALARM NOSPACE", ""},

	"learner":                   {ready: learnerLine},
	"learner left-out":          {ready: learnerLine},
	"joining":                   {ready: noVoteLine, health: joiningText},
	"joining left-out":          {ready: noVoteLine, health: joiningText},
	"joining unserved":          {ready: unservedLine + "; " + noVoteLine, health: joiningText},
	"joining electing":          {ready: noVoteLine, health: "RAFT NO LEADER"},
	"joining stranded":          {ready: readFailed + strandedText + "; " + noVoteLine, health: "RANGE ERROR:" + strandedText},
	"unbound":                   {ready: noVoteLine + "; 2s"},
	"unbound left-out":          {ready: noVoteLine + "; 2s"},
	"unbound unserved":          {ready: unservedLine},
	"unbound unserved left-out": {ready: unservedLine + "; " + leftOutLine},
}

func TestProbesOfCombinedConditions(t *testing.T) {
	counts := metrics.New(time.Second)
	synctest.Test(t, func(t *testing.T) {
		for words, want := range probeCases {
			h := sickMember{words: strings.Fields(words)}.handler(counts)
			got := probeResults{
				ready:       failedChecks(t.Context(), h, readyz),
				health:      h.unhealthy(t.Context(), nil, false),
				localHealth: h.unhealthy(t.Context(), nil, true),
				live:        failedChecks(t.Context(), h, livez),
			}
			if got != want {
				t.Errorf("%s:\n got %q\nwant %q", words, got, want)
			}
		}
	})
}
