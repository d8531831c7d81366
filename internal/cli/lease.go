package cli

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// TTL is a lease's time to live in seconds, as a flag or an argument. Zero means unset.
type TTL int64

// ttlMax is the longest TTL that a member grants.
const ttlMax = 9_000_000_000 * time.Second

// Set accepts a number of seconds, as etcdctl does, or a duration such as 5m.
func (t *TTL) Set(text string) error {
	if strings.Trim(text, "0123456789") == "" {
		text += "s"
	}
	d, err := ParseDuration(text)
	if err != nil || d < time.Second || d > ttlMax || d%time.Second != 0 {
		return fmt.Errorf("a TTL must be a whole number of seconds from 1 to %d: write 30, 30s, 5m or 2d", int64(ttlMax/time.Second))
	}
	*t = TTL(d / time.Second)
	return nil
}

func (t *TTL) String() string { return strconv.FormatInt(int64(*t), 10) }

// Type names the flag's value in the help.
func (*TTL) Type() string { return "seconds" }

// LeaseID is a lease's ID as a flag, an argument or a result. Its text is hexadecimal, as in etcdctl. Zero means unset.
type LeaseID int64

// Set parses an ID.
func (id *LeaseID) Set(text string) error {
	n, err := strconv.ParseInt(text, 16, 64)
	if err != nil || n == 0 {
		return errors.New(`a lease ID is a hexadecimal number other than 0: "holdfast lease list" prints the IDs`)
	}
	*id = LeaseID(n)
	return nil
}

func (id LeaseID) String() string { return strconv.FormatInt(int64(id), 16) }

// MarshalText makes the ID a string in JSON, because many readers round a 64-bit number.
func (id LeaseID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// Type names the flag's value in the help.
func (*LeaseID) Type() string { return "ID" }
