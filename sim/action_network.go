package sim

import (
	"slices"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
)

// networkVerbs drop, delay, duplicate and misdeliver frames.
var networkVerbs = []verb{
	{"partition", []param{pGroups, pFor}, doPartition,
		"separates members that share no group. A member in several groups is a bridge; a member in none reaches all"},
	{"isolate", []param{pTarget, pFor}, doIsolate, "isolates the member from its peers, but not from clients"},
	{"cut", []param{pLinks, pFor}, doCut, "drops all frames on these links: `1>2` one way, `1-2` both ways"},
	{"uncut", []param{pLinks}, doUncut, "restores these links, whichever `cut`, `isolate` or `partition` has cut them"},
	{"firewall", []param{pLinks, pFor}, doFirewall,
		"needs `relay on`: `1>2` blocks the connections that 1 dials to 2, while those that 2 dials carry frames both ways"},
	{"flap", []param{pTarget, pPeer, pMicros, pCount("times")}, doFlap, "cuts and restores the link N times, each for the duration"},
	{"slow", []param{pLinks, pMicros, pFor}, doSlow, "adds the delay to all frames on these links"},
	{"delay", []param{pLinks, pMicros}, doDelay, "adds the delay to the next frame on each link"},
	{"reconnect", nil, doReconnect, "undoes every `partition`, `isolate`, `cut`, `firewall` and `slow`; stopped members stay down"},
	{"hide", []param{pTarget, pWord(true, "noticed"), pFor}, doHide,
		"makes the member unreachable for clients, whose requests time out. `noticed`: their connections break instead"},
	{"hint", []param{pTarget, pWord(false, "closed", "unreachable"), pPeer}, doHint,
		"tells the first member, truly or not, that the second has exited or is unreachable"},
	{"loss", []param{pLinks, pCount("percent"), pFor}, doLoss, "drops N percent of the frames on these links"},
	{"throttle", []param{pLinks, pCount("bytes"), pFor}, doThrottle, "limits these links to N bytes per second, including snapshots"},
	{"clog", []param{pTarget, pFor}, doClog, "holds back all frames from and to the member, and delivers them afterwards"},
	{"reset", []param{pLinks}, doReset, "resets these connections: frames in flight are lost, and the senders are notified"},
	{"replay", []param{pTarget, pCount("times")}, doReplay, "delivers N old frames from or to the member again"},
	{"late-replies", []param{pTarget, pCount("times")}, doLateReplies,
		"delivers N responses from the member's earlier terms as leader or candidate again"},
	{"misroute", []param{pTarget, pPeer, pFor}, doMisroute, "delivers frames for the first member to the second"},
}

// links resolves an action's links to member IDs. It omits links whose members don't exist.
func (w *World) links(list []Link) (found [][2]raft.NodeID) {
	for _, l := range list {
		if from, to := w.target(l.From), w.target(l.To); from != nil && to != nil && from != to {
			found = append(found, [2]raft.NodeID{from.id, to.id})
		}
	}
	return found
}

func doCut(w *World, a *Action) bool { return w.cutFor(w.links(a.Links), a.For) }

func doUncut(w *World, a *Action) bool {
	links := slices.DeleteFunc(w.links(a.Links), func(l [2]raft.NodeID) bool { return w.net.open(l[0], l[1]) })
	for _, l := range links {
		w.net.cut[l[0]][l[1]] = 0
		w.net.links[l[0]][l[1]].uncuts++
	}
	for _, l := range links {
		w.faults.notifyConnected(w.node(l[0]), w.node(l[1]))
	}
	return len(links) > 0
}

// cutFor blocks links for a while, or until heal.
func (w *World) cutFor(links [][2]raft.NodeID, micros int64) bool {
	if len(links) > 0 {
		w.faults.repairAfter(&repair{link: true, undo: w.faults.cut(links)}, micros)
	}
	return len(links) > 0
}

func doFirewall(w *World, a *Action) bool {
	links := w.links(a.Links)
	if len(links) == 0 || !w.plan.relay {
		return false
	}
	w.faults.repairAfter(&repair{link: true, undo: w.net.firewall(links)}, a.For)
	return true
}

func doPartition(w *World, a *Action) bool {
	groups := map[raft.NodeID][]int{}
	for i, g := range a.Groups {
		for _, name := range g {
			if n := w.target(name); n != nil {
				groups[n.id] = append(groups[n.id], i)
			}
		}
	}
	var links [][2]raft.NodeID
	for _, from := range w.nodes {
		for _, to := range w.nodes {
			if g, h := groups[from.id], groups[to.id]; len(g) > 0 && len(h) > 0 && !share(g, h) {
				links = append(links, [2]raft.NodeID{from.id, to.id})
			}
		}
	}
	return w.cutFor(links, a.For)
}

func share(a, b []int) bool {
	return slices.ContainsFunc(a, func(x int) bool { return slices.Contains(b, x) })
}

func doIsolate(w *World, a *Action) bool {
	n := w.target(a.Who)
	if n == nil || len(w.nodes) == 1 {
		return false
	}
	w.faults.repairAfter(&repair{link: true, undo: w.faults.isolate(n)}, a.For)
	return true
}

func doReconnect(w *World, _ *Action) bool {
	for _, r := range w.faults.repairs {
		if r.link {
			w.faults.mend(r)
		}
	}
	return true
}

func doFlap(w *World, a *Action) bool {
	from, to := w.target(a.Who), w.target(a.Peer)
	if from == nil || to == nil || from == to || a.Micros == 0 {
		return false
	}
	w.faults.flapping(from.id, to.id, a.Micros, max(a.Count, 1))
	return true
}

func doDelay(w *World, a *Action) bool {
	list := w.links(a.Links)
	for _, l := range list {
		w.net.links[l[0]][l[1]].late += a.Micros
	}
	return len(list) > 0
}

func doSlow(w *World, a *Action) bool {
	links := w.links(a.Links)
	for _, l := range links {
		w.net.slow[l[0]][l[1]] += a.Micros
	}
	w.faults.repairAfter(&repair{link: true, undo: func() {
		for _, l := range links {
			w.net.slow[l[0]][l[1]] -= a.Micros
		}
	}}, a.For)
	return len(links) > 0
}

func doHide(w *World, a *Action) bool {
	n := w.target(a.Who)
	if n == nil || !n.clientUp {
		return false
	}
	n.clientUp = false
	if a.Word == "noticed" {
		w.load.connectionsLost(n)
	}
	w.faults.undoAfter(a.For, func() { n.clientUp = true })
	return true
}

func doHint(w *World, a *Action) bool {
	n, peer := w.target(a.Who), w.target(a.Peer)
	if n == nil || !n.up || peer == nil || peer == n {
		return false
	}
	if a.Word == "unreachable" {
		n.enqueue(replica.PeerUnreachableEvent{Peer: peer.id})
	} else {
		n.enqueue(replica.PeerClosedEvent{Peer: peer.id})
		w.faults.answersAfterAll(n, peer)
	}
	return true
}

func doLoss(w *World, a *Action) bool {
	links := w.links(a.Links)
	ppm := int(min(a.Count, 100)) * 10_000
	for _, l := range links {
		w.net.links[l[0]][l[1]].lossPPM += ppm
	}
	w.faults.undoAfter(a.For, func() {
		for _, l := range links {
			w.net.links[l[0]][l[1]].lossPPM -= ppm
		}
	})
	return len(links) > 0
}

func doThrottle(w *World, a *Action) bool {
	links := w.links(a.Links)
	for _, l := range links {
		w.net.links[l[0]][l[1]].throttle.Rate = a.Count
	}
	w.faults.undoAfter(a.For, func() {
		for _, l := range links {
			w.net.links[l[0]][l[1]].throttle.Rate = 0
		}
	})
	return len(links) > 0 && a.Count > 0
}

func doClog(w *World, a *Action) bool {
	n := w.target(a.Who)
	if n == nil || a.For == 0 {
		return false
	}
	for _, o := range w.nodes {
		for _, l := range []*link{&w.net.links[n.id][o.id], &w.net.links[o.id][n.id]} {
			l.clogged = max(l.clogged, w.now+a.For)
		}
	}
	return true
}

func doReset(w *World, a *Action) bool {
	links := w.links(a.Links)
	for _, l := range links {
		w.net.links[l[0]][l[1]].resets++
		if n := w.node(l[0]); n.up {
			n.enqueue(replica.PeerUnreachableEvent{Peer: l[1]})
		}
	}
	return len(links) > 0
}

func doReplay(w *World, a *Action) bool {
	n := w.target(a.Who)
	return n != nil && w.net.replay(n.id, max(a.Count, 1)) > 0
}

func doMisroute(w *World, a *Action) bool {
	n, other := w.target(a.Who), w.target(a.Peer)
	if n == nil || other == nil || n == other || w.net.misrouted[n.id] != 0 {
		return false
	}
	w.net.misrouted[n.id] = other.id
	w.faults.undoAfter(a.For, func() { w.net.misrouted[n.id] = 0 })
	return true
}

// The rest of this file delivers stale responses. Their recipient was a leader or candidate when they were sent, and
// may since have stepped down, truncated its log and been elected again.

// answers summarizes one member's responses to another member: the highest index and heartbeat round that it
// acknowledged in the latest term, and the highest term for which it granted a pre-vote.
type answers struct {
	term    raft.Term
	match   raft.Index
	round   uint64
	preVote raft.Term
}

// noteAnswer records an outgoing response.
func (ck *nodeChecker) noteAnswer(m *raft.Message, to raft.NodeID, frame []byte) {
	n := ck.n
	a := &ck.answered[to]
	switch m.Type {
	case raft.AppendEntriesReply, raft.HeartbeatReply:
		if ck.hasLostState() {
			ck.judgeResponse(m, n.w.node(to))
		}
		if m.Term > a.term {
			*a = answers{term: m.Term, preVote: a.preVote}
		}
		if m.Term == a.term {
			a.match, a.round = max(a.match, m.Match), max(a.round, m.Round)
		}
	case raft.RequestPreVoteReply:
		if !m.Reject {
			a.preVote = max(a.preVote, m.Term)
		}
	case raft.RequestVoteReply:
	default:
		return
	}
	n.w.net.late.keep(to, m, pastFrame{n.id, to, frame, n.w.now})
}

// lateReplies holds recent responses, by recipient and message type.
type lateReplies [maxMembers + 1][raft.HeartbeatReply + 1]*replyRing

type replyRing struct {
	frames [lateKept]pastFrame
	terms  [lateKept]raft.Term
	next   int
}

// lateKept is the number of responses kept per type. Heartbeat rounds restart at 1 in each term, so only responses to
// the first lateRoundsMax rounds are likely to be mistaken for current responses.
const (
	lateKept      = 24
	lateRoundsMax = 12
)

func (l *lateReplies) keep(to raft.NodeID, m *raft.Message, f pastFrame) {
	if m.Round > lateRoundsMax || m.Reject {
		return
	}
	if l[to][m.Type] == nil {
		l[to][m.Type] = &replyRing{}
	}
	r := l[to][m.Type]
	r.frames[r.next%lateKept], r.terms[r.next%lateKept] = f, m.Term
	r.next++
}

// before returns the responses to a member from terms before term.
func (l *lateReplies) before(to raft.NodeID, term raft.Term) (list []pastFrame) {
	for _, r := range l[to] {
		if r == nil {
			continue
		}
		for i := range min(r.next, lateKept) {
			if r.terms[i] < term {
				list = append(list, r.frames[i])
			}
		}
	}
	return list
}

func doLateReplies(w *World, a *Action) bool {
	n := w.target(a.Who)
	if n == nil || !n.up {
		return false
	}
	list := w.net.late.before(n.id, n.last.term)
	if len(list) == 0 {
		return false
	}
	for range max(a.Count, 1) {
		f := list[w.net.draw.IntN(len(list))]
		if w.net.open(f.from, f.to) {
			w.at(w.net.draw.Between(1, 2*millisecond), eventFrame, uint8(f.to), func() { w.net.arrive(f.from, f.to, f.bytes, f.sent) })
		}
	}
	return true
}
