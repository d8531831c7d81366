package sim

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/sim/internal/model"
	"github.com/holdfast-db/holdfast/transport"
)

// failedCheck plants an error in a small world and returns the check that
// reported it.
func failedCheck(t *testing.T, lie func(w *World)) string {
	t.Helper()
	w := newWorld(Options{Seed: 1, Nodes: 3})
	w.build()
	w.runUntil(second, nil)
	if w.leader() == nil || len(w.oracle.log) == 0 {
		t.Fatal("no leader within a second")
	}
	func() {
		defer func() {
			if p := recover(); p != nil {
				if _, ours := p.(stopRun); !ours {
					panic(p)
				}
			}
		}()
		lie(w)
	}()
	if w.failure == nil {
		return ""
	}
	return w.failure.Check
}

// TestChecksReportPlantedErrors: each check reports the kind of error that it
// is there for.
func TestChecksReportPlantedErrors(t *testing.T) {
	frame := func(m raft.Message) []byte { return transport.AppendMessageFrame(nil, &m) }
	for name, c := range map[string]struct {
		check string
		lie   func(w *World)
	}{
		"two leaders": {"R1", func(w *World) {
			w.elected.leads(w.nodes[0], 99)
			w.elected.leads(w.nodes[1], 99)
		}},
		"a leader without votes": {"R1", func(w *World) { w.elected.checkVotes(w.nodes[0], 99) }},
		"a leader with a minority's votes": {"R1", func(w *World) {
			w.elected.votes[ballot{voter: 2, term: 99}] = 1
			w.elected.checkVotes(w.nodes[0], 99)
		}},
		"a term without a candidate": {"V3", func(w *World) {
			n := w.nodes[0]
			w.elected.began(n, []raft.Event{{Kind: raft.EventBecamePreCandidate, Term: w.elected.opened + 1}}, w.elected.opened+1)
		}},
		"a candidate that doesn't listen": {"V1", func(w *World) { w.nodes[0].checker.checkFollowsLeader(9, raft.Candidate, 9) }},
		"a leader that isn't a member": {"R9", func(w *World) {
			n := w.leader()
			n.id, n.last.role = 9, raft.Follower
			n.checker.checkLeads(raft.Leader, raftOf(n.rep).Commit())
		}},
		"a voter that has nothing": {"R9", func(w *World) {
			n := w.leader()
			learner := w.addNode(raft.Configuration{})
			n.config0.Members = append(n.config0.Members, raft.Member{ID: learner.id})
			n.checker.checkPromoted(&raft.Configuration{Members: []raft.Member{{ID: learner.id, Voter: true}}})
		}},
		"an acknowledgement of an entry that is to be overwritten": {"R7", func(w *World) {
			n := w.leader()
			m := raft.Message{Type: raft.AppendEntriesReply, From: n.id, To: 2, Incarnation: 1, Term: n.checker.shadow.hard.Term, Match: n.checker.shadow.last()}
			n.checker.shadow.log[len(n.checker.shadow.log)-1].term--
			n.checker.checkPromise(2, frame(m))
		}},
		"a write under a lock that was lost": {"K1", func(w *World) {
			b, c := &w.load.locks, w.load.clients[0]
			b.acquired(c, 5)
			b.acquired(w.load.clients[1], 9)
			b.wrote(c, 5, 7)
			b.wrote(w.load.clients[1], 9, 12)
			b.wrote(c, 5, 11)
		}},
		"a lock that two hold": {"K1", func(w *World) {
			w.load.locks.acquired(w.load.clients[0], 5)
			w.load.locks.acquired(w.load.clients[1], 5)
		}},
		"a configuration that is out of date": {"R9", func(w *World) {
			n := w.leader()
			at := raftOf(n.rep).ConfigAt().Index + 1
			w.oracle.configs = append(w.oracle.configs, committedConfig{index: at})
			n.checker.checkConfigured(at)
		}},
		"a joiner that is kept waiting": {"V1", func(w *World) {
			n := w.leader()
			s := raftOf(n.rep).Status()
			s.Config.Config.Members = append(s.Config.Config.Members, raft.Member{ID: 4, Joining: true, Incarnation: 1})
			s.Progress = append(s.Progress, raft.Progress{ID: 4, Match: s.Persisted, RecentActive: true})
			for range joinerTicks + 3 {
				n.checker.ticks[replica.ToCore]++
				n.checker.checkReadyJoiners(&s, true)
			}
		}},
		"a change that was answered and not made": {"R9", func(w *World) {
			w.leader().checker.checkChanged(&raft.ConfigChange{Remove: []raft.NodeID{1}}, 0)
		}},
		"a new address that was answered and not listed": {"R9", func(w *World) {
			w.leader().checker.checkAsked(&replica.MemberChange{Op: replica.UpdateMember, ID: 1, URLs: []string{"http://elsewhere:2380"}}, 0)
		}},
		"a voter that nobody can rely on": {"V6", func(w *World) {
			n := w.leader()
			for _, o := range w.nodes {
				w.net.block(n.id, o.id, 1)
			}
			w.reliedOn = n.id
			w.checkRelied()
		}},
		"a lease that takes too much along": {"L3", func(w *World) {
			e := ending{revision: stateOf(w.leader().rep).Revision(), keys: []string{"a", "b", "c", "d", "e", "f", "g"}}
			w.leader().checker.checkEnding(1, &e)
		}},
		"a lease that ends late": {"L2", func(w *World) {
			w.phase = PhaseConverge
			w.now += 60 * second
			w.load.leases.checkExpiryDue(&leaseRecord{id: 1 << 40, ttl: 5, granted: true})
		}},
		"a terms' race under a cut that stays": {"V2", func(w *World) {
			w.at(second, eventClient, 0, func() { w.elected.opened += 5 })
			w.watchStable("nothing", micros(2*second))
		}},
		"no leader takes writes under a cut that stays": {"V2", func(w *World) {
			w.load.quiet()
			w.runUntil(w.now+5*second, nil)
			for _, n := range w.nodes {
				w.perform(Action{Verb: "stall", Who: byID(n.id), Word: "apply", Micros: 5 * second})
			}
			w.watchStable("nothing", micros(second))
		}},
		"a request that waits for ever": {"V5", func(w *World) {
			w.load.quiet()
			w.leader().enqueue(replica.WatchOpenEvent{Stream: 77, Sink: func([]mvcc.WatchResponse) {}})
			w.checkIdle()
		}},
		"an answer that counts in a later term": {"R7", func(w *World) {
			n := w.leader()
			for _, o := range w.nodes {
				o.checker.answered[n.id].term--
			}
			n.checker.checkAnswers(raftOf(n.rep).Term())
		}},
		"a candidate without pre-votes": {"V3", func(w *World) {
			w.nodes[0].checker.checkPreVotes([]raft.Event{{Kind: raft.EventBecameCandidate, Reason: raft.ReasonPreVoteWon, Term: 99}})
		}},
		"a queue that grows": {"V4", func(w *World) {
			core := &w.leader().actors[replica.ToCore]
			for range 200 {
				core.queue = append(core.queue, replica.JobDoneEvent{})
			}
			w.leader().checker.checkQueue(core)
		}},
		"events for a watcher without room": {"V4", func(w *World) {
			s := &watchStream{w: w, node: w.leader(), room: 1}
			s.checkRoom([]mvcc.WatchResponse{{Revision: 2}, {Revision: 3}})
		}},
		"snapshots that are never removed": {"V4", func(w *World) {
			for i := range 9 {
				f, err := w.leader().fs.Create(fmt.Sprintf("%s/%s/%d.snap", dataDir, replica.SnapshotDir, i))
				if err != nil || f.Close() != nil {
					panic(err)
				}
			}
			w.checkBounded()
		}},
		"an event that doesn't come": {"W9", func(w *World) {
			s := &watchStream{w: w, node: w.leader(), opened: 1}
			at := &watcher{stream: s, from: 1, created: true, request: mvcc.WatchRequest{Key: []byte{0}, End: []byte{0}}}
			s.watchers = []*watcher{at}
			w.now += 100 * second
			s.checkDelivery()
			w.now += 100 * second
			s.checkDelivery()
		}},
		"another value in the hash": {"M2", func(w *World) {
			for i := range w.oracle.model.Changes {
				w.oracle.model.Changes[i].CreateRevision++
			}
			w.leader().checker.checkHashKV(stateOf(w.leader().rep).View())
		}},
		"two votes": {"R2", func(w *World) {
			w.elected.voted(w.nodes[0], raft.HardState{Term: 99, Vote: 1})
			w.elected.voted(w.nodes[0], raft.HardState{Term: 99, Vote: 2})
		}},
		"a term that is not durable": {"R2", func(w *World) {
			n := w.nodes[0]
			n.checker.checkPromise(2, frame(raft.Message{Type: raft.HeartbeatReply, From: 1, To: 2, Incarnation: 1, Term: n.checker.shadow.hard.Term + 1}))
		}},
		"an acknowledgement that is not durable": {"R7", func(w *World) {
			n := w.nodes[0]
			n.checker.checkPromise(2, frame(raft.Message{Type: raft.AppendEntriesReply, From: 1, To: 2, Incarnation: 1, Term: n.checker.shadow.hard.Term, Match: n.checker.shadow.last() + 1}))
		}},
		"a leader that truncates": {"R3", func(w *World) {
			n := w.leader()
			n.checker.checkWrites([]*raft.Persist{{HardState: raft.HardState{Term: n.last.term}, Truncate: 2}})
		}},
		"a leader that truncates before its own entries": {"R3", func(w *World) {
			n := w.leader()
			older := []raft.Entry{{Index: 2, Term: n.last.term - 1}}
			n.checker.checkWrites([]*raft.Persist{{HardState: raft.HardState{Term: n.last.term}, Truncate: 2, Entries: older}})
		}},
		"two entries of one identity": {"R4", func(w *World) {
			for _, data := range []string{"a", "b"} {
				e := raft.Entry{Index: 1, Term: 99, Type: raft.EntryCommand, Data: []byte(data)}
				e.CRC = raft.EntryCRC(e)
				w.nodes[0].checker.checkMatching(&e, 0, true)
			}
		}},
		"a leader without a committed entry": {"R5", func(w *World) {
			w.oracle.log = append(w.oracle.log, committedEntry{term: 98, commitTerm: 98})
			w.elected.checkLeaderCompleteness(w.leader(), 99)
		}},
		"another entry applied": {"R6", func(w *World) {
			w.oracle.entry(w.nodes[0], &raft.Entry{Index: 1, Term: 99})
		}},
		"a skipped index": {"R6", func(w *World) {
			w.oracle.entry(w.nodes[0], &raft.Entry{Index: raft.Index(len(w.oracle.log) + 2), Term: 99})
		}},
		"a commit index that falls": {"R8", func(w *World) {
			n := w.leader()
			n.checker.checkMonotonic(n.last.term, n.last.commit-1)
		}},
		"voters that change at once": {"R9", func(w *World) {
			next := raft.Configuration{Members: []raft.Member{{ID: 1, Voter: true}}}
			w.oracle.checkConfigTransition(w.nodes[0], &raft.Entry{Index: 9, Term: 1}, next)
		}},
		"an acknowledged write that isn't in the log": {"R10", func(w *World) {
			o := &op{node: w.nodes[0], body: &mvcc.PutRequest{Key: []byte("k")}, request: &replica.Request{}, serverAnswer: AnswerOK}
			w.checkReply(o, replica.Reply{Result: &state.Result{Revision: 2}})
		}},
		"a request that is never answered": {"R11", func(w *World) {
			n := w.leader()
			n.checker.expectAnswer(&op{node: n, body: &mvcc.PutRequest{Key: []byte("k")}})
			n.checker.commonTicks += 1 << 20
			n.checker.checkAnswered()
		}},
		"another state at the same index": {"M1", func(w *World) {
			n := w.leader()
			index := stateOf(n.rep).AppliedIndex()
			w.oracle.log[index-1].hashed, w.oracle.log[index-1].hash = true, 1
			n.checker.checkApplied(stateOf(n.rep))
		}},
		"another value at a revision": {"M2", func(w *World) {
			for i := range w.oracle.model.Changes {
				w.oracle.model.Changes[i].Value = []byte("something else")
			}
			w.leader().checker.checkModel(stateOf(w.leader().rep).View())
		}},
		"a stale read": {"C1", func(w *World) {
			o := &op{node: w.nodes[0], query: &mvcc.RangeRequest{Key: []byte("k")}, floor: 1 << 40}
			w.checkRead(o, stateOf(w.nodes[0].rep).View(), 1<<41)
		}},
		"an answer from before the last one": {"C1", func(w *World) {
			c := &client{w: w}
			c.checkSession(&op{node: w.nodes[0], revision: 5})
			c.checkSession(&op{node: w.nodes[0], revision: 4})
		}},
		"a lease that ends early": {"L1", func(w *World) {
			b := w.load.leases
			l := &leaseRecord{id: 1 << 40, ttl: 5, granted: true, renewed: w.now}
			b.checkExpiry(l)
		}},
		"a damaged frame that passes": {"S2", func(w *World) {
			w.net.arriveCorrupt(1, transport.AppendFrame(nil, transport.KindPing))
		}},
		"a damaged entry that passes": {"S2", func(w *World) {
			w.net.arriveMisframed(2, 1, frame(raft.Message{Type: raft.Heartbeat, From: 2, To: 1, Term: 1}))
		}},
		"a second sync of a file whose sync failed": {"S3", func(w *World) {
			n := w.nodes[0]
			n.disk.poisoned = map[string]bool{"data/x.part": true}
			n.inject(disk.Op{Kind: disk.OpSync, Name: "data/x.part"})
		}},
		"a stop for want of room": {"S1", func(w *World) {
			w.nodes[0].disk.full = true
			w.nodes[0].stopAfterError(disk.ErrNoSpace)
		}},
		"a rotten snapshot offered again": {"V1", func(w *World) {
			n, last := w.leader(), raft.EntryID{Index: 7, Term: 1}
			n.checker.noteUnread([]replica.Event{replica.SnapshotSentEvent{To: 2, Last: last, Unreadable: true}})
			n.checker.checkOffers([]replica.SnapshotOrder{{To: 2, Last: last}})
		}},
		"a member that goes on after it heard that it has lost state": {"S1", func(w *World) {
			told := []raft.Event{{Kind: raft.EventDisowned, Peer: 2}}
			w.nodes[0].checker.checkDisowned(told)
			w.nodes[0].checker.checkDisowned(told)
		}},
		"a version of super that the power has taken": {"S1", func(w *World) { w.nodes[0].checker.checkSuper(1 << 40) }},
		"a write that is called durable and was not synced": {"R7", func(w *World) {
			n := w.nodes[0]
			n.disk.written = []string{"data/unsynced.wal"}
			if _, err := n.fs.Create("data/unsynced.wal"); err != nil {
				t.Fatal(err)
			}
			n.checker.checkSynced(7)
		}},
		"a process that stops without a cause": {"S1", func(w *World) {
			w.nodes[0].stopAfterError(disk.ErrIO)
		}},
		"a vote that recovery has lost": {"S1", func(w *World) {
			n := w.leader()
			n.checker.shadow.hard.Vote++
			n.kill()
			n.start()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			if got := failedCheck(t, c.lie); !strings.HasPrefix(got, c.check+" ") {
				t.Errorf("seen by %q, want %s", got, c.check)
			}
		})
	}
	if got := failedCheck(t, func(*World) {}); got != "" {
		t.Errorf("without a planted error: %s", got)
	}
}

// TestWatchChecksReportPlantedErrors: events that are missing, repeated, out of
// order or split are reported.
func TestWatchChecksReportPlantedErrors(t *testing.T) {
	for name, c := range map[string]struct {
		check string
		lie   func(s *watchStream, rs []mvcc.WatchResponse) []mvcc.WatchResponse
	}{
		"nothing wrong": {"", func(s *watchStream, rs []mvcc.WatchResponse) []mvcc.WatchResponse { return rs }},
		"a gap":         {"W3", func(s *watchStream, rs []mvcc.WatchResponse) []mvcc.WatchResponse { return append(rs[:1:1], rs[2:]...) }},
		"a repetition":  {"W3", func(s *watchStream, rs []mvcc.WatchResponse) []mvcc.WatchResponse { return append(rs[:2:2], rs[1:]...) }},
		"progress ahead of an event": {"W7", func(s *watchStream, rs []mvcc.WatchResponse) []mvcc.WatchResponse {
			return append(rs[:1:1], mvcc.WatchResponse{ID: 0, Revision: 3})
		}},
		"a split revision": {"W4", func(s *watchStream, rs []mvcc.WatchResponse) []mvcc.WatchResponse {
			rs[2].Events = rs[2].Events[:1]
			return rs
		}},
		"events before the creation": {"W9", func(s *watchStream, rs []mvcc.WatchResponse) []mvcc.WatchResponse { return rs[1:] }},
		"cancelled without a compaction": {"W9", func(s *watchStream, rs []mvcc.WatchResponse) []mvcc.WatchResponse {
			return append(rs[:1:1], mvcc.WatchResponse{ID: 0, Canceled: true, CompactRevision: 2})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			got := failedCheck(t, func(w *World) {
				s, rs := watchedWorld(w)
				for _, r := range c.lie(s, rs) {
					s.checkResponse(&r)
				}
			})
			if c.check == "" && got != "" || c.check != "" && !strings.HasPrefix(got, c.check+" ") {
				t.Errorf("seen by %q, want %q", got, c.check)
			}
		})
	}
}

// watchedWorld gives the world a short history of its own, and a stream on it
// with the responses that it must receive.
func watchedWorld(w *World) (*watchStream, []mvcc.WatchResponse) {
	m := model.New()
	w.oracle.model = m
	put := func(keys ...string) {
		q := &mvcc.TxnRequest{}
		for _, k := range keys {
			q.Success = append(q.Success, mvcc.Op{Put: &mvcc.PutRequest{Key: []byte(k), Value: []byte("v" + k)}})
		}
		if _, err := m.Txn(q); err != nil {
			panic(err)
		}
	}
	put("a")
	put("a", "b")
	put("c")
	s := &watchStream{w: w, node: w.nodes[0], opened: 1}
	at := &watcher{stream: s, from: 2, request: mvcc.WatchRequest{Key: []byte{0}, End: []byte{0}}}
	s.watchers = []*watcher{at}
	at.recordWatch(&at.request)
	rs := []mvcc.WatchResponse{{ID: 0, Created: true, Revision: 4}}
	byRevision := map[int64]int{}
	for _, c := range m.Changes {
		if _, known := byRevision[c.ModRevision]; !known {
			byRevision[c.ModRevision] = len(rs)
			rs = append(rs, mvcc.WatchResponse{ID: 0, Revision: c.ModRevision})
		}
		r := &rs[byRevision[c.ModRevision]]
		r.Events = append(r.Events, &mvcc.Event{Type: mvcc.EventPut, KV: c.KeyValue})
	}
	return s, rs
}
