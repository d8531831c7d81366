package diskmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Profile describes a disk. A Profile doesn't change once a Disk uses it.
type Profile struct {
	// Latencies has at least one element, and is sorted by size.
	Latencies       []Latency
	IOPS, Bandwidth Limit
	// IOBytes is the largest write that counts as one I/O; 0 means 256 KiB.
	IOBytes int64
	// Credits is the initial balance of the burst credits, in percent.
	Credits int64
}

// Latency is the latency distribution of a write of Bytes and its sync, while no limit is reached.
type Latency struct {
	Bytes int64
	// Quantiles has at least one element. Ranks increase, and times don't decrease.
	Quantiles []Quantile
}

// Quantile states that the fraction Rank/RankMax of all syncs takes at most Time.
type Quantile struct {
	Rank int64
	Time time.Duration
}

// RankMax is the rank of the slowest sync.
const RankMax = 1_000_000

// Limit limits I/Os or bytes per second. The zero value means no limit.
type Limit struct {
	Rate int64
	// Full credits sustain the rate Burst for the duration For. Both are 0 for a disk without credits.
	Burst int64
	For   time.Duration
}

func (p *Profile) ioBytes() int64 { return cmp.Or(p.IOBytes, 256<<10) }

// latency interpolates linearly between the two nearest sizes. Beyond the largest size it extrapolates from the last
// two sizes, but never below the smaller of their latencies.
func (p *Profile) latency(bytes, rank int64) time.Duration {
	list := p.Latencies
	if len(list) == 1 || bytes <= list[0].Bytes {
		return list[0].at(rank)
	}
	for len(list) > 2 && bytes > list[1].Bytes {
		list = list[1:]
	}
	low, high := list[0].at(rank), list[1].at(rank)
	return max(low+scale(high-low, bytes-list[0].Bytes, list[1].Bytes-list[0].Bytes), min(low, high))
}

// at interpolates linearly between quantiles, and is constant outside them.
func (l Latency) at(rank int64) time.Duration {
	switch i := slices.IndexFunc(l.Quantiles, func(q Quantile) bool { return q.Rank >= rank }); i {
	case -1:
		return l.Quantiles[len(l.Quantiles)-1].Time
	case 0:
		return l.Quantiles[0].Time
	default:
		low, high := l.Quantiles[i-1], l.Quantiles[i]
		return low.Time + scale(high.Time-low.Time, rank-low.Rank, high.Rank-low.Rank)
	}
}

// Sustained returns the median duration of consecutive syncs of one block, without credits.
func (p *Profile) Sustained() time.Duration {
	iops, bandwidth := bucket{rate: p.IOPS.Rate}, bucket{rate: p.Bandwidth.Rate}
	return max(p.latency(blockBytes, RankMax/2), iops.take(0, 1), bandwidth.take(0, blockBytes))
}

// Bursts reports whether the disk has burst credits.
func (p *Profile) Bursts() bool { return p.IOPS.Burst > 0 || p.Bandwidth.Burst > 0 }

// String returns the profile on one line, which Parse accepts.
func (p *Profile) String() string { return strings.Join(p.Lines(), "; ") }

// Lines returns the profile's settings.
func (p *Profile) Lines() (lines []string) {
	for _, l := range p.Latencies {
		line := "latency " + sizes.format(l.Bytes)
		for _, q := range l.Quantiles {
			line += " " + formatRank(q.Rank) + " " + latencies.format(int64(q.Time))
		}
		lines = append(lines, line)
	}
	if p.IOPS.Rate > 0 {
		lines = append(lines, "iops "+p.IOPS.format(ioRates))
	}
	if p.Bandwidth.Rate > 0 {
		lines = append(lines, "bandwidth "+p.Bandwidth.format(byteRates))
	}
	if p.IOBytes > 0 {
		lines = append(lines, "io-size "+ioSizes.format(p.IOBytes))
	}
	if p.Bursts() || p.Credits > 0 {
		lines = append(lines, "credits "+shares.format(p.Credits))
	}
	return lines
}

func (l Limit) format(rates *quantity) string {
	if l.Burst == 0 {
		return rates.format(l.Rate)
	}
	return fmt.Sprintf("%s burst %s for %s", rates.format(l.Rate), rates.format(l.Burst), burstTimes.format(int64(l.For)))
}
