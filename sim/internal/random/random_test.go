package random

import (
	"math"
	"testing"
)

// TestFloatsAreExact: the results agree with package math, and their bits are the same on every platform.
func TestFloatsAreExact(t *testing.T) {
	d := New(1, "floats")
	var digest uint64
	for i := range 100_000 {
		x := math.Ldexp(1-d.Float64(), -(i % 40))
		for _, r := range [][2]float64{{logarithm(x), math.Log(x)}, {Pareto(x), math.Pow(x, -2./3)}} {
			if math.Abs(r[0]-r[1]) > 1e-14*math.Abs(r[1]) {
				t.Fatalf("for %v: got %v, want %v", x, r[0], r[1])
			}
			digest = (digest ^ math.Float64bits(r[0])) * 1099511628211
		}
	}
	if want := uint64(0x119dee43a5694821); digest != want {
		t.Errorf("digest %#x, want %#x", digest, want)
	}
}
