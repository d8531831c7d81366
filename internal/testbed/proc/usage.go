package proc

import (
	"fmt"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/procusage"
)

// Usage is the CPU time and the memory of a process so far.
type Usage = procusage.Usage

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
func UsageOf(pid int) (Usage, error) { return procusage.Of(pid) }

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
