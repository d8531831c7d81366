package operator

import (
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/sim/internal/host"
	"github.com/holdfast-db/holdfast/transport"
)

// This file and handshake.go take the place of the sockets in transport/tcp.
const (
	dialDelayMax = 50 * time.Millisecond // before a link's first attempt
	redialPause  = time.Second
	readTimeout  = time.Second
)

// link is the connection that a process dials to one member.
type link struct {
	id      raft.NodeID
	route   transport.Route
	listed  bool          // false: the member is known only from its Hello
	leaving time.Duration // if not 0, when the configuration dropped the member

	peer    *process          // nil: not connected
	last    transport.Process // the process that responded last
	due     time.Duration     // of the next dial or, if connected, of the read timeout
	refusal string            // the last one that was traced
}

func (p *process) link(id raft.NodeID) *link {
	for _, l := range p.links {
		if l.id == id {
			return l
		}
	}
	return nil
}

func (p *process) removed(id raft.NodeID) bool { return p.Replica.Apply.State().Removed(uint64(id)) }

func (p *process) setPeers(config raft.Configuration) {
	for _, l := range p.links {
		if _, found := config.Find(l.id); !found && l.listed && l.leaving == 0 {
			l.leaving = p.w.now
		}
	}
	for _, m := range config.Members {
		if m.ID == p.Config.Member {
			continue
		}
		l := p.link(m.ID)
		if l == nil {
			l = &link{id: m.ID, due: p.w.now + redialPause}
			p.links = append(p.links, l)
			p.later(p.w.jitter(dialDelayMax), func() { p.dial(l) })
		}
		l.listed, l.leaving, l.route.Listed = true, 0, []string{m.Address}
	}
}

// open reports whether frames on a link arrive.
func (p *process) open(l *link) bool {
	return l != nil && l.peer != nil && l.peer.alive() && p.reaches(l.peer.machine)
}

func (p *process) maintainLinks() {
	now := p.w.now
	for _, l := range slices.Clone(p.links) {
		switch {
		case !l.listed && (l.peer == nil || p.removed(l.id)), l.leaving != 0 && now > l.leaving+2*electionTimeout && p.removed(l.id):
			p.hangUp(l.id)
			p.links = slices.DeleteFunc(p.links, func(other *link) bool { return other == l })
		case p.open(l):
			l.due = now + readTimeout
			p.seek(l)
		case now >= l.due:
			p.dial(l)
		}
	}
}

func (p *process) disconnect(l *link) {
	if l != nil && l.peer != nil {
		l.peer, l.due = nil, p.w.now
		p.post(replica.PeerUnreachableEvent{Peer: l.id})
	}
}

// hangUp closes the connections to and from a member.
func (p *process) hangUp(id raft.NodeID) {
	p.disconnect(p.link(id))
	for _, q := range p.w.running() {
		if back := q.link(p.Config.Member); q.Config.Member == id && back != nil && back.peer == p {
			q.disconnect(back)
		}
	}
}

// closeSockets does what the kernel does after a process has exited.
func (p *process) closeSockets() {
	for _, q := range p.w.running() {
		for _, l := range q.links {
			if l.peer == p && q.reaches(p.machine) {
				q.disconnect(l)
				q.later(p.host.Latency, func() { q.post(replica.PeerClosedEvent{Peer: l.id}) })
			}
		}
	}
}

func (p *process) send(f replica.OutFrame) {
	l := p.link(f.To)
	if !p.open(l) {
		return
	}
	frame, _, err := transport.DecodeFrame(f.Frame)
	p.w.must(err)
	ev, err := replica.DecodeFrame(p.Config.Member, frame)
	p.w.must(err)
	to := l.peer
	p.w.after(p.host.Latency, func() { to.post(ev) })
}

// sendSnapshot transfers a snapshot on a connection of its own.
func (p *process) sendSnapshot(order replica.SnapshotOrder) {
	sent := replica.SnapshotSentEvent{To: order.To, Last: order.Last}
	var file host.SnapshotFile
	sender, err := p.Replica.OpenSnapshot(order.Last)
	if err == nil {
		file, err = host.ReadSnapshot(sender)
	}
	sent.Unreadable = err != nil
	if l := p.link(order.To); err == nil && p.open(l) {
		if _, accepted := p.shakeHands(l, l.peer); accepted {
			sent.OK = l.peer.receiveSnapshot(p, order.Term, file)
		}
	}
	p.post(sent)
}

func (p *process) receiveSnapshot(from *process, term raft.Term, file host.SnapshotFile) bool {
	meta, err := file.Store(p.Replica.ReceiveSnapshot)
	if err == nil {
		err = replica.MarkCopied(p.Config.FS, dataDir, meta.Last.Index)
	}
	if err != nil {
		p.w.logf("%v cannot store a snapshot: %v", p, err)
		return false
	}
	p.w.logf("%v receives snapshot %v from %v", p, meta.Last, from)
	p.post(replica.SnapshotArrivedEvent{
		From: from.Config.Member, Incarnation: from.Replica.Recovered().Incarnation, Term: term, Meta: meta, Bytes: file.Size,
	})
	return true
}
