package sim

import "github.com/holdfast-db/holdfast/raft"

// Answers that arrive late. The addressee led, or stood for election, when they were
// sent; by the time they come it may have lost the leadership and a part of its log,
// and lead again.

// answers is what a member has answered another: in the last term in which it did,
// the highest index that it acknowledged and the highest heartbeat round that it
// echoed; and the highest term for which it has granted a pre-vote.
type answers struct {
	term    raft.Term
	match   raft.Index
	round   uint64
	preVote raft.Term
}

// noteAnswer follows what a member sends.
func (n *Node) noteAnswer(m *raft.Message, to raft.NodeID, frame []byte) {
	a := &n.answered[to]
	switch m.Type {
	case raft.AppendEntriesReply, raft.HeartbeatReply:
		if n.forgetful() {
			n.judgeResponse(m, n.w.node(to))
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

// lateReplies are some of the answers that each member was sent, by type.
type lateReplies [maxMembers + 1][raft.HeartbeatReply + 1]*replyRing

type replyRing struct {
	frames [lateKept]pastFrame
	terms  [lateKept]raft.Term
	next   int
}

// lateKept answers of each type are remembered. Rounds are counted from 1 in each
// term, so of the echoes only those of the first rounds can be mistaken for later ones.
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

// before lists the answers that a member was sent in terms before one.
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
			w.at(w.net.draw.between(1, 2*millisecond), eventFrame, uint8(f.to), func() { w.net.arrive(f.from, f.to, f.bytes, f.sent) })
		}
	}
	return true
}
