package versus

import (
	"encoding/json"
	"math"
	"math/rand/v2"
	"testing"
)

func TestCompare(t *testing.T) {
	ones := []float64{1, 1, 1, 1, 1}
	for _, c := range []struct {
		values, baseline []float64
		want             string
	}{
		// The logarithms to base 2 are 1, 2 and 3, and t(0.975, 2) = 4.303: 2^(2 ± 4.303/√3).
		{[]float64{2, 4, 8}, ones, "rate inconclusive (95% CI 0.71× to 22.38×; raise --rounds)"},
		{[]float64{1.47, 0.8, 1.2, 0.9, 1.1}, ones, "rate inconclusive (95% CI 0.79× to 1.44×; raise --rounds)"},
		// Ratios of c/1.03, c and 1.03c give the interval c/1.076 to 1.076c.
		{[]float64{1 / 1.03, 1, 1.03}, ones, "no difference in rate (95% CI 0.93× to 1.08×)"},
		{[]float64{1, 1.03, 1.03 * 1.03}, ones, "rate inconclusive (95% CI 0.96× to 1.11×; raise --rounds)"},
		{[]float64{0.96 / 1.03, 0.96, 0.96 * 1.03}, ones, "rate inconclusive (95% CI 0.89× to 1.03×; raise --rounds)"},
		{[]float64{20, 200, 2}, []float64{10, 100, 1}, "2.00× the rate (95% CI 2.00× to 2.00×)"},
		{[]float64{0.5, 0.5, 0.5}, ones, "0.50× the rate (95% CI 0.50× to 0.50×)"},
		{[]float64{1.01, 1.01, 1.01}, ones, "no difference in rate (95% CI 1.01× to 1.01×)"},
		{[]float64{9, 9}, ones, "rate inconclusive (fewer than 3 rounds; raise --rounds)"},
		{[]float64{0, math.NaN(), 1, 1}, []float64{1, 1, 0, 1}, "rate inconclusive (fewer than 3 rounds; raise --rounds)"},
		{nil, nil, "rate inconclusive (fewer than 3 rounds; raise --rounds)"},
	} {
		e := Compare(c.values, c.baseline)
		if _, err := json.Marshal(e); err != nil || e.Of("rate") != c.want {
			t.Errorf("%v against %v: %q, want %q (%v)", c.values, c.baseline, e.Of("rate"), c.want, err)
		}
	}
}

func TestEstimateInTable(t *testing.T) {
	ones := []float64{1, 1, 1}
	for want, values := range map[string][]float64{
		"2.00× (2.00 to 2.00)": {2, 2, 2}, "inconclusive (0.71 to 22.38)": {2, 4, 8}, "2.00× (inconclusive)": {2},
		"no difference (1.00 to 1.00)": ones,
	} {
		if got := Compare(values, ones).String(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// TestNoiseIsRarelyADifference compares two samples of one noisy distribution.
func TestNoiseIsRarelyADifference(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	sample := func() (values []float64) {
		for range 5 {
			values = append(values, math.Exp(0.3*random.NormFloat64()))
		}
		return values
	}
	differences := 0
	for range 1000 {
		if o := Compare(sample(), sample()).Outcome; o == Higher || o == Lower {
			differences++
		}
	}
	if differences < 25 || differences > 75 {
		t.Errorf("%d differences in 1000 comparisons, want about 50", differences)
	}
}
