package member

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/peering"
	"github.com/holdfast-db/holdfast/internal/reason"
	"github.com/holdfast-db/holdfast/internal/recovery"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/transport"
)

// monitor drives a recovery.Monitor, which the transport's goroutines share with the core.
type monitor struct {
	mu    sync.Mutex
	rules *recovery.Monitor

	began   time.Time
	ticked  time.Time // accessed only in the core's turn
	serving atomic.Bool
	marks   atomic.Pointer[[]raft.PeerMark] // Raft's peer marks, as of the last tick
	ask     chan string                     // URLs for AskPeers
}

// asksMax bounds both the concurrent and the queued roster requests. Further requests are dropped; the monitor
// repeats them later.
const asksMax = 16

// withMonitor calls f with the monitor locked, passing the member's current state.
func (m *Member) withMonitor(f func(*recovery.Monitor, recovery.Self)) {
	m.monitor.mu.Lock()
	defer m.monitor.mu.Unlock()
	f(m.monitor.rules, recovery.Self{
		Now: time.Since(m.monitor.began), Raft: *m.published.raft.Load(), Alarms: *m.published.alarms.Load(),
		Serving: m.monitor.serving.Load(), Removed: m.published.removed,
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

// tickMonitor ticks the recovery monitor if a tick is due, and performs the resulting actions. It is called in
// the core's turn.
func (m *Member) tickMonitor(now time.Time) {
	if now.Sub(m.monitor.ticked) < recovery.TickEvery {
		return
	}
	m.monitor.ticked = now
	m.publishMarks()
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
		select {
		case m.monitor.ask <- url:
		default:
		}
	}
	if a.Exit != nil {
		m.Fail(a.Exit)
	}
}

// publishMarks publishes Raft's high-water marks of the peers (raft.PeerMark) for the transport. It is called
// in the core's turn.
func (m *Member) publishMarks() {
	marks, _, _ := m.replica.Core.Raft().PeerMarks()
	m.monitor.marks.Store(&marks)
}

func (m *Member) peerMark(id raft.NodeID) raft.PeerMark {
	return peering.MarkOf(*m.monitor.marks.Load(), id)
}

// AskPeers uses members to fetch the rosters that the monitor requests. It returns when the member stops.
func (m *Member) AskPeers(members func(context.Context, string) (recovery.Roster, error)) {
	ctx, cancel := context.WithCancel(context.Background())
	var workers sync.WaitGroup
	for range asksMax {
		workers.Go(func() {
			for {
				select {
				case <-ctx.Done():
					return
				case url := <-m.monitor.ask:
					roster, err := members(ctx, url)
					m.responded(url, roster, err)
				}
			}
		})
	}
	<-m.stopped
	cancel()
	workers.Wait()
}

func (m *Member) responded(url string, roster recovery.Roster, failure error) {
	m.withMonitor(func(r *recovery.Monitor, self recovery.Self) {
		switch {
		case errors.Is(failure, recovery.ErrHasData):
			r.PeerWaits(self, roster)
		case failure == nil:
			if err := r.Confirmed(self, url, roster); err != nil {
				m.Fail(err)
			}
		}
	})
}

// MarkServing must be called before the member accepts clients.
func (m *Member) MarkServing() { m.monitor.serving.Store(true) }

// Trusts reports whether a peer is known to share this member's history.
func (m *Member) Trusts(peer uint64) (trusted bool) {
	m.withMonitor(func(r *recovery.Monitor, _ recovery.Self) { trusted = r.Trusts(raft.NodeID(peer)) })
	return trusted
}

// Conditions returns the problems that the recovery monitor has found with this member and its peers.
func (m *Member) Conditions() (list []reason.Condition) {
	m.withMonitor(func(r *recovery.Monitor, self recovery.Self) { list = r.Conditions(self) })
	return list
}
