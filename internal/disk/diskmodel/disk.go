// Package diskmodel computes the duration of a sync on a disk with a latency distribution, limits on IOPS and
// bandwidth, and burst credits. The simulator uses the model in virtual time, and package testdisk in real time.
// docs/lab/disk-profiles.md describes the model, its assumptions and the text of a [Profile].
//
// The package is deterministic: the time and the random source are arguments, and the model uses only integers.
package diskmodel

import (
	"math/bits"
	"math/rand/v2"
	"time"
)

const (
	// blockBytes is the unit in which a sync writes. A sync without new data, or of a directory, writes one block.
	blockBytes = 4096
	// window is the period over which a limit is averaged. An idle disk admits one window's I/O without delay.
	window = 50 * time.Millisecond
	// forever bounds computed durations, so that their sums can't overflow. It is about 36 years.
	forever = 1 << 60
)

// Disk is the state of one disk: the token balances of its limits. A Disk is not safe for concurrent use.
type Disk struct {
	profile         *Profile
	random          *rand.Rand
	iops, bandwidth limiter
}

// New returns a disk that has the profile's initial credits at the time now.
func New(p *Profile, random *rand.Rand, now time.Duration) *Disk {
	return &Disk{p, random, newLimiter(p.IOPS, p.Credits, now), newLimiter(p.Bandwidth, p.Credits, now)}
}

// Sync returns the duration of a sync that begins at now and writes the given number of bytes. The sync ends when its
// latency has passed and both limits have admitted all of its I/O. The latencies of concurrent syncs overlap, and the
// limits serve syncs in the order of the calls. now must not decrease.
func (d *Disk) Sync(now time.Duration, bytes int64) time.Duration {
	bytes = max(1, ceilDiv(bytes, blockBytes)) * blockBytes
	latency := d.profile.latency(bytes, d.random.Int64N(RankMax))
	return max(latency, d.iops.take(now, ceilDiv(bytes, d.profile.ioBytes())), d.bandwidth.take(now, bytes))
}

// limiter enforces a Limit. The baseline bucket holds the burst credits, and the burst bucket limits the rate at which
// they are spent.
type limiter struct{ baseline, burst bucket }

func newLimiter(l Limit, percent int64, now time.Duration) limiter {
	m := limiter{newBucket(l.Rate, now), newBucket(l.Burst, now)}
	if l.Burst > 0 {
		credits := scale(l.For, l.Burst-l.Rate, l.Rate)
		m.baseline.depth += credits
		m.baseline.emptyAt -= scale(credits, percent, 100)
	}
	return m
}

func (m *limiter) take(now time.Duration, tokens int64) time.Duration {
	return max(m.baseline.take(now, tokens), m.burst.take(now, tokens))
}

// bucket is a token bucket that measures tokens by the time that they take to accrue.
type bucket struct {
	rate    int64         // tokens per second; 0 means no limit
	depth   time.Duration // the capacity
	emptyAt time.Duration // the balance is now − emptyAt, up to depth
}

// newBucket returns a full bucket that holds a window's tokens, and at least one token.
func newBucket(rate int64, now time.Duration) bucket {
	depth := max(window, time.Second/time.Duration(max(rate, 1)))
	return bucket{rate: rate, depth: depth, emptyAt: now - depth}
}

// take spends tokens, and returns how long the caller must wait until they have accrued.
func (b *bucket) take(now time.Duration, tokens int64) time.Duration {
	if b.rate == 0 {
		return 0
	}
	b.emptyAt = min(max(b.emptyAt, now-b.depth)+scale(time.Second, tokens, b.rate), now+forever)
	return max(0, b.emptyAt-now)
}

// scale returns d × numerator / denominator, at most forever in magnitude. Only d may be negative.
func scale(d time.Duration, numerator, denominator int64) time.Duration {
	if d < 0 {
		return -scale(-d, numerator, denominator)
	}
	high, low := bits.Mul64(uint64(d), uint64(numerator))
	if high >= uint64(denominator) {
		return forever
	}
	quotient, _ := bits.Div64(high, low, uint64(denominator))
	return time.Duration(min(quotient, forever))
}

func ceilDiv(a, b int64) int64 { return (a + b - 1) / b }
