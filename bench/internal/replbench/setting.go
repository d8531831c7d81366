package replbench

import (
	"strconv"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/wal"
)

// setting is one combination of the varied parameters.
type setting struct {
	members   int
	network   string // tcp, over loopback, or memory
	proposers int    // each waits for its command before it proposes the next
	sync      wal.Policy
	pipeline  bool // a follower may have more than one message unanswered
	batch     batchPolicy
	alone     bool // the leader sends nothing while it writes
}

// batchPolicy names a built-in policy of package batch.
type batchPolicy string

const (
	each     batchPolicy = "each"
	gathered batchPolicy = "gathered"
	atOnce   batchPolicy = "at-once"
	adaptive batchPolicy = "adaptive"
	byBytes  batchPolicy = "16k"
)

var (
	usual          = setting{3, "tcp", 64, wal.Policy{}, true, gathered, false}
	proposerCounts = []int{1, 64, 1024, 4096}
	policies       = []wal.Policy{{}, {Mode: wal.SyncAlways}, {Mode: wal.SyncInterval, Interval: 2 * time.Millisecond}, {Mode: wal.SyncNone}}
)

// Quick varies one thing at a time, from the usual setting.
func Quick() []setting {
	list := []setting{usual}
	vary := func(change func(*setting)) {
		s := usual
		change(&s)
		if s != usual {
			list = append(list, s)
		}
	}
	for _, n := range proposerCounts {
		vary(func(s *setting) { s.proposers = n })
	}
	for _, p := range policies {
		vary(func(s *setting) { s.sync = p })
	}
	vary(func(s *setting) { s.pipeline = false })
	for _, b := range []batchPolicy{atOnce, each, adaptive, byBytes} {
		vary(func(s *setting) { s.batch = b })
	}
	vary(func(s *setting) { s.alone = true })
	vary(func(s *setting) { s.network = "memory" })
	vary(func(s *setting) { s.members = 5 })
	return list
}

// Full has all combinations over TCP, and the usual ones in memory.
func Full() (list []setting) {
	for _, members := range []int{3, 5} {
		for _, n := range proposerCounts {
			list = append(list, setting{members, "memory", n, wal.Policy{}, true, gathered, false})
			for _, p := range policies {
				for _, pipeline := range []bool{true, false} {
					for _, batch := range []batchPolicy{gathered, atOnce, each, adaptive, byBytes} {
						list = append(list, setting{members, "tcp", n, p, pipeline, batch, false})
					}
				}
			}
		}
	}
	return list
}

// ours is the name of Holdfast's raft among others.
const ours = "holdfast"

// params of the setting in a program with that name.
func (s setting) params(name string) []harness.Param {
	choose := func(which bool, yes, no string) string {
		if which {
			return yes
		}
		return no
	}
	return []harness.Param{
		{Name: "raft", Value: name}, {Name: "members", Value: strconv.Itoa(s.members)}, {Name: "network", Value: s.network}, {Name: "proposers", Value: strconv.Itoa(s.proposers)},
		{Name: "sync", Value: s.sync.String()}, {Name: "pipeline", Value: choose(s.pipeline, "on", "off")},
		{Name: "batch", Value: string(s.batch)}, {Name: "sends", Value: choose(s.alone, "later", "beside")}, {Name: "loses", Value: choose(s.sync.Safe(), "nothing", "acknowledged")},
	}
}

func (s setting) note() string {
	if s.sync.Safe() {
		return ""
	}
	return "loses acknowledged commands if a majority of the members loses power at the same time (--unsafe-no-fsync)"
}
