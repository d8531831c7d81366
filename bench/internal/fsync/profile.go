package fsync

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/internal/disk/diskmodel"
)

const limitsTemplate = `
# Latencies don't reveal a volume's limits. Copy them from the vendor's documentation, and remove the #.
# Omit "burst ..." if the volume has no credits.
# iops 120 burst 3500 for 30m
# bandwidth 25MB/s burst 170MB/s for 30m
# io-size 256KiB
# credits 0%
`

// Profile returns the text of a disk profile with the latencies of Holdfast's way of writing. Judge must have accepted
// the results.
func Profile(m harness.Machine, results []harness.Result) string {
	var latencies []diskmodel.Latency
	var counts []string
	for _, records := range recordCounts {
		s := usual
		s.records = records
		if r := find(results, s); r != nil {
			latencies = append(latencies, diskmodel.Latency{Bytes: int64(s.writeBytes()), Quantiles: quantiles(r)})
			counts = append(counts, fmt.Sprint(r.Latency.TotalCount()))
		}
	}
	notes := []string{
		"A disk profile for --disk-profile (docs/lab/disk-profiles.md), measured by holdfast bench fsync.",
		fmt.Sprintf("Directory: %q", m.Dir),
		fmt.Sprintf("Machine: %q", m.Summary()),
		"Syncs measured for each size: " + strings.Join(counts, ", "),
	}
	one := find(results, usual)
	if why := cmp.Or(m.Pointless(one.Percentile(50)), noise(one)); why != "" {
		notes = append(notes, "Warning: "+why)
	}
	return profileText(notes, latencies...)
}

// profileText returns a profile's file, with each note as a comment line.
func profileText(notes []string, latencies ...diskmodel.Latency) string {
	profile := diskmodel.Profile{Latencies: latencies}
	return fmt.Sprintf("# %s\n\n%s\n%s", strings.Join(notes, "\n# "), strings.Join(profile.Lines(), "\n"), limitsTemplate)
}

// profileTime rounds a latency to a value that a profile accepts.
func profileTime(d time.Duration) time.Duration {
	return min(max(d.Round(time.Microsecond), diskmodel.LatencyMin), diskmodel.LatencyMax)
}

// quantiles are dense in the tail, because the model interpolates linearly up to the slowest sync. A percentile needs at
// least one sync above it. Waits for a CPU are left out, because they don't describe the disk. Such a wait can
// overlap the I/O, so subtracting it can leave almost nothing: the fastest measured sync is therefore the lower bound.
func quantiles(r *harness.Result) (list []diskmodel.Quantile) {
	const all = diskmodel.RankMax
	for _, above := range []int64{all, all * 9 / 10, all * 3 / 4, all / 2, all / 4, all / 10, all / 20, all / 50, all / 100, all / 1000, all / 10_000, 0} {
		if above > 0 && above*r.Latency.TotalCount() < all {
			continue
		}
		took := max(r.UndisturbedPercentile(100*float64(all-above)/all), time.Duration(r.Latency.Min()))
		list = append(list, diskmodel.Quantile{Rank: all - above, Time: profileTime(took)})
	}
	return list
}
