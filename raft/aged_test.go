package raft

import (
	"math"
	"testing"
)

// oldTicks is about to overflow on every platform.
const oldTicks = math.MaxInt - 2

func TestAgedTimersOfFollowersStayExpired(t *testing.T) {
	const electionTicks = 10
	silent := progress{heard: true, silentTicks: oldTicks, stalledTicks: oldTicks, received: 1}
	healthy := progress{heard: true, activeTicks: oldTicks}
	for range 5 {
		silent.tick(electionTicks)
		healthy.tick(electionTicks)
	}
	if silent.active(electionTicks) || silent.stalledTicks < electionTicks {
		t.Errorf("a dead follower has been silent for %d ticks, and stalled for %d", silent.silentTicks, silent.stalledTicks)
	}
	if healthy.activeTicks < electionTicks {
		t.Errorf("a healthy follower has been active for %d ticks", healthy.activeTicks)
	}
}

func TestAgedTimersOfLeaderStayExpired(t *testing.T) {
	n := leaderOfOne(t)
	n.leaderState.ticks, n.electionElapsed = oldTicks, oldTicks
	for range 5 {
		n.Tick()
	}
	if elapsed, _ := n.ElectionTimer(); min(elapsed, n.leaderState.ticks) < n.cfg.ElectionTicks {
		t.Errorf("the member has led for %d ticks, and its election timer is at %d", n.leaderState.ticks, elapsed)
	}
}
