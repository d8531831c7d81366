package main

import (
	"context"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

const (
	// startsMax is how often a process that ends is started again, as a service manager does.
	startsMax = 3
	// recoveryTime is how long a member may take to have all keys again.
	recoveryTime = time.Minute
)

// judge starts the damaged member, and sees from outside what becomes of it.
func (s *series) judge(ctx context.Context) (r result, err error) {
	before, err := os.Stat(s.victim.LogPath)
	if err != nil {
		return r, err
	}
	begin := time.Now()
	limit, cancel := context.WithTimeout(ctx, recoveryTime)
	defer cancel()
	r.Acknowledged = s.keys.next
	back := false
	for r.Missing = s.keys.next; !back && r.Starts < startsMax && limit.Err() == nil; {
		r.Starts++
		if err := s.victim.Restart(limit); err == nil {
			back = s.awaitBack(limit, &r)
		}
	}
	r.Seconds = time.Since(begin).Seconds()
	if back {
		if r.Voter, err = s.votes(ctx); err != nil {
			return r, err
		}
	}
	log, err := os.ReadFile(s.victim.LogPath)
	if err != nil {
		return r, err
	}
	r.Noticed, r.Line = tells(string(log[before.Size():]))
	return r, ctx.Err()
}

// awaitBack waits until the member has all keys, or its process has ended.
func (s *series) awaitBack(ctx context.Context, r *result) bool {
	for ; ctx.Err() == nil && s.victim.Running(); time.Sleep(20 * time.Millisecond) {
		if missing, err := s.keys.missing(ctx, s.victim); err == nil {
			if r.Missing = missing; missing == 0 {
				return true
			}
		}
	}
	return false
}

// votes kills the other follower, so that a write needs the member's vote. A member that was taken in again may have all
// keys a moment before it votes; then the other one is still needed, and comes back.
func (s *series) votes(ctx context.Context) (bool, error) {
	for end := time.Now().Add(recoveryTime); ; time.Sleep(time.Second) {
		if err := s.others[1].Kill(); err != nil {
			return false, err
		}
		limit, cancel := context.WithTimeout(ctx, 5*time.Second)
		err := s.keys.write(limit, []*proc.Member{s.others[0], s.victim}, 1)
		cancel()
		if err == nil || time.Now().After(end) {
			return err == nil, ctx.Err()
		}
		if err := s.others[1].Restart(ctx); err != nil {
			return false, err
		}
	}
}

// Both servers write JSON; Go's runtime writes what it has to say of a panic.
var (
	harmless = regexp.MustCompile(`"level":"(debug|info)"`)
	damage   = regexp.MustCompile(`(?i)damage|corrupt|crc|checksum|unexpected eof|repair|forgotten|lost durable|panic|fatal`)
)

// tells returns the first line of a log that tells of damage, or else the last line.
func tells(log string) (noticed bool, line string) {
	for line = range strings.Lines(log) {
		if damage.MatchString(line) && !harmless.MatchString(line) {
			return true, strings.TrimSpace(line)
		}
	}
	return false, strings.TrimSpace(line)
}
