package expiry

// stalls delays lease expiry after this member has stalled, for example because its process or machine
// was paused or overloaded. Clients couldn't renew their leases during the stall: their keep-alives are
// waiting in sockets and queues, and the clients may have to reconnect. Leases that became due during
// or shortly after a stall therefore expire only after the member has run for another election timeout.
//
// Running time is counted separately from the clock. On a permanently overloaded machine, one stall
// follows another, and leases must still expire there.
type stalls struct {
	// awake counts the ticks during which the member was running. A Tick that covers more than a heartbeat
	// interval indicates a stall, and adds only one heartbeat interval.
	awake uint64
	open  []stall // stalls whose grace period hasn't ended, oldest first
}

type stall struct {
	from  uint64 // last tick before the stall; leases that were due by then may expire
	until uint64 // value of awake at which the grace period ends
}

func (g *stalls) tick(before, passed uint64, cfg *Config) {
	long := cfg.HeartbeatTicks
	g.awake += min(passed, long)
	if passed > long {
		g.open = append(g.open, stall{from: before, until: g.awake + cfg.ElectionTicks})
	}
	for len(g.open) > 0 && g.open[0].until <= g.awake {
		g.open = g.open[1:]
	}
}

// due returns the cutoff tick for lease expiry: only leases with a deadline at or before it may expire. The cutoff is
// normally the current tick. During the grace period after a stall, it is the last tick before that stall.
func (g *stalls) due(now uint64) uint64 {
	if len(g.open) > 0 {
		return g.open[0].from
	}
	return now
}
