package raft

// This file has the extensions' additions to messages. Every message carries Incarnation, Epoch and Lineage, and:
//
//	message             from → to        additions
//	AppendEntries       leader → member  Stamp, LeaderDurableIndex()
//	AppendEntriesReply  member → leader  LazyCommit()
//	Heartbeat           leader → member  LeaderDurableIndex(), QuorumHasSpace()
//	HeartbeatReply      member → leader  LowSpace()
//	Announce            any → member     nothing; the message announces the sender's Epoch (ext_rollback.go)
//	Disown              any → member     Fence: the receiver's disk was rolled back
//
// The encoding has no presence bit left for a new field. The four values with methods therefore travel in fields that the
// paper's rules don't use in that type of message.

// LeaderDurableIndex returns the last index on the leader's own disk, from an AppendEntries or a Heartbeat. Followers record
// that index, so that they can detect if the leader's disk later loses entries (ext_rollback.go). The field Match carries it.
func (m *Message) LeaderDurableIndex() Index { return m.Match }

// LazyCommit reports whether m is an acknowledgement whose sender accepts delayed updates of the commit index
// (ext_lazy_commit.go). The field Commit is then the sender's commit index.
func (m *Message) LazyCommit() bool { return m.Type == AppendEntriesReply && m.Commit > 0 }

// LowSpace reports whether m is a HeartbeatReply whose sender's disk is nearly full (ext_disk_space.go). The field Reject
// carries the flag.
func (m *Message) LowSpace() bool { return m.Type == HeartbeatReply && m.Reject }

// QuorumHasSpace reports whether m is a Heartbeat to a member with a nearly full disk, and other members form a quorum that
// has space (ext_disk_space.go). The field Reject carries the flag.
func (m *Message) QuorumHasSpace() bool { return m.Type == Heartbeat && m.Reject }

// addExtensionFields sets the additions in a message that this member is about to send.
func (n *Node) addExtensionFields(m *Message) {
	m.Incarnation = n.cfg.Incarnation
	m.Epoch = n.identity.epoch
	m.Lineage = n.identity.lineage
	switch {
	case m.Type == AppendEntries:
		m.Stamp, _ = n.log.stamps.at(m.Prev.Index)
		m.Match = n.writer.persisted
	case m.Type == Heartbeat:
		m.Match = n.writer.persisted
		m.Reject = n.quorumHasSpaceWithout(n.leaderState.find(m.To))
	case m.Type == HeartbeatReply && m.Round > 0: // the response to a deposed leader has no round
		m.Reject = n.diskHealth.lowSpace
	case m.acknowledgesEntries() && n.lazyCommit:
		m.Commit = n.log.commit
	}
}

// mergeExtensionFields takes the additions of a later response of the same type.
func (m *Message) mergeExtensionFields(later *Message) {
	m.Commit = later.Commit // LazyCommit
	m.Reject = later.Reject // LowSpace
}
