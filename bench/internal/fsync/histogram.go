package fsync

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/textfile"
)

// syncMetric is the histogram in which etcd and Holdfast report the duration of their WAL syncs.
const syncMetric = "etcd_disk_wal_fsync_duration_seconds"

const (
	pageBytesMax = 32 << 20
	// bucketsMax allows two percentiles of a profile for each bucket. Both servers have 15 buckets.
	bucketsMax = 16
)

// Histogram holds the durations of a member's WAL syncs since the member started.
type Histogram struct {
	Count   float64  // at least 1
	sum     float64  // seconds
	buckets []bucket // in increasing order; the last bound is +Inf
}

// bucket states that count syncs took at most bound seconds.
type bucket struct{ bound, count float64 }

// Mean returns the mean duration of a sync.
func (h *Histogram) Mean() time.Duration { return seconds(h.sum / h.Count) }

// AtMost returns the number of syncs that are known to have taken at most d.
func (h *Histogram) AtMost(d time.Duration) (count float64) {
	for _, b := range h.buckets {
		if b.bound <= d.Seconds() {
			count = b.count
		}
	}
	return count
}

// seconds converts to a duration, and saturates far beyond any sync.
func seconds(s float64) time.Duration { return time.Duration(min(s, 1e6) * float64(time.Second)) }

var (
	// sampleLine matches a sample in Prometheus's text format: name, optional labels, value and optional timestamp.
	sampleLine = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^` + syncMetric + `_(bucket|sum|count)(\{.*\})?\s+(\S+)(\s+\S+)?$`)
	})
	boundLabel = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`[{,]\s*le="([^"]*)"`) })
)

// ReadHistogram reads the WAL syncs from one member's /metrics page.
func ReadHistogram(page io.Reader) (*Histogram, error) {
	content, err := io.ReadAll(io.LimitReader(page, pageBytesMax+1))
	if err != nil {
		return nil, err
	}
	if len(content) > pageBytesMax {
		return nil, fmt.Errorf("the page exceeds the limit of %d MiB; keep only the lines with %s", pageBytesMax>>20, syncMetric)
	}
	text, err := textfile.Decode(content)
	if err != nil {
		return nil, err
	}
	h, number := &Histogram{Count: -1, sum: -1}, 0
	for line := range strings.Lines(text) {
		number++
		if !strings.HasPrefix(strings.TrimSpace(line), syncMetric+"_") {
			continue
		}
		if err := h.add(strings.TrimSpace(line)); err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
	}
	slices.SortFunc(h.buckets, func(a, b bucket) int { return cmp.Compare(a.bound, b.bound) })
	if err := h.check(); err != nil {
		return nil, err
	}
	return h, nil
}

// add records one line of the histogram. A negative Count or sum has not been seen yet.
func (h *Histogram) add(line string) error {
	if strings.HasPrefix(line, syncMetric+"_created") { // OpenMetrics
		return nil
	}
	invalid := fmt.Errorf("%.100q is not a valid sample; save the page again", line)
	repeated := fmt.Errorf("%s occurs twice; use the page of a single member", syncMetric)
	found := sampleLine().FindStringSubmatch(line)
	if found == nil {
		return invalid
	}
	value, err := strconv.ParseFloat(found[3], 64)
	if err != nil || !(value >= 0 && value < 1e18) || found[1] != "sum" && value != math.Floor(value) {
		return invalid
	}
	if total := map[string]*float64{"sum": &h.sum, "count": &h.Count}[found[1]]; total != nil {
		if *total >= 0 {
			return repeated
		}
		*total = value
		return nil
	}
	label := boundLabel().FindStringSubmatch(found[2])
	if label == nil {
		return invalid
	}
	bound, err := strconv.ParseFloat(label[1], 64)
	switch {
	case err != nil || !(bound > 0):
		return invalid
	case slices.ContainsFunc(h.buckets, func(b bucket) bool { return b.bound == bound }):
		return repeated
	case len(h.buckets) == bucketsMax:
		return fmt.Errorf("the histogram has more than %d buckets; use the page of etcd or Holdfast", bucketsMax)
	}
	h.buckets = append(h.buckets, bucket{bound, value})
	return nil
}

// check validates the complete histogram.
func (h *Histogram) check() error {
	n := len(h.buckets)
	switch {
	case n == 0:
		return fmt.Errorf("the page has no histogram %s; save the output of curl http://MEMBER:2379/metrics", syncMetric)
	case n < 2 || !math.IsInf(h.buckets[n-1].bound, 1) || h.sum < 0 || h.Count < 0:
		return fmt.Errorf("the histogram %s is incomplete; save the whole page, with the lines for +Inf, _sum and _count", syncMetric)
	case h.Count != h.buckets[n-1].count || !slices.IsSortedFunc(h.buckets, func(a, b bucket) int { return cmp.Compare(a.count, b.count) }):
		return fmt.Errorf("the counts of %s contradict each other; save the page again", syncMetric)
	case h.Count == 0:
		return fmt.Errorf("%s counts no syncs; save the page after the member has served writes with fsync on", syncMetric)
	}
	return nil
}
