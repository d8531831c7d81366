package unit

import "github.com/holdfast-db/holdfast/raft"

// read delivers a new read of another member.
func (m *member) read(from raft.NodeID, seq uint64) raft.ReadID {
	id := raft.ReadID{Node: from, Incarnation: 1, Boot: 1, Seq: seq}
	m.deliver(raft.Message{Type: raft.ReadIndex, From: from, Read: id})
	return id
}

func (m *member) ownRead() raft.ReadID {
	id, err := m.ReadIndex()
	must(err)
	return id
}

// respond delivers the responses of some members to a round.
func (m *member) respond(round uint64, from ...raft.NodeID) output {
	for _, id := range from {
		m.deliver(raft.Message{Type: raft.HeartbeatReply, From: id, Round: round})
	}
	return m.drain()
}

// round returns the number of the last round that the leader has started, or 0.
func (o output) round() (number uint64) {
	for _, m := range o.sent(raft.Heartbeat) {
		number = max(number, m.Round)
	}
	return number
}

// confirmed returns the read indexes with which the leader has confirmed each read.
func (o output) confirmed() map[raft.ReadID][]raft.Index {
	reads := map[raft.ReadID][]raft.Index{}
	for _, r := range o.Reads {
		if r.Err == nil {
			reads[r.ID] = append(reads[r.ID], r.Index)
		}
	}
	for _, m := range o.sent(raft.ReadIndexReply) {
		if !m.Reject {
			reads[m.Read] = append(reads[m.Read], m.Commit)
		}
	}
	return reads
}

// requireConfirmed requires one response for each read. index was the commit index when the reads arrived.
func (o output) requireConfirmed(index raft.Index, situation string, reads ...raft.ReadID) {
	confirmed := o.confirmed()
	for _, id := range reads {
		for _, got := range confirmed[id] {
			forbid(got < index, staleIndex, got, index)
		}
	}
	for _, id := range reads {
		got := confirmed[id]
		require(len(got) > 0, "a leader did not confirm a read of member %d %s, so the client waits", id.Node, situation)
		require(len(got) == 1, "a leader confirmed one read %d times, so it wastes messages", len(got))
		require(got[0] == index, "a leader confirmed a read with index %d instead of its read index %d, so the read waits for later writes", got[0], index)
	}
	for _, r := range o.Reads {
		require(r.ID != raft.ReadID{}, "a leader confirmed a read of its own although it had none")
		require(r.Term > 0, "a leader confirmed its own read without its term, so the caller can't tell which leader confirmed the read")
	}
}

const (
	staleRead   = ", so a leader that has been replaced can return a stale value"
	staleIndex  = "a leader confirmed a read with index %d, although index %d was committed before the read began, so a client can read a stale value"
	afterQuorum = "after a quorum had responded to the read's round"
	noRound     = "a leader started no round for a waiting read, so the client waits"
)

var fiveVoters = setup{members: voters(5)}

func readDuringRound() {
	m := fiveVoters.establishedLeader()
	early := []raft.ReadID{m.read(2, 1), m.read(2, 2), m.ownRead()}
	o := m.drain()
	forbid(len(o.confirmed()) > 0, "a leader of five confirmed a read before any member had responded to a round"+staleRead)
	first := o.round()
	require(first > 0, noRound)
	late := []raft.ReadID{m.read(2, 3), m.ownRead()}
	require(late[1] != early[2], "a leader's own read was still waiting after its round had begun, so the leader confirms that read twice")
	during := m.drain()
	forbid(len(m.respond(first, 2).confirmed()) > 0, "a leader of five confirmed a read after only one other member had responded to the round"+staleRead)
	o = m.respond(first, 3)
	for _, id := range late {
		forbid(len(o.confirmed()[id]) > 0, "a leader confirmed a read that arrived during a round with that round's responses, which may be older than the read"+staleRead)
	}
	require(during.round() == 0, "a leader started a round while another was in progress, so frequent reads can keep every round from finishing")
	o.requireConfirmed(1, afterQuorum, early...)
	second := o.round()
	require(second > first, noRound)
	forbid(len(m.respond(first, 4, 5).confirmed()) > 0, "a leader confirmed a read with the responses to an earlier round"+staleRead)
	o = m.respond(second, 2, 3)
	o.requireConfirmed(1, afterQuorum, late...)
	require(len(o.confirmed()) == len(late), "a leader confirmed the reads of a finished round again, so its responses grow without bound")
	require(o.round() == 0, "a leader started a round although no read was waiting, so it sends heartbeats without end")
	require(len(m.tick(1).confirmed()) == 0, "a leader did not end a confirmed round, and so responds to its reads again")
}

func earlierResponses() {
	m := fiveVoters.establishedLeader()
	m.respond(m.tick(m.config.HeartbeatTicks).round(), 2, 3, 4, 5)
	m.read(2, 1)
	m.ownRead()
	forbid(len(m.drain().confirmed()) > 0, "a leader confirmed a read with responses that it had received before the read began"+staleRead)
}

// requestDuringRound completes a quorum of five with a response to a round and a request, which confirm different reads.
func requestDuringRound() {
	m := fiveVoters.establishedLeader()
	early := m.ownRead()
	m.respond(m.drain().round(), 2)
	late := m.read(3, 1)
	confirmed := m.drain().confirmed()
	forbid(len(confirmed[late]) > 0, "a leader confirmed a read with a response that it had received before the read arrived"+staleRead)
	forbid(len(confirmed[early]) > 0, "a leader counted a member's request as its response to a round, although the request may be older than the round"+staleRead)
}

func roundIndex() {
	m := fiveVoters.establishedLeader()
	m.propose(1)
	reads := []raft.ReadID{m.read(2, 1), m.ownRead()}
	round := m.drain().round()
	m.acknowledgement(2, 2)
	m.acknowledgement(3, 2)
	m.respond(round, 2, 3).requireConfirmed(1, afterQuorum, reads...)
}

// laterRound also covers a round with only the leader's read, and a round without it.
func laterRound() {
	m := fiveVoters.establishedLeader()
	for _, begin := range []func() raft.ReadID{m.ownRead, func() raft.ReadID { return m.read(2, 1) }} {
		id := begin()
		require(m.drain().round() > 0, noRound)
		later := m.tick(m.config.HeartbeatTicks).round()
		m.respond(later, 4, 5).requireConfirmed(1, "after a quorum had responded to a later round", id)
	}
}

func readBeforeFirstCommit() {
	for _, members := range [][]raft.Member{voters(3), voters(5)} {
		m := setup{members: members, snapshot: 2, terms: []raft.Term{1}}.leader()
		reads := []raft.ReadID{m.read(2, 1), m.ownRead()}
		o := m.drain()
		const harm = "a new leader confirmed a read before it had committed its no-op entry, so the read can miss writes that the previous leader acknowledged"
		forbid(len(o.confirmed()) > 0 || len(m.respond(o.round(), 2, 3).confirmed()) > 0, harm)
		m.deliver(raft.Message{Type: raft.AppendEntriesReply, From: 2, Match: 4})
		round := m.acknowledgement(3, 4).round()
		m.respond(round, 2, 3).requireConfirmed(4, "that had waited for the no-op entry", reads...)
	}
}

func readAlone() {
	m := setup{members: voters(1)}.establishedLeader()
	id := m.ownRead()
	m.drain().requireConfirmed(1, "at once in a cluster of one member", id)
}

// readShortcut separates the commit index from the no-op entry, the round's index, the sender's match and the end of the log.
func readShortcut() {
	m := setup{members: voters(3, raft.Member{ID: 4})}.establishedLeader()
	m.read(4, 1)
	forbid(len(m.drain().confirmed()) > 0, "a leader confirmed a learner's read without a round, although a learner counts toward no quorum"+staleRead)
	m.propose(2)
	m.acknowledgement(3, 2)
	waiting, id := m.read(4, 2), m.read(2, 1)
	o := m.drain()
	forbid(len(o.confirmed()[waiting]) > 0, "a leader confirmed a waiting read with another member's request, which may be older than that read"+staleRead)
	o.requireConfirmed(2, "at once, although that member and the leader are a quorum", id)

	m = setup{}.establishedLeader()
	m.read(2, 1)
	require(m.drain().round() == 0, "a leader started a round for a read that it had already confirmed, so it responds twice")
}

func readOfFollower() {
	m := setup{}.follower()
	require(len(m.receive(raft.Message{Type: raft.Heartbeat, From: 2}).sent(raft.ReadIndex)) == 0, "a follower asked for a read index although it had no read")
	id := m.ownRead()
	request, _ := m.drain().sentTo(2, raft.ReadIndex)
	require(request.Read == id, "a follower did not forward its read to the leader, so the client waits")
}

// waitingReadsMax is raft's remoteReadsMax.
const waitingReadsMax = 4096

func tooManyReads() {
	m := fiveVoters.establishedLeader()
	for seq := range uint64(waitingReadsMax) {
		m.read(2, seq+1)
	}
	refused := m.read(3, 1)
	o := m.drain()
	_, early := o.sentTo(2, raft.ReadIndexReply)
	response, ok := o.sentTo(3, raft.ReadIndexReply)
	forbid(len(o.confirmed()) > 0, "an overloaded leader confirmed a read without a round"+staleRead)
	require(!early, "a leader refused a read before remoteReadsMax reads were waiting, so clients fail for no reason")
	require(ok && response.Read == refused, "a leader did not refuse a read although remoteReadsMax reads were waiting, so the read occupies memory or its client waits")
	require(o.dropped(raft.ReasonOverloaded, 3), "an overloaded leader refused a read"+unreported)
	require(len(m.respond(o.round(), 2, 3).confirmed()[refused]) == 0, "a leader kept a read that it had refused, so its memory is not bounded")
}

// fullQueue fills the queue with a learner's reads, during a round and before the first commit.
func fullQueue() {
	s := setup{members: voters(3, raft.Member{ID: 4})}
	for _, m := range []*member{s.establishedLeader(), s.leader()} {
		if m.Commit() > 0 {
			m.read(4, 1)
			m.drain()
		}
		for seq := range uint64(waitingReadsMax + 1) {
			m.read(4, seq+2)
		}
		ofVoter := m.read(2, 1)
		o := m.drain()
		refused := 0
		for _, response := range o.sent(raft.ReadIndexReply) {
			if response.To == 4 && response.Reject {
				refused++
			}
		}
		require(refused > 0, "a leader that could not start a round let more than remoteReadsMax reads wait, so its memory is not bounded")
		require(refused == 1, "a leader that could not start a round refused a read before remoteReadsMax reads were waiting, so clients fail for no reason")
		if m.Commit() > 0 {
			o.requireConfirmed(1, "that needs no place in its full queue", ofVoter)
		}
	}
}
