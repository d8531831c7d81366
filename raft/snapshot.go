package raft

// needSnapshot asks the driver to send a snapshot to a follower that needs compacted entries (Raft
// §7). If the follower is not responding, the transfer is postponed until it responds.
func (n *Node) needSnapshot(p *progress) {
	if !p.heard || !p.active(n.cfg.ElectionTicks) {
		p.probe(p.next)
		p.paused = true // the follower's next heartbeat response resumes probing
		return
	}
	n.beginSnapshotTransfer(p, ReasonCompacted)
}

func (n *Node) beginSnapshotTransfer(p *progress, why Reason) {
	n.event(EventSnapshotNeeded, why, p.id, p.next)
	next := p.next
	p.probe(next)
	p.state = SnapshotTransfer
	n.out.SendSnapshot = append(n.out.SendSnapshot, p.id)
}

// SnapshotSent reports the outcome of a transfer that Output.SendSnapshot requested. `last` is the snapshot's
// last entry, and ok is true if the member has received the snapshot. After a successful transfer, the leader
// waits up to an election timeout for the member's acknowledgement.
func (n *Node) SnapshotSent(to NodeID, last EntryID, ok bool) {
	if n.role != Leader {
		return
	}
	p := n.leaderState.find(to)
	if p == nil || p.state != SnapshotTransfer {
		return
	}
	if !ok {
		n.event(EventSnapshotFailed, ReasonNone, to, last.Index)
		p.probe(p.match + 1)
		p.paused = true // retry after the follower's next heartbeat response
		return
	}
	n.event(EventSnapshotSent, ReasonNone, to, last.Index)
	p.snapshot, p.snapshotTicks = last.Index, 0
}

// tickSnapshots resumes probing any follower that received a snapshot but has not acknowledged it
// within an election timeout. The acknowledgement may have been lost, or the follower may have
// crashed.
func (n *Node) tickSnapshots() {
	for _, p := range n.leaderState.progress {
		if p.state != SnapshotTransfer || p.snapshot == 0 {
			continue
		}
		if p.snapshotTicks++; p.snapshotTicks >= n.cfg.ElectionTicks {
			p.probe(p.snapshot + 1)
			n.leaderState.dirty = true
		}
	}
}

// onInstallSnapshot installs a snapshot from the leader, whose file the driver has already received and made
// durable. If the log contains the snapshot's last entry, the log is kept and only the commit index advances
// (Raft §7, "retain log entries following it"). Otherwise the snapshot replaces the log.
func (n *Node) onInstallSnapshot(m *Message) {
	if !n.heardLeader(m) {
		return
	}
	meta := *m.Snapshot
	last := meta.Last.Index
	switch {
	case last <= n.log.commit:
		n.event(EventSnapshotIgnored, ReasonStale, m.From, last)
	case n.log.terms.contains(meta.Last):
		n.event(EventSnapshotIgnored, ReasonNone, m.From, last)
		n.advanceCommit(last)
	default:
		n.install(meta)
	}
	n.acknowledge(m.From, max(last, n.log.commit))
}

// install discards the log, and adopts the snapshot's position and configuration. The state machine
// is restored later, once the log reset is durable (Output.Restore).
func (n *Node) install(meta SnapshotMeta) {
	n.event(EventSnapshotInstalled, ReasonNone, n.leader, meta.Last.Index)
	n.log.reset(meta.Last)
	n.writer.replaced(meta)
	n.recountWaitingBytes()
	n.applier.install(meta)
	n.configs.stack = []ConfigAt{meta.Config}
	n.extSnapshotInstalled(meta)
	n.configChanged()
}
