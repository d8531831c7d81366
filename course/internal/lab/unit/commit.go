package unit

import "github.com/holdfast-db/holdfast/raft"

func earlierTerm() {
	m := setup{snapshot: 2, terms: []raft.Term{1, 1}}.leader()
	m.acknowledgement(2, 4)
	forbid(m.Commit() > 2, "a leader of term 2 committed an entry of term 1 before a quorum had an entry of term 2, so a later leader can overwrite a committed entry, as in Figure 8")
	m.acknowledgement(2, 5)
	require(m.Commit() == 5, "a leader did not commit its no-op entry, which two of three members have on disk, so no write completes")
}

func leaderDisk() {
	m := setup{}.establishedLeader()
	m.slowDisk = true
	m.propose(1)
	forbid(m.Commit() > 1, "a leader committed an entry that no follower has acknowledged, so a crash can lose a committed entry")
	m.acknowledgement(2, 2)
	forbid(m.Commit() > 1, "a leader counted its own copy of an entry before the copy was on disk, so a crash can lose a committed entry")
	o := m.completeWrite()
	require(m.Commit() == 2, "a leader did not commit an entry when its own write completed the quorum, so the write waits for the slowest follower")
	notice, _ := o.sentTo(2, raft.AppendEntries)
	require(notice.Commit == 2, "a leader did not send its new commit index at once, so the clients of its followers wait")
}

// releasedBudget commits no entry, one entry and several entries at a time. The leader's own entries differ in size, and
// the last is large and stays uncommitted, because ProposalRoom hides a negative count.
func releasedBudget() {
	const noop = 3
	sizes := []int{entryBytes, entryBytes, 0, 1, 2, 4, 8, 10 * entryBytes}
	for _, notInMemory := range []bool{false, true} {
		for _, matches := range [][]raft.Index{{2, 3, 4, 4, 7}, {5, 6}} {
			m := setup{terms: []raft.Term{1, 1}, notInMemory: notInMemory}.leader()
			for _, size := range sizes[noop:] {
				_, err := m.Propose([][]byte{make([]byte, size)})
				must(err)
			}
			m.drain()
			for _, match := range matches {
				m.acknowledgement(2, match)
				if match >= noop {
					require(m.Commit() == match, "a leader did not commit an entry of its term that two of three members have on disk, so the write never completes")
					m.requireCharged(sizes[match:])
				}
			}
		}
	}
}

// requireCharged compares the used budget with the sizes of the uncommitted entries.
func (m *member) requireCharged(sizes []int) {
	charged, want := m.config.UncommittedBytesMax-m.ProposalRoom(), 0
	for _, size := range sizes {
		want += size
	}
	const situation = "a leader with %d bytes of uncommitted entries counts %d bytes, so "
	require(charged <= want, situation+"it will eventually refuse all writes", want, charged)
	require(charged >= want, situation+"its memory is not bounded", want, charged)
}

// removedLeader commits the joint configuration, and then the configuration without the leader.
func removedLeader() {
	m := setup{}.establishedLeader()
	_, err := m.ProposeConfig(raft.ConfigChange{Remove: []raft.NodeID{1}})
	must(err)
	m.drain()
	for match := raft.Index(2); match <= 3; match++ {
		m.acknowledgement(2, match)
		m.acknowledgement(3, match)
	}
	require(m.Role() == raft.Follower, "a leader did not commit its own removal, so the membership change never completes")
}

func quorumWithoutLeader() {
	m := setup{}.establishedLeader()
	m.slowDisk = true
	m.propose(1)
	m.acknowledgement(2, 2)
	m.acknowledgement(3, 2)
	require(m.Commit() == 2, "a leader did not commit an entry that both followers have on disk, so each write waits for the leader's slow disk")
}
