// Package periodic aligns the periodic checks of a process, so that checks with related periods share one wake-up.
// On an idle member, waking the process costs more CPU time than the checks themselves.
package periodic

import "time"

// Next returns a channel that receives the time at the next multiple of period on the system clock. The wait is at
// most period, even if the system clock is changed.
func Next(period time.Duration) <-chan time.Time {
	now := time.Now()
	return time.After(period - now.Sub(now.Truncate(period)))
}
