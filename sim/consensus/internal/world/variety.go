package world

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/internal/random"
)

// This file varies the members' parameters, and the sizes of commands and snapshots. Each draw has a stream of its own,
// so sizes don't change the run of a protocol that ignores them.

// traits are the parameters of one member.
type traits struct {
	tick, electionTicks, spreadTicks, heartbeatTicks int64
	delayMean, syncMean, snapshotEntries             int64
	preVote, checkQuorum                             bool
}

// drawTraits implements Host.VariedPercent. No member's election timeout falls below the plan's, and a longer heartbeat
// interval stays within a third of the plan's timeout.
func (w *World) drawTraits(id int) traits {
	p, r := &w.plan, w.stream("traits", id)
	varies := func() bool { return r.Percent(int(p.variedPercent)) }
	draw := func(usual, least, most int64) int64 {
		if usual == 0 || !varies() {
			return usual
		}
		return r.Between(least, max(least, most))
	}
	return traits{
		tick:            draw(p.tick, p.tick, p.tick*5/4),
		electionTicks:   draw(p.electionTicks, p.electionTicks, p.electionTicks*3/2),
		spreadTicks:     draw(p.spreadTicks, (p.spreadTicks+1)/2, p.spreadTicks*3/2),
		heartbeatTicks:  draw(p.heartbeatTicks, p.heartbeatTicks, min(2*p.heartbeatTicks, p.electionTicks/3)),
		delayMean:       draw(p.delayMean, 0, 2*p.delayMean),
		syncMean:        draw(p.syncMean, 0, 3*p.syncMean),
		snapshotEntries: draw(p.snapshotEntries, 1, 2*p.snapshotEntries),
		preVote:         !w.script.PreVoteOff && !(varies() && r.Percent(50)),
		checkQuorum:     !w.script.CheckQuorumOff && !(varies() && r.Percent(50)),
	}
}

func (m *member) traits() *traits { return &m.w.traits[m.id-1] }

// drawSize returns at most the bytes, after some halvings. Limits of batches and chunks are round numbers, so many sizes
// are round numbers too, or just beside a round number.
func drawSize(r random.Stream, most int64, halvings int) int {
	size := most >> r.IntN(halvings+1)
	round := int64(1)
	for round*10 <= size {
		round *= 10
	}
	between := r.Between(size/2, size)
	return int(random.Pick(r, size, size, size-1, size/2+1, size/round*round, between, between, between))
}

const (
	padding = "_"
	// paddingMax bounds the padding of a run, because many protocols put their whole log into one message or record.
	paddingMax = 3 << 20
)

// pad implements Load.CommandBytesMax. The value stays the same, so a scenario's expectations still hold.
func (w *World) pad(r *request) {
	if w.plan.commandBytesMax == 0 || r.isRead() || w.manual.on || w.phase != "" {
		return
	}
	s := w.stream("command size", int(r.id))
	if size := drawSize(s, w.plan.commandBytesMax, 5); s.Percent(60) && w.clients.bytes+size <= paddingMax {
		r.command += consensus.Command(strings.Repeat(padding, max(0, size-len(r.command))))
	}
}

// state returns a member's snapshot at an index. With Host.SnapshotBytesMax, the members' snapshots of one state differ
// in size and content, as the serializations of a hash table do.
func (w *World) state(m *member, index uint64) []byte {
	if w.plan.snapshotBytesMax == 0 || index == 0 {
		return w.log.state(index)
	}
	// The length of the line is prime, so that chunks in a wrong order give another text.
	line := fmt.Appendf(nil, "%-47s", fmt.Sprintf("%sstate at index %d, %08x", m.signature(), index, w.log.at(index).digest.Hash>>32))
	r, size := w.stream("snapshot size", 10*int(index)+m.id), max(len(line), w.log.stateBytes)
	if r.Percent(85) {
		size = max(size, drawSize(r, w.plan.snapshotBytesMax, 2))
	}
	return bytes.Repeat(line, 1+size/len(line))[:size:size]
}

func (m *member) signature() string { return fmt.Sprintf("n%d's ", m.id) }

// original returns the snapshot of which a restored state should be a copy, or nil.
func (w *World) original(index uint64, state []byte) []byte {
	if index > w.log.last() {
		return nil
	}
	for _, m := range w.members {
		if w.plan.snapshotBytesMax == 0 || bytes.HasPrefix(state, []byte(m.signature())) {
			return w.state(m, index)
		}
	}
	return nil
}
