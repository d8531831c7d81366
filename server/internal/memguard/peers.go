package memguard

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/member/state"
)

// peer is the record of a connected member. The record ends with the connection, since a member that restarts may
// have another limit.
type peer struct {
	capacity atomic.Int64 // Unbounded until the peer responds
	busy     atomic.Bool  // a request is in flight
	asked    time.Time
	askedAt  int64 // size of the store
}

// peerCapacities returns the last known capacities of the connected peers, and asks those that are due. It doesn't
// wait for a response, so a slow peer delays no check.
func (g *Guard) peerCapacities(ctx context.Context, now time.Time, members []state.Member, bytes int64) map[uint64]int64 {
	capacities, peers := map[uint64]int64{}, map[uint64]*peer{}
	for _, m := range members {
		up, connected := g.member.Connected(m.ID)
		if !connected || m.ID == g.set.Member {
			continue
		}
		p := g.peers[m.ID]
		if p == nil || up+checkPeriod < now.Sub(p.asked) {
			p = new(peer)
		}
		if due := now.Sub(p.asked) >= refreshPeriod || bytes-p.askedAt >= refreshGrowth; due && p.busy.CompareAndSwap(false, true) {
			p.asked, p.askedAt = now, bytes
			g.asking.Go(func() {
				defer p.busy.Store(false)
				if c, err := g.ask(ctx, m); err == nil {
					p.capacity.Store(c)
				} else {
					g.log.Debug("cannot query a peer's memory capacity", "peer", m.Name, "reason", err.Error())
				}
			})
		}
		peers[m.ID], capacities[m.ID] = p, p.capacity.Load()
	}
	g.peers = peers
	return capacities
}
