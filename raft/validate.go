package raft

import (
	"errors"
	"fmt"
	"math"
)

// This file checks the input from outside the Node: its settings, its peers' messages, and configurations. The other
// files rely on these checks. disk_state.go checks the state on disk.

func (c *Config) check() error {
	switch {
	case c.ID == 0 || c.Incarnation == 0:
		return errors.New("raft: Config.ID and Incarnation must not be 0")
	case c.Rand == nil:
		return errors.New("raft: Config.Rand is required")
	case c.HeartbeatTicks < 1 || c.ElectionTicks <= c.HeartbeatTicks:
		return fmt.Errorf("raft: need 0 < HeartbeatTicks (%d) < ElectionTicks (%d)", c.HeartbeatTicks, c.ElectionTicks)
	case c.ElectionSpreadTicks < 0:
		return errors.New("raft: Config.ElectionSpreadTicks is negative")
	case c.PeerClosedTicks < 0 || c.SuspectTicks < 0:
		return errors.New("raft: Config.PeerClosedTicks or SuspectTicks is negative")
	case c.EntryBytesMax < 0 || c.ConfigurationBytesMax < 0:
		return errors.New("raft: Config.EntryBytesMax or ConfigurationBytesMax is negative; use 0 for no limit")
	case min(c.MessageEntriesMax, c.MessageBytesMax, c.InflightMessagesMax, c.InflightBytesMax,
		c.UncommittedBytesMax, c.TailBytesMax, c.TailEntriesMax) <= 0:
		return errors.New("raft: all limits in Config must be positive")
	}
	return nil
}

// Upper bounds on the indexes and terms in a message, so that arithmetic on them cannot overflow.
const (
	indexMax = Index(1) << 62
	termMax  = Term(1) << 62
)

// checkMessage returns the reason why m is misrouted or malformed, or ReasonNone. Handlers rely on
// these checks.
func (n *Node) checkMessage(m *Message) Reason {
	switch {
	case m.To != n.cfg.ID:
		return ReasonMisrouted
	case m.From == 0 || m.From == n.cfg.ID || m.Incarnation == 0,
		m.Type == MessageNone || m.Type >= messageTypes,
		m.Unsynced && !m.Type.mayBeUnsynced(),
		m.Term > termMax || m.LogEnd.Term > m.Term,
		max(m.LogEnd.Index, m.Prev.Index, m.Commit, m.Match, m.RejectedPrev.Index, m.Hint.Index) > indexMax,
		m.Epoch.Term > termMax || m.Epoch.Last > indexMax:
		return ReasonMalformed
	}
	ok := true
	switch m.Type {
	case RequestPreVote, RequestVote, Heartbeat, TimeoutNow:
		ok = m.Term > 0
	case AppendEntries:
		ok = m.Term > 0 && checkEntries(m)
	case InstallSnapshot:
		ok = m.Snapshot != nil && m.Snapshot.Last.Index > 0 && m.Snapshot.Last.Term <= m.Term &&
			m.Snapshot.Check() == nil
	case Disown:
		ok = m.Fence != nil
	case ReadIndex, ReadIndexReply:
		ok = m.Read != ReadID{}
	}
	if !ok {
		return ReasonMalformed
	}
	return ReasonNone
}

// checkEntries reports whether the entries of m are contiguous after m.Prev, their terms never
// decrease or exceed m.Term, and every configuration entry can be decoded.
func checkEntries(m *Message) bool {
	before := m.Prev
	for k := range m.Entries {
		e := &m.Entries[k]
		if e.Index != before.Index+1 || e.Term < before.Term || e.Term == 0 || e.Type > EntryConfig {
			return false
		}
		if e.Type == EntryConfig {
			if _, err := DecodeConfiguration(e.Data); err != nil {
				return false
			}
		}
		before = e.ID()
	}
	return before.Term <= m.Term
}

// Check verifies the invariants and size limits of c. Its errors wrap ErrBadConfiguration. An empty
// configuration is valid: a joining member has one until it receives the cluster's configuration.
func (c *Configuration) Check() error {
	if len(c.Members) > MembersMax || len(c.Context) > ContextBytesMax {
		return badConfiguration("too large")
	}
	if c.Lineage.Origin > Forced {
		return badConfiguration("unknown origin of the lineage")
	}
	voters, leaving := 0, false
	for i := range c.Members {
		m := &c.Members[i]
		switch {
		case m.ID == 0:
			return badConfiguration("member ID 0 is invalid")
		case i > 0 && c.Members[i-1].ID >= m.ID:
			return badConfiguration("members are not sorted")
		case len(m.Address) > AddressBytesMax:
			return badConfiguration("address too long")
		case m.Leaving && m.Voter:
			return badConfiguration("a leaving member is an incoming voter")
		case m.Joining && m.votes():
			return badConfiguration("a joining member is a voter")
		}
		if m.Voter {
			voters++
		}
		leaving = leaving || m.Leaving
	}
	if len(c.Members) > 0 && voters == 0 {
		return badConfiguration("no voter")
	}
	if leaving && !c.Joint() {
		return badConfiguration("a member is leaving outside a joint configuration")
	}
	return nil
}

// contextBytesReserved is the least room that reservedBytes counts for a context, so that a removal with a request ID
// as its context is possible at any size.
const contextBytesReserved = 64

// reservedBytes returns the size of c for Config.ConfigurationBytesMax. The size includes the longest lineage and a
// format, which a leader may add without a proposal.
func (c Configuration) reservedBytes() int {
	c.Lineage = Lineage{Index: math.MaxUint64, RevisionFloor: math.MaxUint64}
	c.Format = math.MaxUint8
	return len(AppendConfiguration(nil, c)) + max(contextBytesReserved-len(c.Context), 0)
}
