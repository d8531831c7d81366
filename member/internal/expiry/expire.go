package expiry

import "time"

// leasesPerTick is the maximum number of leases that one call of Expire returns. At the default tick length,
// that is 20,000 per second, in one entry per tick. A member that applies revocations slowly handles
// fewer such calls, and therefore proposes fewer revocations.
const leasesPerTick = 200

// expiryCostMax limits the cost of one expiry, so that the next expiry waits at most twice that long.
const expiryCostMax = 500 * time.Millisecond

// pace limits the cost of expiries to half of the time. Expiries bypass admission, so leases with many keys that
// expire together would otherwise fill the log ahead of all clients.
type pace struct {
	ticked bool          // a tick has passed since the last Expire
	debt   time.Duration // the cost of the issued expiries that time hasn't paid for; negative if time is left
}

func (p *pace) tick(passed uint64, tickLength time.Duration) {
	share := tickLength / 2
	p.ticked = true
	p.debt = max(p.debt-time.Duration(passed)*share, -share)
}

// Expire returns the leases whose revocation the leader must now propose. Only the first call after a Tick returns
// any, so the caller should first report the renewals that have arrived with that tick.
func (l *Lessor) Expire(leases Leases) (ids []int64) {
	if !l.pace.ticked {
		return nil
	}
	l.pace.ticked = false
	retry := l.now + 2*l.cfg.ElectionTicks
	due := l.stalls.due(l.now)
	for len(ids) < leasesPerTick && l.pace.debt < 0 {
		l.deferRenewed(due)
		id, again, ok := l.deadlines.expired(due, retry)
		if !ok {
			break
		}
		if !again {
			l.expiries++
			l.pace.debt += leases.RevokeCost(id, expiryCostMax)
		}
		ids = append(ids, id)
	}
	return ids
}
