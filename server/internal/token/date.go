package token

import (
	"strconv"
	"strings"
	"time"
)

// The text of a simple token:
//
//	23 random letters │ 8 letters: the date │ ".." │ the login's log index, in decimal
//
// The first dot ends the prefix, and package state adds the second. etcd refuses a token with two dots at once. With one
// dot, etcd holds each request until its own log reaches the index, so a client hangs after a
// return to etcd.
//
// The date is the issuing member's system time, in milliseconds since 1970 and in base 52. The log has no other time.
// The stored data of release 0.7 or older has tokens without a date.
const (
	dateLen  = 8
	dateBase = int64(len(letters))
)

func formatDate(t time.Time) string {
	var text [dateLen]byte
	millis := max(t.UnixMilli(), 0)
	for i := dateLen - 1; i >= 0; i-- {
		text[i] = letters[millis%dateBase]
		millis /= dateBase
	}
	return string(text[:])
}

// loginDate returns a token's date, if the token has a date.
func loginDate(text string) (date time.Time, dated bool) {
	prefix, _, _ := strings.Cut(text, ".")
	if len(prefix) != prefixLen+dateLen {
		return time.Time{}, false
	}
	var millis int64
	for _, letter := range []byte(prefix[prefixLen:]) {
		digit := strings.IndexByte(letters, letter)
		if digit < 0 {
			return time.Time{}, false
		}
		millis = millis*dateBase + int64(digit)
	}
	return time.UnixMilli(millis), true
}

// loginIndex returns the log index of a token's login, or 0 if the login is not in the log.
func loginIndex(text string) uint64 {
	_, digits, _ := strings.Cut(text, ".")
	index, err := strconv.ParseUint(strings.TrimPrefix(digits, "."), 10, 64)
	if err != nil {
		return 0
	}
	return index
}
