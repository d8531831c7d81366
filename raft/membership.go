package raft

import "fmt"

func (n *Node) config() *Configuration { return &n.configs.active().Config }

// self returns this member's record in the active configuration.
func (n *Node) self() (Member, bool) { return n.config().Find(n.cfg.ID) }

// ConfigurationAt returns the configuration in effect at index i. The driver stores it in a
// snapshot whose last index is i. i must not precede the last compaction or restored snapshot.
func (n *Node) ConfigurationAt(i Index) ConfigAt { return n.configs.at(i) }

// ProposeConfig starts a membership change. A change of voters first appends a joint configuration;
// when that entry is committed, the leader appends the final configuration automatically. Any other
// change takes a single entry. The change is complete when a non-joint configuration at or after
// the returned entry is committed.
//
// Errors: ErrNotLeader, ErrTransferring, ErrNotReady (the leader has not yet committed an entry in
// its term, as the 2015 correction to thesis §4.1 requires), ErrConfigPending, ErrBadConfiguration,
// ErrLearnerNotCaughtUp, ErrTooLarge.
func (n *Node) ProposeConfig(ch ConfigChange) (EntryID, error) {
	if err := n.mayChangeConfig(); err != nil {
		return EntryID{}, err
	}
	now := n.config()
	next, err := now.change(ch)
	if err != nil {
		return EntryID{}, err
	}
	if err := n.checkPromotions(now, &next); err != nil {
		return EntryID{}, err
	}
	if err := n.extProposingConfig(&ch, &next); err != nil {
		return EntryID{}, err
	}
	if !now.sameVoters(&next) && !n.omitted.jointConsensus {
		next = now.joint(next)
	}
	if err := next.Check(); err != nil {
		return EntryID{}, err
	}
	if size, limit := next.reservedBytes(), n.cfg.ConfigurationBytesMax; limit > 0 && size > max(limit, now.reservedBytes()) {
		return EntryID{}, fmt.Errorf("%w: the configuration needs %d bytes, and Config.ConfigurationBytesMax is %d; use fewer members, shorter addresses or a shorter context",
			ErrTooLarge, size, limit)
	}
	return n.appendConfig(next), nil
}

func (n *Node) mayChangeConfig() error {
	switch {
	case n.role != Leader:
		return ErrNotLeader
	case n.leaderState.transferee != 0:
		return ErrTransferring
	case n.log.commit < n.leaderState.noop && !n.omitted.changeRule:
		return ErrNotReady
	case n.configPending():
		return ErrConfigPending
	}
	return nil
}

// configPending reports whether a membership change is in progress: the active configuration is
// uncommitted or joint.
func (n *Node) configPending() bool {
	return n.configs.active().At.Index > n.log.commit || n.config().Joint()
}

// checkPromotions refuses to promote a learner that has less than 90% of the leader's durable log.
// As a voter, that member could delay commits until it has caught up.
func (n *Node) checkPromotions(now, next *Configuration) error {
	for _, m := range next.Members {
		was, ok := now.Find(m.ID)
		if !ok || was.Voter || !m.Voter {
			continue
		}
		p := n.leaderState.find(m.ID)
		if p == nil || p.match < n.writer.persisted-n.writer.persisted/10 || n.extVetoesPromotion(was, p) {
			return ErrLearnerNotCaughtUp
		}
	}
	return nil
}

// appendConfig appends a configuration entry on the leader. The configuration takes effect
// immediately.
func (n *Node) appendConfig(c Configuration) EntryID {
	n.extAppendingConfig(&c)
	id := n.appendOwn(EntryConfig, AppendConfiguration(nil, c))
	n.pushConfig(ConfigAt{At: id, Config: c})
	return id
}

// pushConfig activates a configuration whose entry was just appended.
func (n *Node) pushConfig(c ConfigAt) {
	n.configs.stack = append(n.configs.stack, c)
	n.event(EventConfigAppended, ReasonNone, 0, c.At.Index)
	n.configChanged()
}

func (n *Node) configChanged() {
	n.extConfigChanged()
	if n.role == Leader {
		n.syncProgress()
	}
}

// rollBackConfigs reverts the configurations at or after the given index, where the log was truncated.
func (n *Node) rollBackConfigs(from Index) {
	if i, ok := n.configs.truncate(from); ok {
		n.event(EventConfigRolledBack, ReasonNone, 0, i)
		n.configChanged()
	}
}

// configsCommitted is called after the commit index has advanced, with the previous commit index. It emits
// an event for each newly committed configuration entry.
// On the leader, it also takes the next step of a membership change.
func (n *Node) configsCommitted(before Index) {
	for _, c := range n.configs.from(before + 1) {
		if c.At.Index <= n.log.commit {
			n.event(EventConfigCommitted, ReasonNone, 0, c.At.Index)
			n.extConfigCommitted()
		}
	}
	if n.role == Leader {
		n.continueConfig()
	}
}

// continueConfig takes the next step of a membership change once the latest configuration is committed, even
// if an earlier leader started the change (Raft §6). If that configuration is joint, the leader appends the
// final configuration. If it is final and does not list the leader as a voter, the leader steps down.
func (n *Node) continueConfig() {
	active := n.configs.active()
	if active.At.Index > n.log.commit || n.log.commit < n.leaderState.noop {
		return
	}
	if active.Config.Joint() {
		if n.leaderState.transferee == 0 {
			n.appendConfig(active.Config.final())
		}
		return
	}
	if m, ok := active.Config.Find(n.cfg.ID); !ok || !m.Voter {
		n.stepDownRemoved()
	}
}

// stepDownRemoved makes this leader step down because it is no longer a voter. If the preferred successor (see
// Node.Transfer) has the whole log, the leader first tells it to campaign, so that the cluster need not wait
// for an election timeout.
func (n *Node) stepDownRemoved() {
	hasWholeLog := func(p *progress) bool { return p.match == n.log.last() }
	if p := n.extSuccessor(n.quickestSuccessor(), hasWholeLog); p != nil && hasWholeLog(p) {
		n.sendTimeoutNow(p)
	}
	n.broadcastHeartbeat() // carries the commit index to the others
	n.becomeFollower(n.term, 0, ReasonRemoved, 0)
}

// mustDecode decodes the configuration entry e, and panics if it is malformed. checkMessage validated the
// entry when it arrived, so a failure here is a bug.
func mustDecode(e Entry) ConfigAt {
	c, err := DecodeConfiguration(e.Data)
	if err != nil {
		panic(fmt.Sprintf("raft: configuration %s: %v", e.ID(), err))
	}
	return ConfigAt{At: e.ID(), Config: c}
}
