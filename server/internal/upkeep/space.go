package upkeep

import (
	"context"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/periodic"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/settings"
)

const (
	// spaceCheckInterval is the time between two checks of the store's size.
	spaceCheckInterval = time.Second
	// spaceChecksMin is how many checks in a row must find room. A compaction
	// frees space at once, but a client may fill it again soon.
	spaceChecksMin = 2
)

// disarmer decides when to disarm this member's alarm NOSPACE; it has no clock.
//
// The quota check raises the alarm (api.Service.checkQuota), and as in etcd it
// stays until a client disarms it. With --nospace-auto-disarm-percent each
// member disarms its own alarm once there is room again. The percentage is the
// hysteresis: the alarm is raised at the whole quota and disarmed at a part of
// it, so that a store at its limit doesn't alternate between the two.
type disarmer struct {
	below       int64 // bytes
	checksBelow int64 // checks in a row that found room
}

// newDisarmer returns nil if only clients disarm alarms.
func newDisarmer(set *settings.Settings) *disarmer {
	if set.NoSpaceDisarmPercent == 0 || set.Quota() == 0 {
		return nil
	}
	return &disarmer{below: set.Quota() / 100 * int64(set.NoSpaceDisarmPercent)}
}

// shouldDisarm takes the result of a check: whether the alarm is raised, and
// the size of the store.
func (d *disarmer) shouldDisarm(raised bool, bytes int64) (disarm bool) {
	if !raised || bytes >= d.below {
		d.checksBelow = 0
		return false
	}
	d.checksBelow++
	return d.checksBelow >= spaceChecksMin
}

// autoDisarm disarms this member's NOSPACE when there is room again, until the
// member stops. An alarm for another member, or for none in particular (0), stays.
func (u *Upkeep) autoDisarm(d *disarmer) {
	for {
		select {
		case <-u.stopping:
			return
		case <-periodic.Next(spaceCheckInterval):
			if bytes := u.member.Status().Bytes; d.shouldDisarm(u.hasNoSpace(), bytes) && u.disarm() {
				u.log.Info("disarmed an alarm because the store has room again", "alarm", state.AlarmNoSpace.String(), "from", settings.Hex(u.set.Member), "bytes", bytes, "below", d.below)
				d.checksBelow = 0
			}
		}
	}
}

// hasNoSpace reports whether this member's NOSPACE is raised.
func (u *Upkeep) hasNoSpace() bool {
	for _, a := range u.member.Status().Alarms {
		if a.Kind == state.AlarmNoSpace && a.Member == u.set.Member {
			return true
		}
	}
	return false
}

// disarm disarms this member's NOSPACE and reports whether it could.
func (u *Upkeep) disarm() bool {
	ctx, cancel := context.WithTimeout(context.Background(), u.set.RequestTimeout())
	defer cancel()
	_, err := u.member.Propose(ctx, &state.AlarmRequest{Member: u.set.Member, Kind: state.AlarmNoSpace})
	return err == nil
}
