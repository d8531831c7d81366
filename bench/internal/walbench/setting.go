package walbench

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/wal"
)

// setting is one combination of the varied parameters.
type setting struct {
	policy wal.Policy
	batch  int // records that wait together
	entry  int // bytes of each
	fresh  bool
}

var (
	policies = []wal.Policy{
		{Mode: wal.SyncGroup}, {Mode: wal.SyncAlways}, {Mode: wal.SyncInterval, Interval: 2 * time.Millisecond}, {Mode: wal.SyncNone},
	}
	batches = []int{1, 64, batchMax}
	sizes   = []int{256, 1 << 10, sizeMax}
)

const (
	batchMax = 512
	sizeMax  = 16 << 10
)

// usual is the setting of a member with 64 clients.
var usual = setting{policy: policies[0], batch: 64, entry: 256}

// Quick varies one thing at a time, from the usual setting.
func Quick() []setting {
	list := []setting{usual}
	vary := func(change func(*setting)) {
		s := usual
		change(&s)
		if !slices.Contains(list, s) {
			list = append(list, s)
		}
	}
	for _, p := range policies {
		vary(func(s *setting) { s.policy = p })
	}
	for _, n := range batches {
		vary(func(s *setting) { s.batch = n })
	}
	for _, n := range sizes {
		vary(func(s *setting) { s.entry = n })
	}
	vary(func(s *setting) { s.fresh = true })
	return list
}

// Full has all combinations.
func Full() (list []setting) {
	for _, p := range policies {
		for _, batch := range batches {
			for _, entry := range sizes {
				list = append(list, setting{p, batch, entry, false}, setting{p, batch, entry, true})
			}
		}
	}
	return list
}

// ours is the name of Holdfast's log among others.
const ours = "holdfast"

// params of the setting in a log with that name.
func (s setting) params(log string) []harness.Param {
	segments := "recycled"
	if s.fresh {
		segments = "fresh"
	}
	return []harness.Param{
		{Name: "log", Value: log}, {Name: "sync", Value: s.policy.String()}, {Name: "batch", Value: strconv.Itoa(s.batch)},
		{Name: "entry", Value: sizeText(s.entry)}, {Name: "segments", Value: segments},
	}
}

func sizeText(bytes int) string {
	if bytes >= 1<<10 {
		return fmt.Sprintf("%dk", bytes>>10)
	}
	return strconv.Itoa(bytes)
}

// lossy returns a warning if a power failure can lose data under this setting, and otherwise "".
func (s setting) lossy() string {
	if s.policy.Safe() {
		return ""
	}
	return "not durable: a power failure loses data that is still in the page cache (--unsafe-no-fsync)"
}
