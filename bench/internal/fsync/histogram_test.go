package fsync

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk/diskmodel"
)

// page returns a histogram with the servers' buckets, from 1 ms to 8 s. The last cumulative count fills the remaining buckets.
func page(sum float64, counts ...int) string {
	var b strings.Builder
	total := counts[len(counts)-1]
	for i := range 14 {
		fmt.Fprintf(&b, "%s_bucket{le=\"%g\"} %d\n", syncMetric, float64(int(1)<<i)/1000, counts[min(i, len(counts)-1)])
	}
	fmt.Fprintf(&b, "%[1]s_bucket{le=\"+Inf\"} %[2]d\n%[1]s_sum %[3]g\n%[1]s_count %[2]d\n", syncMetric, total, sum)
	return b.String()
}

// savedPage returns the complete page of a server that has served 2,000 puts.
func savedPage(t *testing.T, name string) string {
	compressed, err := os.ReadFile("testdata/" + name + ".txt.gz")
	if err != nil {
		t.Fatal(err)
	}
	r, err := gzip.NewReader(bytes.NewReader(compressed))
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func profileOf(t *testing.T, page string) (string, *diskmodel.Profile) {
	t.Helper()
	h, err := ReadHistogram(strings.NewReader(page))
	if err != nil {
		t.Fatal(err)
	}
	text := h.Profile("two\nlines")
	p, err := diskmodel.Parse(text)
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return text, p
}

// A disk with the estimated profile has the page's mean, and the page's share of syncs up to each bound.
func TestProfileReproducesTheHistogram(t *testing.T) {
	for name, text := range map[string]string{
		"etcd 3.7.4": savedPage(t, "etcd"),
		"Holdfast":   savedPage(t, "holdfast"),
		"NVMe":       page(8, 100_000),
		// A gp2 volume, from https://github.com/etcd-io/etcd/issues/9544.
		"long tail": page(344.95, 340252, 348832, 366540, 366978, 367038, 367069, 367099, 367181, 367332, 367487, 367535),
	} {
		value := func(suffix string) (v float64) {
			_, rest, _ := strings.Cut(text, syncMetric+suffix+" ")
			if _, err := fmt.Sscan(rest, &v); err != nil {
				t.Fatalf("%s: no value for %s: %v", name, suffix, err)
			}
			return v
		}
		_, p := profileOf(t, text)
		const draws = 1_000_000
		disk, atMost, total, fastest := diskmodel.New(p, rand.New(rand.NewPCG(1, 1)), 0), [14]int{}, time.Duration(0), time.Hour
		for range draws {
			took := disk.Sync(0, 4096)
			total, fastest = total+took, min(fastest, took)
			for i := len(atMost) - 1; i >= 0 && took <= time.Millisecond<<i; i-- {
				atMost[i]++
			}
		}
		if got, want := total.Seconds()/draws, value("_sum")/value("_count"); math.Abs(got/want-1) > 0.05 {
			t.Errorf("%s: the mean is %g s, want %g s", name, got, want)
		}
		if fastest < 10*time.Microsecond {
			t.Errorf("%s: the fastest sync takes %v, want at least 10 µs", name, fastest)
		}
		for i, count := range atMost {
			want := value(fmt.Sprintf(`_bucket{le="%g"}`, float64(int(1)<<i)/1000)) / value("_count")
			if got := float64(count) / draws; math.Abs(got-want) > 5*math.Sqrt(want*(1-want)/draws) {
				t.Errorf("%s: a share of %g takes at most %v, want %g", name, got, time.Millisecond<<i, want)
			}
		}
	}
}

func TestProfileKeepsRareStalls(t *testing.T) {
	const fast = 50_000_000
	for name, text := range map[string]string{
		"in a bucket":        page(4000, append(slices.Repeat([]int{fast}, 11), fast+20, fast+50)...),
		"beyond all buckets": strings.NewReplacer(`Inf"} 50000000`, `Inf"} 50000001`, "count 50000000", "count 50000001").Replace(page(4000, fast)),
	} {
		got, p := profileOf(t, text)
		drawnStall := func(q diskmodel.Quantile) bool { return q.Rank < diskmodel.RankMax && q.Time > 2*time.Second }
		if !slices.ContainsFunc(p.Latencies[0].Quantiles, drawnStall) || !strings.Contains(got, "one such stall in a million") {
			t.Errorf("%s: want a stall and a warning in\n%s", name, got)
		}
		if median := p.Sustained(); (median - 80*time.Microsecond).Abs() > 5*time.Microsecond {
			t.Errorf("%s: the median is %v, want about 80 µs", name, median)
		}
	}
}

func TestPageVariants(t *testing.T) {
	plain := page(3, 1000, 1500, 2000)
	want, _ := profileOf(t, plain)
	for name, text := range map[string]string{
		"CRLF":        "\ufeff" + strings.ReplaceAll(plain, "\n", "\r\n"),
		"UTF-16":      "\xff\xfe" + strings.Join(strings.Split(plain, ""), "\x00") + "\x00",
		"indented":    "  " + strings.ReplaceAll(plain, "\n", "\n  "),
		"exponents":   strings.ReplaceAll(plain, " 2000", " 2e+03"),
		"federated":   strings.NewReplacer("{", `{role="a b",`, "_sum", `_sum{role="a b"}`, "\n", " 1700000000000\n").Replace(plain),
		"OpenMetrics": plain + syncMetric + "_created 1.7e+09\n# EOF\n",
	} {
		if got, _ := profileOf(t, text); got != want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, want)
		}
	}
}

func TestDoubtfulPagesGetWarnings(t *testing.T) {
	for want, text := range map[string]string{
		"Fewer than 1000 syncs":                             page(0.01, 20),
		"Syncs are implausibly fast":                        page(0.002, 2000),
		"1 of the syncs exceeded the last bucket of 8.19 s": strings.NewReplacer(`Inf"} 2000`, `Inf"} 2001`, "count 2000", "count 2001").Replace(page(600, 2000)),
	} {
		if got, _ := profileOf(t, text); !strings.Contains(got, "# Warning: "+want) {
			t.Errorf("want the warning %q in\n%s", want, got)
		}
	}
	if got, _ := profileOf(t, page(1, 2000)); strings.Contains(got, "Warning") {
		t.Errorf("want no warning in\n%s", got)
	}
}

func TestInvalidPages(t *testing.T) {
	good := page(3, 1000, 1500, 2000)
	for _, c := range []struct{ text, want string }{
		{"", "has no histogram"},
		{"<html>404 page not found</html>", "has no histogram"},
		{good + good, "line 18: " + syncMetric + " occurs twice; use the page of a single member"},
		{good[:strings.Index(good, syncMetric+"_sum")], "is incomplete"},
		{good[:len(good)-2], "contradict"},
		{page(3, 1500, 1000, 2000), "contradict"},
		{page(0, 0), "counts no syncs"},
		{page(math.NaN(), 10), "line 16: "},
		{page(1, -1, 10), "line 1: "},
		{strings.Replace(good, `le="0.001"`, `le="1ms"`, 1), "is not a valid sample"},
		{syncMetric + "_bucket{le=\"20\"} 2000\n" + syncMetric + "_bucket{le=\"30\"} 2000\n" + good, "more than 16 buckets"},
	} {
		if _, err := ReadHistogram(strings.NewReader(c.text)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q, for\n%s", err, c.want, c.text)
		}
	}
}

// Every page that ReadHistogram accepts yields a valid profile.
func FuzzReadHistogram(f *testing.F) {
	f.Add(page(3, 1000, 1500, 2000))
	f.Add(page(1e17, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14))
	f.Add(strings.NewReplacer("0.001", "5e-324", "8.192", "1.7e308").Replace(page(0, 1, 1e9)))
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := ReadHistogram(strings.NewReader(text)); err == nil {
			profileOf(t, text)
		}
	})
}
