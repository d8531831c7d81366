package upkeep

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/periodic"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/internal/condition"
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
// The quota check raises the alarm (api.Service.checkQuota). In etcd it stays
// until a client disarms it. Here each member disarms its own alarm once there
// is room again. The percentage of --nospace-auto-disarm-percent is the
// hysteresis: the alarm is raised at the whole quota and disarmed at a part of
// it, so that a store at its limit doesn't alternate between the two.
type disarmer struct {
	below       int64 // bytes; 0 if only clients disarm alarms
	checksBelow int64 // checks in a row that found room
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

// watchSpace checks the size of the store until the member stops.
func (u *Upkeep) watchSpace() {
	var meter growthMeter
	var warner quotaWarner
	d := &disarmer{below: u.set.DisarmBelow()}
	// An alarm for another member, or for none in particular (0), stays: another member can have a smaller quota, and
	// an operator can block writes with such an alarm.
	own := state.Alarm{Member: u.set.Member, Kind: state.AlarmNoSpace}
	for {
		select {
		case <-u.stopping:
			return
		case <-periodic.Next(spaceCheckInterval):
			now, st := time.Now(), u.member.Status()
			current := u.member.Condition()&(condition.NoLeader|condition.Joining|condition.CatchingUp) == 0
			u.member.SetGrowth(meter.measure(sizeSample{now, st.Bytes, st.Compact}, current))
			if space := u.member.Space(); current && warner.shouldWarn(now, space) {
				u.warnOfQuota(space, st.NoSpace)
			}
			if d.shouldDisarm(slices.Contains(st.Alarms, own), st.Bytes) && u.disarm() {
				u.log.Info("disarmed an alarm because the store has room again", "alarm", own.Kind.String(), "from", settings.Hex(own.Member), "bytes", st.Bytes, "below", d.below)
				d.checksBelow = 0
			}
		}
	}
}

func (u *Upkeep) warnOfQuota(space reason.Space, refusing bool) {
	forecast := space.Forecast()
	if refusing {
		forecast = "writes have stopped"
	}
	u.log.Warn("the data is near the quota", "bytes", space.Used, "history-bytes", space.History, "quota-backend-bytes", space.Quota,
		"forecast", forecast, "action", strings.ReplaceAll(space.Advice(), "\n", "; "))
}

// disarm disarms this member's NOSPACE and reports whether it could.
func (u *Upkeep) disarm() bool {
	ctx, cancel := context.WithTimeout(context.Background(), u.set.RequestTimeout())
	defer cancel()
	_, err := u.member.Propose(ctx, &state.AlarmRequest{Member: u.set.Member, Kind: state.AlarmNoSpace})
	return err == nil
}
