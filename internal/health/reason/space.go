package reason

import (
	"fmt"
	"time"
)

// QuotaNear: the data has reached 80 % of the quota. Tools derive this code from the members' [Space].
const QuotaNear Code = "quota-near"

// The next steps for a store that is near its quota.
const (
	CompactAdvice   = "discard the history: holdfast compaction --keep 0"
	RetentionAdvice = "to keep the history small, set or shorten the members' --auto-compaction-retention"
	DeleteAdvice    = "see what fills the quota: holdfast du\nthen delete keys and compact, or raise --quota-backend-bytes if the machines have enough memory"
)

// Space describes how a member uses its quota. Sizes are in bytes.
type Space struct {
	Quota int64 `json:"quota"` // 0 means no quota
	Used  int64 `json:"used"`
	// History is the part of Used that a compaction at the current revision would free.
	History int64 `json:"history"`
	// Growth is the increase of Used per hour, measured over the last minutes; 0 if there was none.
	Growth int64 `json:"growth_per_hour"`
	// DisarmBelow is the size below which the member disarms its own NOSPACE alarm; 0 means never.
	DisarmBelow int64 `json:"disarm_below"`
}

// Percent returns the used part of the quota, or 0 if there is no quota.
func (s Space) Percent() int {
	if s.Quota <= 0 {
		return 0
	}
	return int(100 * float64(s.Used) / float64(s.Quota))
}

// Near reports whether 80 % or more of the quota is in use.
func (s Space) Near() bool { return s.Percent() >= 80 }

// Compacted returns the space after a compaction at the current revision.
func (s Space) Compacted() Space {
	s.Used, s.History = s.Used-s.History, 0
	return s
}

// CompactionHelps reports whether a store that is near its quota needs only a compaction. A compaction can't be
// undone, so it must free a tenth of the quota to be worth the advice.
func (s Space) CompactionHelps() bool {
	return s.Near() && !s.Compacted().Near() && s.History >= s.Quota/10
}

// Advice returns the next step for a store that is near its quota.
func (s Space) Advice() string {
	if s.CompactionHelps() {
		return CompactAdvice + "\n" + RetentionAdvice
	}
	return DeleteAdvice
}

// Forecast says roughly when the data reaches the quota.
func (s Space) Forecast() string {
	if s.Growth <= 0 {
		return "writes stop at 100%"
	}
	return "at the recent rate and without a compaction, writes stop in " + roughly(float64(s.Quota-s.Used)/float64(s.Growth))
}

// roughly takes hours as a number, because a slow growth would overflow a time.Duration.
func roughly(hours float64) string {
	switch minutes := hours / time.Minute.Hours(); {
	case minutes < 2:
		return "less than 2 minutes"
	case hours < 2:
		return fmt.Sprintf("about %.0f minutes", minutes)
	case hours < 48:
		return fmt.Sprintf("about %.0f hours", hours)
	case hours < 365*24:
		return fmt.Sprintf("about %.0f days", hours/24)
	}
	return "more than a year"
}
