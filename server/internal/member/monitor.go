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
	ticked  time.Time // belongs to the core's turn
	serving atomic.Bool
	marks   atomic.Pointer[[]raft.PeerMark] // as of the last tick
	ask     chan string                     // URLs for AskPeers
}

// asksMax bounds the concurrent requests to peers, and the queued ones. The monitor repeats
// dropped requests.
const asksMax = 16

// monitored calls f with exclusive use of the monitor.
func (m *Member) monitored(f func(*recovery.Monitor, recovery.Self)) {
	m.monitor.mu.Lock()
	defer m.monitor.mu.Unlock()
	f(m.monitor.rules, recovery.Self{
		Now: time.Since(m.monitor.began), Raft: *m.published.raft.Load(), Alarms: *m.published.alarms.Load(),
		Serving: m.monitor.serving.Load(), Removed: m.published.removed,
	})
}

func (m *Member) hello() (h transport.Hello) {
	m.monitored(func(r *recovery.Monitor, self recovery.Self) { h = r.Hello(self) })
	return h
}

func (m *Member) vet(peer transport.Hello) (refusal *transport.Refusal) {
	var ev replica.Event
	m.monitored(func(r *recovery.Monitor, self recovery.Self) { refusal, ev = r.Vet(self, peer) })
	if ev != nil {
		m.driver.post(ev)
	}
	return refusal
}

func (m *Member) dialled(peer raft.NodeID, refusal *transport.Refusal) {
	var ev replica.Event
	m.monitored(func(r *recovery.Monitor, self recovery.Self) { ev = r.Dialled(self, peer, refusal) })
	if ev != nil {
		m.driver.post(ev)
	}
}

// tickMonitor is called in the core's turn.
func (m *Member) tickMonitor(now time.Time) {
	if now.Sub(m.monitor.ticked) < recovery.TickEvery {
		return
	}
	m.monitor.ticked = now
	m.publishMarks()
	var a recovery.Actions
	m.monitored(func(r *recovery.Monitor, self recovery.Self) { a = r.Tick(self) })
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

// publishMarks is called in the core's turn.
func (m *Member) publishMarks() {
	marks, _, _ := m.replica.Core.Raft().PeerMarks()
	m.monitor.marks.Store(&marks)
}

func (m *Member) peerMark(id raft.NodeID) raft.PeerMark {
	return peering.MarkOf(*m.monitor.marks.Load(), id)
}

// AskPeers fetches the rosters that the monitor wants, until the member stops.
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
	m.monitored(func(r *recovery.Monitor, self recovery.Self) {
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

// MarkServing is called before clients are let in.
func (m *Member) MarkServing() { m.monitor.serving.Store(true) }

// Trusts reports whether a peer is known to share this member's history.
func (m *Member) Trusts(peer uint64) (trusted bool) {
	m.monitored(func(r *recovery.Monitor, _ recovery.Self) { trusted = r.Trusts(raft.NodeID(peer)) })
	return trusted
}

// Conditions lists what recovery has found about this member and its peers.
func (m *Member) Conditions() (list []reason.Condition) {
	m.monitored(func(r *recovery.Monitor, self recovery.Self) { list = r.Conditions(self) })
	return list
}
