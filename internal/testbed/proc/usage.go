package proc

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// clockTicks is the unit of utime and stime in /proc/PID/stat. Linux reports them in USER_HZ, which is 100 on every
// architecture that Go runs on.
const clockTicks = 100

// Usage is the CPU time and the memory of a process so far.
type Usage struct {
	CPU      time.Duration // user and system time of all threads
	RSSBytes int64         // resident now
	RSSPeak  int64         // the maximum so far; 0 on macOS, which doesn't report it
}

// Usage asks the operating system for the member's figures.
func (m *Member) Usage() (Usage, error) {
	pid := m.Pid()
	if pid == 0 {
		return Usage{}, fmt.Errorf("%w: %s", ErrNotRunning, m.Name)
	}
	u, err := UsageOf(pid)
	if err != nil {
		return Usage{}, fmt.Errorf("proc: usage of %s: %w", m.Name, err)
	}
	return u, nil
}

// UsageOf is Member.Usage for a process that is no member.
func UsageOf(pid int) (Usage, error) { return usageOf(pid) }

// CPU returns the sum of the CPU time of all members, which must run.
func (c *Cluster) CPU() (time.Duration, error) {
	var sum time.Duration
	for _, m := range c.Members {
		u, err := m.Usage()
		if err != nil {
			return 0, err
		}
		sum += u.CPU
	}
	return sum, nil
}

// parseStat returns the sum of utime and stime, fields 14 and 15 of proc(5). The second field is the command's name in
// parentheses, and may itself have spaces and parentheses, so parseStat counts from behind the last one.
func parseStat(b []byte) (time.Duration, error) {
	fields := strings.Fields(string(b[bytes.LastIndexByte(b, ')')+1:]))
	if len(fields) < 13 {
		return 0, fmt.Errorf("proc: /proc stat has %d fields after the name", len(fields))
	}
	user, err := strconv.ParseInt(fields[11], 10, 64)
	if err != nil {
		return 0, fmt.Errorf("proc: utime: %w", err)
	}
	system, err := strconv.ParseInt(fields[12], 10, 64)
	if err != nil {
		return 0, fmt.Errorf("proc: stime: %w", err)
	}
	return time.Duration(user+system) * time.Second / clockTicks, nil
}

// parseStatus returns the value of one "Name:   123 kB" line, in bytes.
func parseStatus(b []byte, name string) (int64, error) {
	for line := range strings.Lines(string(b)) {
		rest, ok := strings.CutPrefix(line, name+":")
		if !ok {
			continue
		}
		kib, err := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(rest), " kB"), 10, 64)
		if err != nil {
			return 0, fmt.Errorf("proc: %s: %w", name, err)
		}
		return kib << 10, nil
	}
	return 0, fmt.Errorf("proc: /proc status has no %s", name)
}

// parsePS reads the columns rss and time of BSD's ps: KiB, and minutes:seconds.
func parsePS(line string) (Usage, error) {
	var kib, minutes int64
	var seconds float64
	if _, err := fmt.Sscanf(strings.TrimSpace(line), "%d %d:%f", &kib, &minutes, &seconds); err != nil {
		return Usage{}, fmt.Errorf("proc: ps printed %q: %w", line, err)
	}
	return Usage{CPU: time.Duration(minutes)*time.Minute + time.Duration(seconds*float64(time.Second)), RSSBytes: kib << 10}, nil
}
