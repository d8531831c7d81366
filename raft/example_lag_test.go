package raft_test

import (
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// The documented driver must catch up a follower that needs entries which the leader no longer has in memory. The
// follower is a deposed leader, so its log must also be truncated.
func TestExampleDriverCatchesUpFollower(t *testing.T) {
	limits := raft.DefaultConfig(1, 1, 1)
	for name, c := range map[string]struct{ batches, entries, bytes int }{
		"by bytes":                      {3 * limits.TailBytesMax >> 20, 4, 1 << 18},
		"by entries":                    {3, limits.TailEntriesMax, 1},
		"entries larger than a message": {3, 1, limits.TailBytesMax + limits.MessageBytesMax},
	} {
		t.Run(name, func(t *testing.T) {
			drivers := startDrivers()
			var applied [3]int
			var isolated raft.NodeID
			for i, d := range drivers {
				deliver := d.send
				d.send = func(messages []raft.Message) {
					deliver(slices.DeleteFunc(messages, func(m raft.Message) bool { return m.From == isolated || m.To == isolated }))
				}
				d.apply = func([]byte) { applied[i]++ }
			}
			propose := func(d *driver) {
				if _, err := d.node.Propose(slices.Repeat([][]byte{make([]byte, c.bytes)}, c.entries)); err != nil {
					t.Fatal(err)
				}
				runDrivers(drivers, 20)
			}
			drivers[0].node.Campaign()
			runDrivers(drivers, 20)
			isolated = 1
			propose(drivers[0]) // never committed
			runDrivers(drivers, 10*limits.ElectionTicks)
			leader := drivers[drivers[1].node.Leader()-1]
			for range c.batches {
				propose(leader)
			}
			isolated = 0
			runDrivers(drivers, 10*limits.ElectionTicks)
			if n := c.batches * c.entries; applied != [3]int{n, n, n} {
				t.Errorf("the members applied %v commands, want %d each", applied, n)
			}
			if !slices.EqualFunc(drivers[0].log, leader.log, func(a, b raft.Entry) bool { return a.ID() == b.ID() }) {
				t.Error("the follower's log differs from the leader's")
			}
		})
	}
}
