package replica

import "testing"

// For every phase of the ticks, the mark begins within two ticks of the last sync's end. In a stream, the mark
// also leaves a whole tick for the next write.
func TestMarkTime(t *testing.T) {
	const tick = 10_000
	for _, sync := range []int64{200, 4000, 17_000, 300_000} {
		for _, pause := range []int64{0, 9000, 50_000} {
			for phase := int64(0); phase < tick; phase += 250 {
				var m markTimer
				ended := phase
				for range 10 {
					ended += pause + sync
					m.restart()
					m.synced(ended-sync, ended, tick)
				}
				now := max(ended, (ended-sync)/tick*tick+tick) // ticks during the sync are one event at its end
				for !m.due(func() int64 { return now }, tick) {
					now = now/tick*tick + tick
				}
				idle, stream := now-ended, pause < tick
				if idle > 2*tick || stream && idle < tick || !stream && sync > tick && idle > tick {
					t.Fatalf("syncs of %d µs, pauses of %d µs, phase %d µs: a mark after %d µs", sync, pause, phase, idle)
				}
			}
		}
	}
}

// Config.Clock need not be safe for concurrent use, so the log actor must not call it.
func TestOnlyCoreCallsClock(t *testing.T) {
	running, calls := ToCore, map[ActorID]int{}
	c := newCluster(t, 1, func(cfg *Config) {
		cfg.Clock = func() int64 { calls[running]++; return 0 }
	})
	m := c.leader()
	m.alter = func(ev Event) Event { running = ActorOf(ev); return ev }
	clear(calls)
	m.mustPut("k", "v")
	c.tick(3)
	if calls[ToCore] == 0 || len(calls) != 1 {
		t.Errorf("calls by actor: %v; want calls only by actor %v", calls, ToCore)
	}
}
