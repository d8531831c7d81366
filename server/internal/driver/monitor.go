package driver

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/peering"
)

// monitor wraps a recovery.Monitor, which decides which peers this member may connect to and when this member must
// stop serving. The mutex is needed because both the transport's goroutines and the goroutine that runs Raft call
// the Monitor.
type monitor struct {
	mu    sync.Mutex
	rules *recovery.Monitor

	began   time.Time
	ticked  time.Time // time of the last Monitor.Tick; accessed only while running the core actor
	serving atomic.Bool
	marks   atomic.Pointer[[]raft.HighWaterMark] // what each peer has reported as durable; see publishMarks
	ask     chan question                        // requests that AskPeers should send
}

// question is a request for the member list of the peer at url. Unless survey is set, a quorum must confirm the list.
type question struct {
	url    string
	survey bool
}

// post queues a question, or drops it if the queue is full.
func (m *monitor) post(q question) {
	select {
	case m.ask <- q:
	default:
	}
}

// asksMax bounds the requests that AskPeers sends: at most asksMax run at once, and at most asksMax are queued.
// Further requests are dropped, and the recovery monitor repeats them later.
const asksMax = 16

// withMonitor locks the recovery monitor, and calls f with the monitor and a description of this member's current
// state.
func (m *Member) withMonitor(f func(*recovery.Monitor, recovery.Self)) {
	m.monitor.mu.Lock()
	defer m.monitor.mu.Unlock()
	f(m.monitor.rules, recovery.Self{
		Now: time.Since(m.monitor.began), Raft: *m.published.raft.Load(), Alarms: *m.published.alarms.Load(),
		Serving: m.monitor.serving.Load(), Removed: m.published.removed, Closed: m.keys.Closed(),
	})
}

func (m *Member) hello() (h transport.Hello) {
	m.withMonitor(func(r *recovery.Monitor, self recovery.Self) { h = r.Hello(self) })
	return h
}

func (m *Member) checkPeer(peer transport.Hello) (refusal *transport.Refusal) {
	var ev replica.Event
	m.withMonitor(func(r *recovery.Monitor, self recovery.Self) { refusal, ev = r.CheckPeer(self, peer) })
	if ev != nil {
		m.driver.post(ev)
	}
	return refusal
}

func (m *Member) dialled(peer raft.NodeID, refusal *transport.Refusal) {
	var ev replica.Event
	m.withMonitor(func(r *recovery.Monitor, self recovery.Self) { ev = r.Dialled(self, peer, refusal) })
	if ev != nil {
		m.driver.post(ev)
	}
}

// tickMonitor calls the recovery monitor's Tick method, about once per recovery.TickEvery, and performs the
// actions that Tick returns: posting events, reconnecting peers, querying peers or failing this member. The caller
// must be running the core actor, which owns the Raft state.
func (m *Member) tickMonitor(now time.Time) {
	// Accept a slightly early call, because an idle core actor may not run again for a whole interval.
	if now.Sub(m.monitor.ticked) < recovery.TickEvery-tickInterval/2 {
		return
	}
	m.monitor.ticked = now
	m.publishMarks()
	m.reviewKeys()
	m.driver.network.ReviewKeys()
	var a recovery.Actions
	m.withMonitor(func(r *recovery.Monitor, self recovery.Self) { a = r.Tick(self) })
	for _, ev := range a.Events {
		m.driver.post(ev)
	}
	if len(a.Relink) > 0 {
		m.driver.relink(a.Relink)
		m.driver.network.Review()
	}
	for _, url := range a.Ask {
		m.monitor.post(question{url: url})
	}
	for _, url := range a.Survey {
		m.monitor.post(question{url: url, survey: true})
	}
	if a.Exit != nil {
		m.Fail(a.Exit)
	}
}

// publishMarks copies Raft's record of the highest term and log index that each peer has reported as durable
// (raft.HighWaterMark). The transport reads the copy to detect a peer that has lost data. The caller must be running
// the core actor, which owns the Raft state.
func (m *Member) publishMarks() {
	marks, _, _ := m.replica.Core.Raft().HighWaterMarks()
	m.monitor.marks.Store(&marks)
}

func (m *Member) highWaterMark(id raft.NodeID) raft.HighWaterMark {
	return peering.MarkOf(*m.monitor.marks.Load(), id)
}

// AskPeers queries peers on behalf of the recovery monitor, until this member stops. For each peer URL that the
// monitor requests, AskPeers uses one of the callbacks to fetch that peer's description of its cluster (a recovery.Roster),
// and passes the result to the monitor.
func (m *Member) AskPeers(confirmed, known func(context.Context, string) (recovery.Roster, error)) {
	ctx, cancel := context.WithCancel(context.Background())
	var workers sync.WaitGroup
	for range asksMax {
		workers.Go(func() {
			for {
				select {
				case <-ctx.Done():
					return
				case q := <-m.monitor.ask:
					fetch := confirmed
					if q.survey {
						fetch = known
					}
					roster, err := fetch(ctx, q.url)
					m.responded(q, roster, err)
				}
			}
		})
	}
	<-m.Stopped()
	cancel()
	workers.Wait()
}

func (m *Member) responded(q question, roster recovery.Roster, failure error) {
	m.withMonitor(func(r *recovery.Monitor, self recovery.Self) {
		switch {
		case errors.Is(failure, recovery.ErrHasData):
			r.PeerWaits(self, roster)
		case q.survey:
			r.Surveyed(q.url, recovery.Response{Roster: roster, Err: failure})
		case failure == nil:
			if err := r.Confirmed(self, q.url, roster); err != nil {
				m.Fail(err)
			}
		}
	})
}

// MarkServing tells the recovery monitor that this member has caught up and may serve clients. It must be called before the first
// client is accepted.
func (m *Member) MarkServing() {
	if f := m.auth.file; f != nil {
		f.tokens.EndReplay()
	}
	m.monitor.serving.Store(true)
	m.auth.wakeTokenFile()
	m.reviewKeys()
	m.warnOpenPeerPort()
}

// Trusts reports whether the peer's log is known to belong to the same cluster history as this member's log,
// rather than to another cluster with the same IDs.
func (m *Member) Trusts(peer uint64) (trusted bool) {
	m.withMonitor(func(r *recovery.Monitor, self recovery.Self) { trusted = r.Trusts(self, raft.NodeID(peer)) })
	return trusted
}

// recoveryConditions returns the problems that the recovery monitor has found with this member and its peers.
func (m *Member) recoveryConditions() (list []reason.Condition) {
	m.withMonitor(func(r *recovery.Monitor, self recovery.Self) { list = r.Conditions(self) })
	return list
}

func (m *Member) awaitsFounders() (awaits bool) {
	m.withMonitor(func(r *recovery.Monitor, self recovery.Self) { awaits = r.AwaitsFounders(self) })
	return awaits
}
