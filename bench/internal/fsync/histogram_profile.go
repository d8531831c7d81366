package fsync

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/internal/disk/diskmodel"
)

// syncsEnough is the number of syncs below which a histogram says little about the tail.
const syncsEnough = 1000

// Profile returns the text of a disk profile that has the histogram's mean, and the same share of syncs in each bucket.
// source names the page.
func (h *Histogram) Profile(source string) string {
	notes := []string{
		"A disk profile for --disk-profile (docs/lab/disk-profiles.md), estimated by holdfast bench fsync from a member's metrics.",
		fmt.Sprintf("Page: %q", source),
		fmt.Sprintf("WAL syncs since the member started: %.0f, with a mean of %s", h.Count, harness.Short(h.Mean())),
		"The metrics don't distinguish write sizes, so this latency applies to all sizes. Times within a bucket are estimates.",
	}
	if why := (harness.Machine{}).Pointless(h.Mean()); why != "" {
		notes = append(notes, "Warning: "+why)
	}
	if h.Count < syncsEnough {
		notes = append(notes, fmt.Sprintf("Warning: Fewer than %d syncs say little about the tail. Save the page after the member has served more writes.", syncsEnough))
	}
	if last := h.buckets[len(h.buckets)-2]; last.count < h.Count {
		notes = append(notes, fmt.Sprintf("Warning: %.0f of the syncs exceeded the last bucket of %s. Their duration is unknown, so the profile does not preserve the mean.",
			h.Count-last.count, harness.Short(seconds(last.bound))))
	}
	if slowest := h.slowest(); slowest.count*diskmodel.RankMax < h.Count {
		notes = append(notes, fmt.Sprintf("Warning: Only %.0f of the syncs exceeded %s. The profile has one such stall in a million syncs, its smallest share, which raises the mean.",
			slowest.count, harness.Short(seconds(slowest.low))))
	}
	return profileText(notes, diskmodel.Latency{Bytes: 4 << 10, Quantiles: h.quantiles()})
}

// span is the range of durations of one bucket, in seconds, with the number of syncs before it and within it.
type span struct{ low, width, before, count float64 }

// spans treats the unbounded last bucket like a further doubling.
func (h *Histogram) spans() (list []span) {
	var last bucket
	for _, b := range h.buckets {
		width := b.bound - last.bound
		if math.IsInf(b.bound, 1) {
			width = last.bound
		}
		list = append(list, span{last.bound, width, last.count, b.count - last.count})
		last = b
	}
	return list
}

// slowest returns the last span that has syncs.
func (h *Histogram) slowest() span {
	used := slices.DeleteFunc(h.spans(), func(s span) bool { return s.count == 0 })
	return used[len(used)-1]
}

// position returns where the syncs are within their buckets, from 0 (the lower bound) to 1, such that their durations add
// up to the histogram's sum. The middle would be far off for a fast disk, whose syncs are all in the first bucket of 1 ms.
func (h *Histogram) position() float64 {
	spans := h.spans()
	var least, room float64
	for _, s := range spans {
		least, room = least+s.count*s.low, room+s.count*s.width
	}
	position := (h.sum - least) / room
	if spans[len(spans)-1].count > 0 && position > 0.5 || math.IsNaN(position) { // one hung sync can dominate the sum
		return 0.5
	}
	return min(max(position, 0.02), 0.98)
}

// quantiles spreads each bucket's syncs evenly around position, at most halfway to the bucket's bounds, so that no sync
// takes close to zero time. Ranks are millionths, so a rarer bucket may be omitted, but the last rank that a disk draws
// is reserved for the slowest bucket.
func (h *Histogram) quantiles() (list []diskmodel.Quantile) {
	position, slowest := h.position(), h.slowest()
	spread := min(position, 1-position) / 2
	rank := func(count float64) int64 {
		return min(int64(math.Round(count/h.Count*diskmodel.RankMax)), diskmodel.RankMax-1)
	}
	for _, s := range h.spans() {
		at := func(place float64) time.Duration { return profileTime(seconds(s.low + place*s.width)) }
		first, last := rank(s.before), rank(s.before+s.count)-1
		if s == slowest {
			last = diskmodel.RankMax
		}
		if first == last {
			list = append(list, diskmodel.Quantile{Rank: first, Time: at(position)})
		} else if first < last {
			list = append(list, diskmodel.Quantile{Rank: first, Time: at(position - spread)}, diskmodel.Quantile{Rank: last, Time: at(position + spread)})
		}
	}
	return list
}
