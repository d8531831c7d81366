package compare

import (
	"context"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
)

// A member counts as idle if it uses less than idleCPU in one idleWindow. The limit applies to each member, so that it
// does not depend on how many are running. It leaves room for heartbeats and for the 10 ms resolution of /proc.
const (
	idleWindow  = 300 * time.Millisecond
	idleCPU     = 50 * time.Millisecond
	idleTimeout = 15 * time.Second
)

// waitIdle waits until all members have finished the background work of the previous measurement, such as writing a
// snapshot or replaying the WAL. That work would compete with the next measurement for CPU.
func waitIdle(ctx context.Context, subjects ...*subject) error {
	before, err := cpuByMember(subjects)
	if err != nil || len(before) == 0 {
		return err
	}
	for began := time.Now(); time.Since(began) < idleTimeout; {
		if !ctxtime.Sleep(ctx, idleWindow) {
			return ctx.Err()
		}
		after, err := cpuByMember(subjects)
		if err != nil || idle(before, after) {
			return err
		}
		before = after
	}
	say("a member is still busy after %v; continuing", idleTimeout)
	return nil
}

func idle(before, after []time.Duration) bool {
	for i := range after {
		if after[i]-before[i] >= idleCPU {
			return false
		}
	}
	return true
}

func cpuByMember(subjects []*subject) (list []time.Duration, err error) {
	for _, s := range subjects {
		if s.Cluster == nil {
			continue
		}
		for _, m := range s.Members {
			u, err := m.Usage()
			if err != nil {
				return nil, err
			}
			list = append(list, u.CPU)
		}
	}
	return list, nil
}
