package steering

import (
	"context"
	"time"
)

// restAfter is how long the checks of healthy members continue after the proxy's start, and after its last client.
const restAfter = 3 * time.Second

// Use records that the proxy has a client, until the caller calls release. Members that rest are checked at once.
func (mon *Monitor) Use() (release func()) {
	mon.mu.Lock()
	defer mon.mu.Unlock()
	mon.users++
	mon.used.fire()
	return mon.release
}

func (mon *Monitor) release() {
	mon.mu.Lock()
	defer mon.mu.Unlock()
	if mon.users--; mon.users == 0 {
		mon.idleSince = time.Now()
	}
}

// rest suspends the checks of a healthy member while the proxy has no client. The checks of any other member continue,
// so that no client has to wait for a member that is known to be down, sick or impossible to check.
func (m *Member) rest(ctx context.Context) {
	mon := m.monitor
	mon.mu.Lock()
	defer mon.mu.Unlock()
	if mon.users > 0 || time.Since(mon.idleSince) < restAfter || m.Rank() != Healthy || !m.ready() {
		return
	}
	m.setRank(Unchecked)
	mon.wait(ctx, &mon.used)
}

// AwaitCheck waits while the member is Unchecked, which is at most lateAfter. The caller must be using the monitor.
func (m *Member) AwaitCheck(ctx context.Context) {
	m.monitor.mu.Lock()
	defer m.monitor.mu.Unlock()
	for m.Rank() == Unchecked && ctx.Err() == nil {
		m.monitor.wait(ctx, &m.monitor.checked)
	}
}

// AwaitChoice waits while the best rank is Unchecked, which is at most lateAfter. The caller must be using the monitor.
func (mon *Monitor) AwaitChoice(ctx context.Context) {
	mon.mu.Lock()
	defer mon.mu.Unlock()
	for mon.bestRank() == Unchecked && ctx.Err() == nil {
		mon.wait(ctx, &mon.checked)
	}
}

func (mon *Monitor) bestRank() Rank {
	best := Failing
	for m := range mon.members {
		best = min(best, m.Rank())
	}
	return best
}

// wait releases the monitor's mutex until s fires or ctx ends.
func (mon *Monitor) wait(ctx context.Context, s *signal) {
	fired := s.next()
	mon.mu.Unlock()
	defer mon.mu.Lock()
	select {
	case <-fired.Done():
	case <-ctx.Done():
	}
}
