package unit

import "github.com/holdfast-db/holdfast/raft"

// readStream is a leader of five that receives reads and commits a write at every tick. Its heartbeats get their
// responses after a fixed round trip, so periodic heartbeats and pipelined rounds overlap the round in progress.
type readStream struct {
	*member
	roundTrip, now int // ticks
	responses      map[int][]raft.Message
	reads          []*streamedRead
}

type streamedRead struct {
	id        raft.ReadID
	arrived   int        // tick
	commit    raft.Index // at the arrival
	responses int
}

// readStreams returns a case for round trips below and above the heartbeat interval.
func readStreams() (cases []func()) {
	for _, roundTrip := range []int{1, 2, 5, 12, 25} {
		cases = append(cases, func() {
			s := &readStream{member: fiveVoters.establishedLeader(), roundTrip: roundTrip, responses: map[int][]raft.Message{}}
			s.run()
		})
	}
	return cases
}

func (s *readStream) run() {
	const ticks = 120
	longest, longestPipelined := 0, 0 // ticks for which a read has stayed unconfirmed
	for ; s.now < ticks; s.now++ {
		s.observe(s.tick(1))
		s.observe(s.propose(1))
		s.observe(s.acknowledgement(2, s.last()))
		s.observe(s.acknowledgement(3, s.last()))
		s.submit()
		for _, response := range s.responses[s.now] {
			s.observe(s.receive(response))
		}
		for _, r := range s.reads {
			if r.responses > 0 {
				continue
			}
			longest = max(longest, s.now-r.arrived)
			if r.arrived > s.roundTrip { // the first round has measured the link
				longestPipelined = max(longestPipelined, s.now-r.arrived)
			}
		}
	}
	require(longest <= 2*s.roundTrip, "with a round trip of %d ticks, a leader did not confirm a read within two round trips, so the client waits", s.roundTrip)
	require(longestPipelined <= s.roundTrip, "with a round trip of %d ticks, a leader lost the state that starts rounds early, so reads wait for a second round trip", s.roundTrip)
	for _, r := range s.reads {
		require(r.responses <= 1, "a leader confirmed one read %d times, so it wastes messages", r.responses)
	}
}

// submit alternates between a read of the leader, a read of another member, both and neither.
func (s *readStream) submit() {
	add := func(id raft.ReadID) {
		s.reads = append(s.reads, &streamedRead{id: id, arrived: s.now, commit: s.Commit()})
	}
	if s.now%2 == 0 {
		add(s.ownRead())
	}
	if s.now%3 != 0 {
		add(s.read(raft.NodeID(2+s.now%4), uint64(s.now)))
	}
	s.observe(s.drain())
}

func (s *readStream) observe(o output) {
	due := s.now + s.roundTrip
	for _, m := range o.sent(raft.Heartbeat) {
		s.responses[due] = append(s.responses[due], raft.Message{Type: raft.HeartbeatReply, From: m.To, Round: m.Round})
	}
	confirmed := o.confirmed()
	for _, r := range s.reads {
		for _, index := range confirmed[r.id] {
			forbid(s.now < r.arrived+s.roundTrip, "a leader confirmed a read with the responses to heartbeats that it had sent before the read arrived"+staleRead)
			forbid(index < r.commit, staleIndex, index, r.commit)
			r.responses++
		}
	}
}
