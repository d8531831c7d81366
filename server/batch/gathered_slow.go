package batch

import "time"

const (
	// A sample lasts at least sampleSyncs syncs and sampleCommands commands.
	sampleSyncs    = 8
	sampleCommands = 32
	// The first samplesTrial samples together are a trial. After samplesTogether, the latency apart is measured again.
	samplesTrial    = 2
	samplesTogether = 50
	// pauseMax keeps the WALs' idle time below the 10 ms after which members write idle marks.
	pauseMax = 9 * time.Millisecond
	// The time until the next trial grows from backoffMin to backoffMax while trials fail.
	backoffMin = 500 * time.Millisecond
	backoffMax = 16 * time.Second
)

// slowDisk gathers commands when syncs bound the throughput. Apart, each command waits for the other
// group's sync, and then for its own. Together, the leader holds commands until the entry in flight is
// committed, and then pauses until that entry's clients have sent again.
//
// Such long waits would harm an open loop, so the leader first samples the load without waiting. It
// gathers only if commands arrive soon after commits, and only while gathering lowers the mean latency
// by an eighth and leaves no time for idle marks.
type slowDisk struct {
	last       Commands      // of the previous call
	lastCommit time.Duration // the time of the last commit
	known      int           // commands that were in flight or waiting just before that commit
	arrivals   int           // commands since that commit
	sample     sample

	together int           // the number of the current sample together, from 1; 0 means apart
	apart    time.Duration // the mean latency of the last sample apart
	pause    time.Duration // the longest wait after a commit

	backoff, nextTrial time.Duration
}

// sample describes the load between two commits that are several syncs apart.
type sample struct {
	length        time.Duration
	commits, done int
	latencies     time.Duration // the integral of the uncommitted commands over time (Little's law)
	// A command arrives in a gap between two commits, at a delay after the first. These are sums over all
	// commands; deviations sums the distance of each delay from the mean delay so far.
	arrived                  int
	gaps, delays, deviations time.Duration
	// prompt counts the commands with a delay of at most pauseMax.
	prompt       int
	promptDelays time.Duration
}

// add counts n commands that arrived at the same delay after a commit.
func (s *sample) add(n int, delay time.Duration) {
	s.arrived += n
	s.delays += time.Duration(n) * delay
	s.deviations += time.Duration(n) * (delay - s.delays/time.Duration(s.arrived)).Abs()
	if delay <= pauseMax {
		s.prompt += n
		s.promptDelays += time.Duration(n) * delay
	}
}

// closedLoop reports whether most commands follow a commit: early in the gap, or at a fixed delay. An open
// loop's delays are uniform, so their mean is half of the gap, and their mean deviation is a quarter.
func (s *sample) closedLoop() bool {
	return 3*s.prompt > 2*s.arrived && (4*s.delays < s.gaps || 8*s.deviations < s.gaps)
}

// wait returns how long to hold the waiting commands, given the typical duration of a sync.
func (d *slowDisk) wait(c *Commands, sync time.Duration) time.Duration {
	d.observe(c, sync)
	switch {
	case d.together == 0:
		return 0
	case c.InFlight > 0:
		return min(2*d.apart, commitPatience)
	case c.Count < d.known:
		return max(0, d.lastCommit+d.pause-c.Now)
	}
	return 0
}

// observe adds the arrivals and commits since the previous call to the sample.
func (d *slowDisk) observe(c *Commands, sync time.Duration) {
	before, delay := d.last.InFlight+d.last.Count, c.Now-d.lastCommit
	if c.Term != d.last.Term || d.lastCommit == 0 || before == 0 && delay > sampleSyncs*sync { // the next load may be different
		*d = slowDisk{last: *c, lastCommit: c.Now}
		return
	}
	s, done := &d.sample, int(c.Committed-d.last.Committed)
	if n := c.InFlight + c.Count + done - before; n > 0 {
		d.arrivals += n
		s.add(n, delay)
	}
	s.latencies += time.Duration(before) * (c.Now - d.last.Now)
	d.last = *c
	if done == 0 {
		return
	}
	s.gaps += time.Duration(d.arrivals) * delay
	s.length, s.commits, s.done = s.length+delay, s.commits+1, s.done+done
	d.lastCommit, d.known, d.arrivals = c.Now, c.InFlight+c.Count+done, 0
	mistaken := d.together == 1 && s.commits >= 3 && !s.closedLoop()
	if mistaken || s.length >= sampleSyncs*sync && s.done >= sampleCommands {
		d.choose(c.Now, sync)
		d.sample = sample{}
	}
}

// choose selects the mode of the next sample.
func (d *slowDisk) choose(now, sync time.Duration) {
	s := &d.sample
	latency := s.latencies / time.Duration(s.done)
	idle := s.length/time.Duration(s.commits) - sync // of each WAL between two entries, if together
	d.pause = min(3*s.promptDelays/time.Duration(max(s.prompt, 1))+sync/16, pauseMax)
	switch {
	case d.together == 0:
		// With one command per commit, evenly spaced arrivals look like a closed loop.
		shared := 4*s.done > 5*s.commits
		// Below this range commands don't queue for the disk. Above it, the network dominates.
		queued := 5*sync/4 < latency && latency < 5*sync/2
		if s.closedLoop() && shared && queued && now >= d.nextTrial {
			d.together, d.apart = 1, latency
		}
	case s.closedLoop() && latency < d.apart-d.apart/8 && idle <= pauseMax:
		d.together = (d.together + 1) % samplesTogether
	case d.together <= samplesTrial:
		d.backoff = min(max(4*d.backoff, backoffMin), backoffMax)
		d.together, d.nextTrial = 0, now+d.backoff
	default: // the load or the disk has changed
		d.together = 0
	}
	if d.together > samplesTrial {
		d.backoff = 0
	}
}
