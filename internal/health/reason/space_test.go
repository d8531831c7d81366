package reason

import (
	"math"
	"strings"
	"testing"
)

func TestForecast(t *testing.T) {
	for growth, want := range map[int64]string{
		0: "writes stop at 100%", 1: "more than a year", 1000: "about 8 days", 50_000: "about 4 hours",
		1_200_000: "about 10 minutes", math.MaxInt64: "less than 2 minutes",
	} {
		if got := (Space{Quota: 1_000_000, Used: 800_000, Growth: growth}).Forecast(); !strings.HasSuffix(got, want) {
			t.Errorf("%d bytes per hour: got %q, want %q", growth, got, want)
		}
	}
}
