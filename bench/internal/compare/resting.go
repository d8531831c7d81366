package compare

import (
	"context"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
)

// The row in this file measures the cost of a cluster while no client sends requests.

const restTime = 15 * time.Second

const atRest topic = "No load (three members)"

var resting = &stage{name: "three idle members", programs: servers, members: 3}

var restingRows = []row{
	{37, atRest, "idle member", resting, 3, []figure{{cpuPerSecond, atMost(0.75)}, {resident, atMost(1.15)}, {metric: anonymous}}, idleCost},
}

// idleCost measures the CPU time per second and the memory of a member, as means over all members.
func idleCost(ctx context.Context, s *subject) (sample, error) {
	before, err := s.CPU()
	if err != nil {
		return nil, err
	}
	began := time.Now()
	if !ctxtime.Sleep(ctx, s.shortened(restTime)) {
		return nil, ctx.Err()
	}
	cpu, got, members := -before, sample{}, float64(len(s.Members))
	for _, m := range s.Members {
		u, err := m.Usage()
		if err != nil {
			return nil, err
		}
		cpu += u.CPU
		got[resident] += float64(u.RSSBytes) / members
		got[anonymous] += float64(u.RSSAnonymous) / members
	}
	got[cpuPerSecond] = float64(cpu) / time.Since(began).Seconds() / members
	return got, nil
}
