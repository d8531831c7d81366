package archive

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/member/feed"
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

// IsFileName reports whether name is that of a base, a segment or a journal.
func IsFileName(name string) bool {
	_, _, ok := parseName(name)
	return ok
}

// parseName is the inverse of fileID.name. It runs for every file of an archive, and so uses no regular expression.
func parseName(name string) (id fileID, ext string, ok bool) {
	const numberEnd, historyEnd = 12, 21
	if len(name) < historyEnd || name[numberEnd] != '-' || name != strings.ToLower(name) {
		return id, "", false
	}
	number, numberErr := strconv.ParseUint(name[:numberEnd], 10, 64)
	history, historyErr := strconv.ParseUint(name[numberEnd+1:historyEnd], 16, 32)
	ext = name[historyEnd:]
	if numberErr != nil || historyErr != nil || ext != baseExt && ext != segmentExt && ext != journalExt {
		return id, "", false
	}
	return fileID{number, uint32(history)}, ext, true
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
