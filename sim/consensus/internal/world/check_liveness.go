package world

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk/diskmodel"
	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/consensus"
)

// closeRun is the closing phase. The cluster must make progress after the faults, with only a quorum, and after a
// power cut of all members. Every member then applies the log again, which exposes any lost command.
func (w *World) closeRun() {
	w.liftCapacityLimits()
	w.heal()
	w.requireProgress(w.members, "all faults were healed")
	if spare := len(w.members) - w.quorum(); spare > 0 && w.setup.Scenario.Swarm && w.plan.allows(faultPartition) {
		leader := cmp.Or(w.leader(), w.members[0])
		order := append([]*member{leader}, shuffled(w.reactions, w.others(leader))...)
		var names []string
		for _, m := range order[:spare] {
			w.cut(w.linksOf(m), 0)
			names = append(names, "member "+strconv.Itoa(m.id))
		}
		w.requireProgress(order[spare:], "the isolation of "+strings.Join(names, " and ")+" left only a quorum")
		w.heal()
	}
	if !w.plan.allows(faultCrash) {
		return
	}
	for _, m := range w.members {
		m.stop(0)
	}
	w.phase = "all members lost power and restarted"
	w.heal()
	w.requireProgress(w.members, w.phase)
}

// quorum is the number of members that must be able to make progress.
func (w *World) quorum() int {
	if f := w.setup.Protocol.Quorum; f != nil {
		return f(w.config(1))
	}
	return w.plan.nodes/2 + 1
}

// patience is the time limit for progress. It allows for many split votes, and for a protocol that repairs a log by
// one entry per heartbeat.
func (w *World) patience() int64 {
	p, distance := &w.plan, int64(0)
	for _, l := range slices.Concat(w.net.links...) {
		distance = max(distance, l.distance)
	}
	round := 2 * (distance + p.delayMin + p.delayMean + p.syncMean)
	entries := min(int64(len(w.clients.requests)), 2000)
	limit := 50*(p.electionMax()+round) + 2*entries*(p.heartbeatTicks*p.tick+round)
	if p.snapshotBytesMax+p.commandBytesMax > 0 { // 2 KiB per heartbeat
		limit += (p.snapshotBytesMax + int64(w.clients.bytes)) >> 11 * (p.heartbeatTicks*p.tick + round)
	}
	if p.disk != nil { // a member may have to write all commands, and to repeat that after an election
		limit += 2 * diskmodel.New(p.disk, w.stream("patience", 0).Rand, 0).Sync(0, int64(w.clients.bytes)).Microseconds()
	}
	return (limit/second + 1) * second
}

// requireProgress requires the members to acknowledge a write, to serve a read, and all to apply that write.
func (w *World) requireProgress(members []*member, phase string) {
	w.phase = phase
	w.note(sim.Note{Kind: sim.NotePhase, Text: phase})
	w.film.survey()
	limit, missing := w.patience(), ""
	if w.plan.electionsOnly {
		missing = w.awaitStableLeader(members, w.now+limit)
	} else {
		missing = w.awaitService(members, w.now+limit)
	}
	if missing != "" {
		w.aboutStall(w.laggard(members), w.now-limit).fail(CheckLiveness, nil, "In the %s after %s, %s. Now %s.", duration(limit), phase, missing, describe(members))
		w.stopIfFailed()
	}
}

// service is the progress that the closing phase has seen.
type service struct {
	written       uint64 // the index of the first acknowledged write
	read          bool
	sent, refused int // writes
}

func (s *service) ended(r *request) {
	switch {
	case r.isRead():
		s.read = s.read || r.answer == sim.AnswerOK
	case r.answer == sim.AnswerOK:
		s.written = cmp.Or(s.written, r.index)
	default:
		s.refused++
	}
}

// awaitService returns a description of the missing progress, or "". It keeps writing, because some protocols spread
// the commit index or detect a gap only with a later command.
func (w *World) awaitService(members []*member, deadline int64) string {
	s := &service{read: w.plan.readPercent == 0}
	lags := func(m *member) bool { return m.applied() < s.written }
	done := func() bool { return s.written > 0 && s.read && !slices.ContainsFunc(members, lags) }
	// The pauses grow, so that a stuck cluster is cheap to simulate.
	for pause := w.plan.electionMax() / 4; w.now < deadline; pause += pause / 8 {
		for _, m := range members {
			s.sent++
			w.submit(&request{key: "final", value: w.nextValue(), target: m, pinned: true, nearby: true, patient: true, ended: s.ended})
			if !s.read {
				w.submit(&request{key: "final", target: m, pinned: true, nearby: true, patient: true, ended: s.ended})
			}
		}
		if w.runUntil(min(deadline, w.now+pause), done) {
			return ""
		}
	}
	switch {
	case s.refused == s.sent:
		return "no member accepted a command"
	case s.written == 0:
		return "commands were accepted, but no member applied a command that it had accepted"
	case !s.read:
		return "writes were acknowledged, but no read was served"
	}
	return fmt.Sprintf("member %d did not apply the committed index %d", members[slices.IndexFunc(members, lags)].id, s.written)
}

// awaitStableLeader is awaitService for a run without requests.
func (w *World) awaitStableLeader(members []*member, deadline int64) string {
	settled := func() bool {
		return slices.ContainsFunc(members, (*member).leads) && !slices.ContainsFunc(members, func(m *member) bool {
			return m.view.Term != members[0].view.Term || m.is(consensus.Candidate)
		})
	}
	missing, stableFor := "no member became a leader that all others follow", 3*w.plan.electionMax()
	for w.now < deadline && w.runUntil(deadline, settled) {
		if !w.runUntil(w.now+stableFor, func() bool { return !settled() }) {
			return ""
		}
		missing = fmt.Sprintf("leaders were elected, but no leader kept its followers for %s", duration(stableFor))
	}
	return missing
}
