package diskfaults

import (
	"context"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/test/runner"
)

// judgeVictim starts the damaged member up to three times, and completes r with the outcome.
func (c *cluster) judgeVictim(r result) result {
	m := c.Member(c.victim)
	before, err := os.Stat(m.LogPath)
	c.Must("read a log", err)
	began := time.Now()
	limit, cancel := context.WithTimeout(c.Context, recoveryTime)
	defer cancel()
	c.supervise(2, c.victim)
	c.Start(c.victim)
	for m.WaitReady(limit) != nil && limit.Err() == nil && m.Restarts < m.RestartLimit {
		c.Supervise()
	}
	recovered := c.countKeys(&r, c.victim) == 1 && limit.Err() == nil
	r.Starts, r.Seconds = 1+m.Restarts, time.Since(began).Seconds()
	if recovered {
		c.conclude(&r)
		r.Voter = r.Failure == "" && c.victimVotes()
	}
	log, err := os.ReadFile(m.LogPath)
	c.Must("read a log", err)
	r.Noticed, r.Line = tells(string(log[before.Size():]))
	return r
}

// countKeys waits for these members, records the greatest loss among those that respond, and returns how many have all keys.
func (c *cluster) countKeys(r *result, ns ...int) (complete int) {
	r.Acknowledged, r.Missing = len(c.Member(ns[0]).Kept()), 0
	for _, s := range c.Settle(ns...) {
		r.Missing = max(r.Missing, s.Missing)
		if s.State == runner.Serves {
			complete++
		}
	}
	if complete == 0 && r.Missing == 0 {
		r.Missing = r.Acknowledged
	}
	return complete
}

// verdict returns the runner's verdict on a recovered cluster, whose members must not exit any more.
func (c *cluster) verdict() error {
	c.supervise(0, all...)
	return runner.Failure(c.Verdict()...)
}

func (c *cluster) conclude(r *result) {
	if err := c.verdict(); err != nil {
		r.Failure = err.Error()
	}
}

// victimVotes kills another member, so that a write needs the victim.
func (c *cluster) victimVotes() bool {
	c.kill(c.others[1])
	return c.retryWrite(recoveryTime, 1, c.others[0], c.victim) == nil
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
