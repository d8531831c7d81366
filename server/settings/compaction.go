package settings

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Compaction is the history that --auto-compaction-retention keeps: a number of
// revisions, or all those of a period. Both are 0 if only clients compact.
type Compaction struct {
	Revisions int64
	Period    time.Duration
}

// String returns "off", a period, or a number of revisions.
func (c Compaction) String() string {
	switch {
	case c.Revisions > 0:
		return fmt.Sprint(c.Revisions, " revisions")
	case c.Period > 0:
		return c.Period.String()
	}
	return "off"
}

// parseCompaction reads --auto-compaction-mode and -retention. A retention
// without a unit counts hours, or revisions.
func (s *Settings) parseCompaction() error {
	mode, retention := s.AutoCompactionMode, s.AutoCompactionRetention
	if mode != "periodic" && mode != "revision" {
		return fmt.Errorf("--auto-compaction-mode must be periodic or revision (set to %q)", mode)
	}
	count, err := strconv.ParseInt(retention, 10, 32)
	period := time.Duration(count) * time.Hour
	if err != nil || count < 0 {
		period, err = time.ParseDuration(retention)
		count = int64(period) // like etcd, which in mode revision takes nanoseconds for revisions
	}
	switch {
	case err != nil:
		return fmt.Errorf("--auto-compaction-retention: error parsing CompactionRetention: %w%s", err, daysAsHours(mode, retention))
	case count < 0:
		return fmt.Errorf("--auto-compaction-retention must not be negative (set to %s)", retention)
	case count == 0:
	case mode == "revision":
		s.Compaction.Revisions = count
	default:
		s.Compaction.Period = period
	}
	return nil
}

// daysAsHours returns advice for a period in days, which is no unit of a duration, or "".
func daysAsHours(mode, retention string) string {
	number, inDays := strings.CutSuffix(retention, "d")
	days, err := strconv.ParseUint(number, 10, 16)
	if mode != "periodic" || !inDays || err != nil {
		return ""
	}
	return fmt.Sprintf("; write %dh", 24*days)
}
