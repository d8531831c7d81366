package operator

import (
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/transport"
)

func (p *process) hello(to raft.NodeID) transport.Hello {
	h := p.Monitor.Hello(p.self())
	h.Version, h.To, h.URLs = transport.ProtocolVersion, to, p.url
	return h
}

// backoff is the pause after a failed dial. It doubles with each attempt after the start.
func (p *process) backoff(at time.Duration) time.Duration {
	return min(max(at-p.opened, 0), redialPause)
}

// dial tries a member's addresses in turn, unless the link is open.
func (p *process) dial(l *link) {
	if p.open(l) {
		return
	}
	p.disconnect(l)
	l.due = p.w.now + p.backoff(p.w.now)
	var refusal *transport.Refusal
	for _, url := range l.route.Addresses() {
		q := p.listener(url)
		if q == nil {
			continue
		}
		var accepted bool
		if refusal, accepted = p.shakeHands(l, q); !accepted {
			continue
		}
		theirs := q.hello(p.Config.Member)
		l.peer, l.last, l.route.Answered = q, theirs.Process(), url
		p.post(replica.PeerConnectedEvent{Peer: l.id})
		if refusal = q.confirm(p.hello(l.id)); refusal != nil {
			l.peer = nil
		}
		break
	}
	if refusal != nil && refusal.Reason != l.refusal {
		l.refusal = refusal.Reason
		p.w.logf("%v dials member %v and is refused: %s", p, l.id, refusal.Reason)
	}
	p.post(p.Monitor.Dialled(p.self(), l.id, refusal))
	if l.peer == nil {
		p.post(replica.PeerUnreachableEvent{Peer: l.id})
	}
}

// seek tries the listed address of a member that is connected at another address.
func (p *process) seek(l *link) {
	q := p.listener(l.route.Listed[0])
	if q == nil || l.route.Settled(l.route.Answered) {
		return
	}
	if _, accepted := p.shakeHands(l, q); accepted {
		l.route.Answered = q.url
		p.disconnect(l)
	}
}

// listener returns the running member that p reaches at a URL, or nil.
func (p *process) listener(url string) *process {
	if q := p.w.machineAt(url).process; q != nil && q.Started != nil && q.alive() && p.reaches(q.machine) {
		return q
	}
	return nil
}

// shakeHands lets the acceptor q vet the dialler, then the reverse. The refusal is the acceptor's.
func (p *process) shakeHands(l *link, q *process) (_ *transport.Refusal, accepted bool) {
	ours, theirs := p.hello(l.id), q.hello(p.Config.Member)
	if refusal := q.vet(theirs, ours); refusal != nil {
		return refusal, false
	}
	return nil, p.vet(ours, theirs) == nil
}

func (p *process) vet(ours, peer transport.Hello) *transport.Refusal {
	if refusal := transport.CheckHello(ours, peer); refusal != nil {
		if refusal.Code == transport.RefusedCluster || refusal.Code == transport.RefusedMember {
			p.Monitor.OtherCluster(p.self(), peer)
		}
		return refusal
	}
	refusal, ev := p.Monitor.Vet(p.self(), peer)
	p.post(ev)
	return refusal
}

// confirm dials back: only the process at a member's listed address counts for that member.
func (p *process) confirm(peer transport.Hello) *transport.Refusal {
	l := p.link(peer.From)
	if l == nil {
		l = &link{id: peer.From, route: transport.Route{Listed: []string{peer.URLs}}}
		p.links = append(p.links, l)
	}
	l.route.Tell([]string{peer.URLs}, &peer, p.Replica.Core.Status().Config.At.Index, l.last)
	p.dial(l)
	switch {
	case !l.listed || l.last == peer.Process():
		return nil
	case l.peer != nil:
		return &transport.Refusal{Code: transport.RefusedCopy, Reason: "another process responds at the member's address"}
	}
	return &transport.Refusal{Code: transport.RefusedBusy, Reason: "the member does not respond at its listed address"}
}
