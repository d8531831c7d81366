// Package random provides seeded random streams that give the same values on every processor.
package random

import (
	"math"
	"math/rand/v2"
)

// Stream is a sequence of random decisions. Each part of a simulation has its own stream, so that an additional
// decision in the network leaves the workload unchanged, and a failing seed tends to survive small changes of the code.
type Stream struct{ *rand.Rand }

// New returns the stream with this name.
func New(seed uint64, stream string) Stream {
	h := uint64(14695981039346656037) // FNV-1a of the stream's name
	for _, c := range []byte(stream) {
		h = (h ^ uint64(c)) * 1099511628211
	}
	return Stream{rand.New(rand.NewPCG(seed, h))}
}

// Chance is true with the given probability in parts per million.
func (d Stream) Chance(ppm int) bool { return ppm > 0 && d.IntN(1_000_000) < ppm }

// Percent is true with probability p/100.
func (d Stream) Percent(p int) bool { return d.IntN(100) < p }

// Between draws uniformly from [lo, hi].
func (d Stream) Between(lo, hi int64) int64 {
	if hi <= lo {
		return lo
	}
	return lo + d.Int64N(hi-lo+1)
}

// Around draws from an exponential distribution with the given mean, truncated at twenty times the mean.
func (d Stream) Around(mean int64) int64 {
	x := -logarithm(1-d.Float64()) * float64(mean)
	return int64(min(x, 20*float64(mean)))
}

// Pick returns one of the values.
func Pick[T any](d Stream, values ...T) T { return values[d.IntN(len(values))] }

// The functions below give the same bits on every processor. Those of package math don't: some are assembly, and
// on arm64 the compiler fuses a product and a sum into one operation with one rounding. A conversion to float64 around
// the product forbids that.

// logarithm returns the natural logarithm of x > 0, by the series of 2·artanh((m−1)/(m+1)) for x's mantissa m.
func logarithm(x float64) float64 {
	m, exponent := math.Frexp(x)
	if m < math.Sqrt2/2 {
		m, exponent = m+m, exponent-1
	}
	s := (m - 1) / (m + 1)
	square, sum := float64(s*s), 0.0
	for _, c := range [...]float64{2. / 21, 2. / 19, 2. / 17, 2. / 15, 2. / 13, 2. / 11, 2. / 9, 2. / 7, 2. / 5, 2. / 3, 2} {
		sum = float64(sum*square) + c
	}
	return float64(float64(exponent)*math.Ln2) + float64(s*sum)
}

// Pareto returns x to the power of −2/3 for 0 < x ≤ 1, by Newton's method for the cube root.
func Pareto(x float64) float64 {
	_, exponent := math.Frexp(x)
	root := math.Ldexp(1, exponent/3) // too large by a factor of 2 at most
	for range 7 {
		root -= (root - x/float64(root*root)) / 3
	}
	return 1 / float64(root*root)
}
