package doctor

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/internal/cli"
)

var (
	writtenLine = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`(?m)^holdfast_disk_written_bytes_total\{cause="(\w+)"\} (\S+)$`)
	})
	uptimeLine = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?m)^holdfast_uptime_seconds (\S+)$`) })
)

// extrapolateAfter is the uptime from which a daily volume is reported. Earlier, the writes of the start dominate.
const extrapolateAfter = time.Hour

// firstSegmentBytes of zeros are written once per start, so they are no part of a daily volume.
const firstSegmentBytes = 16<<20 + 8<<10

// checkWriteVolume reports how much each member writes to its disk.
func (d *doctor) checkWriteVolume() {
	for _, page := range d.pages {
		if found := writeVolume(string(page.Text)); found != "" {
			d.add(levelOK, "disk writes", page.Member+": "+found, "")
		}
	}
}

// writeVolume describes the bytes written according to a metrics page. It returns "" if the page lacks the metrics.
func writeVolume(page string) string {
	type share struct {
		cause string
		bytes float64
	}
	var shares []share
	total := 0.0
	for _, m := range writtenLine().FindAllStringSubmatch(page, -1) {
		bytes, err := strconv.ParseFloat(m[2], 64)
		if m[1] == "wal_preallocation" {
			bytes -= firstSegmentBytes
		}
		if err == nil && bytes > 0 {
			shares, total = append(shares, share{m[1], bytes}), total+bytes
		}
	}
	m := uptimeLine().FindStringSubmatch(page)
	if m == nil || total == 0 {
		return ""
	}
	seconds, err := strconv.ParseFloat(m[1], 64)
	if err != nil {
		return ""
	}
	slices.SortStableFunc(shares, func(a, b share) int { return cmp.Compare(b.bytes, a.bytes) })
	var largest []string
	for _, s := range shares[:min(3, len(shares))] {
		largest = append(largest, fmt.Sprintf("%s %.0f%%", s.cause, 100*s.bytes/total))
	}
	causes, uptime := strings.Join(largest, ", "), time.Duration(seconds)*time.Second
	if uptime < extrapolateAfter {
		return fmt.Sprintf("%s since its start %v ago (%s); the daily volume is shown after an hour", cli.BytesText(int64(total)), uptime, causes)
	}
	return fmt.Sprintf("%s per day, averaged over %.0f h (%s)", cli.BytesText(int64(total*24/uptime.Hours())), uptime.Hours(), causes)
}
