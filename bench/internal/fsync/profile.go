package fsync

import (
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/internal/disk/diskmodel"
)

const limitsTemplate = `
# A short measurement can't find a volume's limits. Copy them from the vendor's documentation, and remove the #.
# Omit "burst ..." if the volume has no credits.
# iops 120 burst 3500 for 30m
# bandwidth 25MB/s burst 170MB/s for 30m
# io-size 256KiB
# credits 0%
`

// Profile returns the text of a disk profile with the latencies of Holdfast's way of writing. Judge must have accepted
// the results.
func Profile(m harness.Machine, results []harness.Result) string {
	var profile diskmodel.Profile
	var counts []string
	for _, records := range recordCounts {
		s := usual
		s.records = records
		if r := find(results, s); r != nil {
			profile.Latencies = append(profile.Latencies, diskmodel.Latency{Bytes: int64(s.writeBytes()), Quantiles: quantiles(r)})
			counts = append(counts, fmt.Sprint(r.Latency.TotalCount()))
		}
	}
	var b strings.Builder
	fmt.Fprintf(&b, "# A disk profile for --disk-profile (docs/lab/disk-profiles.md), measured by holdfast bench fsync.\n# Directory: %q\n# Machine: %q\n", m.Dir, m.Summary())
	if why := m.Pointless(find(results, usual).Percentile(50)); why != "" {
		fmt.Fprintf(&b, "# Warning: %s\n", why)
	}
	fmt.Fprintf(&b, "# Syncs measured for each size: %s\n\n%s\n%s", strings.Join(counts, ", "), strings.Join(profile.Lines(), "\n"), limitsTemplate)
	return b.String()
}

// quantiles are dense in the tail, because the model interpolates linearly up to the slowest sync. A percentile needs at
// least one sync above it. Waits for a CPU are left out, because they don't describe the disk.
func quantiles(r *harness.Result) (list []diskmodel.Quantile) {
	const all = diskmodel.RankMax
	for _, above := range []int64{all, all * 9 / 10, all * 3 / 4, all / 2, all / 4, all / 10, all / 20, all / 50, all / 100, all / 1000, all / 10_000, 0} {
		if above > 0 && above*r.Latency.TotalCount() < all {
			continue
		}
		took := max(r.UndisturbedPercentile(100*float64(all-above)/all), time.Duration(r.Undisturbed.Min())).Round(time.Microsecond)
		list = append(list, diskmodel.Quantile{Rank: all - above, Time: min(max(took, diskmodel.LatencyMin), diskmodel.LatencyMax)})
	}
	return list
}
