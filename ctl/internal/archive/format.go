package archive

import (
	"fmt"
	"regexp"
	"strconv"
	"time"

	"github.com/holdfast-db/holdfast/internal/member/feed"
)

// The extensions of an archive's files. A base sorts before the segment with the same number, which continues the base.
const (
	baseExt    = ".base"
	segmentExt = ".log"
	journalExt = ".open" // the segment that is being written

	tempSuffix    = ".tmp"
	damagedSuffix = ".damaged"
	lockName      = ".follow.lock"
)

// fileID is the part of a file's name before the extension.
type fileID struct {
	Number  uint64 // increases through the whole archive
	History uint32 // chosen at random
}

// firstNumber returns the lowest file number for a follower that starts now, in hundredths of a second since 1970. The
// directory alone can't show which numbers are unused, because its disk may have been reverted. An implausible clock is
// ignored, so that numbers keep 12 digits.
func firstNumber(now Time) uint64 {
	if number := now / 10; 0 < number && number < 9e11 {
		return uint64(number)
	}
	return 1
}

func (id fileID) name(ext string) string {
	return fmt.Sprintf("%012d-%s%s", id.Number, id.history(), ext)
}

func (id fileID) history() string { return fmt.Sprintf("%08x", id.History) }

var namePattern = regexp.MustCompile(`^(\d{12})-([0-9a-f]{8})(\.base|\.log|\.open)$`)

// IsFileName reports whether name is that of a base, a segment or a journal.
func IsFileName(name string) bool { return namePattern.MatchString(name) }

func parseName(name string) (id fileID, ext string, ok bool) {
	parts := namePattern.FindStringSubmatch(name)
	if parts == nil {
		return id, "", false
	}
	number, _ := strconv.ParseUint(parts[1], 10, 64) // the pattern admits only valid numbers
	history, _ := strconv.ParseUint(parts[2], 16, 32)
	return fileID{number, uint32(history)}, parts[3], true
}

// Time is a reading of the follower's clock, in milliseconds since 1970.
type Time int64

// TimeOf rounds t down to a millisecond.
func TimeOf(t time.Time) Time { return Time(t.UnixMilli()) }

// String returns the time in RFC 3339, in UTC.
func (t Time) String() string {
	return time.UnixMilli(int64(t)).UTC().Format("2006-01-02T15:04:05.000Z")
}

// MarshalText implements encoding.TextMarshaler.
func (t Time) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// Interval bounds the time of a change.
type Interval struct {
	Earliest Time `json:"earliest,omitempty"` // 0 if unknown
	Latest   Time `json:"latest"`
}

// late reports whether the interval is longer than a second.
func (i Interval) late() bool { return i.Latest-i.Earliest > 1000 }

// String shows only the end of an interval of up to a second.
func (i Interval) String() string {
	switch {
	case i.Earliest == 0:
		return "before " + i.Latest.String()
	case i.late():
		return i.Earliest.String() + ".." + i.Latest.String()
	}
	return i.Latest.String()
}

// Mark is a position in the log, with the follower's clocks at that position.
type Mark struct {
	feed.Position
	Received  Time   // the entries up to the position were committed by then; never decreases within a history
	Confirmed Time   // no later entry had been acknowledged by then
	Uptime    int64  // milliseconds for which members have responded, by the followers' monotonic clocks
	Bytes     uint64 // total size of the entries that the archive has received
}

// header is the first block of every file.
type header struct {
	ID fileID
	// Continues is false for a base that begins a history or follows a gap.
	Continues bool
	// A segment has the entries after From, up to To. The marks are equal in the header of a base or a journal.
	From, To Mark
}
