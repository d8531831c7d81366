package wal

import (
	"fmt"
	"strings"
	"time"
)

// SyncMode determines when batches are formed and synced.
type SyncMode uint8

const (
	// SyncGroup is group commit: the entries that arrive during one sync form the next batch. It is the
	// default.
	SyncGroup SyncMode = iota
	// SyncAlways syncs each proposal separately: the caller puts one proposal in each batch.
	SyncAlways
	// SyncInterval is like SyncGroup, but the caller waits up to Policy.Interval for more entries.
	SyncInterval
	// SyncNone syncs a batch only if it changes the term or vote, installs a snapshot or starts a segment. A
	// power loss can lose acknowledged entries. It is intended for single members and benchmarks.
	SyncNone
)

// Policy determines how batches are formed and synced. All modes except SyncNone are equally durable, and
// differ only in how long a write waits to share a sync with other writes. The Log treats these modes alike
// and syncs every Append; the caller is responsible for forming the batches.
type Policy struct {
	Mode SyncMode
	// Interval is the maximum wait for more entries under SyncInterval, and 0 in other modes.
	Interval time.Duration
}

// intervalMax limits Policy.Interval, so that a mistyped value can't stall every client.
const intervalMax = time.Second

// ParsePolicy parses "always", "group", "none" or "interval=DURATION", such as "interval=2ms".
func ParsePolicy(s string) (Policy, error) {
	switch name, arg, has := strings.Cut(s, "="); {
	case s == "group" || s == "":
		return Policy{}, nil
	case s == "always":
		return Policy{Mode: SyncAlways}, nil
	case s == "none":
		return Policy{Mode: SyncNone}, nil
	case name == "interval" && has:
		d, err := time.ParseDuration(arg)
		if err != nil || d <= 0 || d > intervalMax {
			return Policy{}, fmt.Errorf("wal: sync interval %q: want a duration above 0, at most %v", arg, intervalMax)
		}
		return Policy{Mode: SyncInterval, Interval: d}, nil
	}
	return Policy{}, fmt.Errorf("wal: unknown sync policy %q: want always, group, interval=DURATION or none", s)
}

// String is the inverse of ParsePolicy.
func (p Policy) String() string {
	switch p.Mode {
	case SyncAlways:
		return "always"
	case SyncInterval:
		return "interval=" + p.Interval.String()
	case SyncNone:
		return "none"
	}
	return "group"
}

// Safe reports whether an acknowledged entry survives a power loss.
func (p Policy) Safe() bool { return p.Mode != SyncNone }

// OneByOne reports whether each proposal must get a batch of its own.
func (p Policy) OneByOne() bool { return p.Mode == SyncAlways }
