package calibrate

import "time"

const (
	// timerPeriod is no multiple of the members' tick or of a millisecond.
	timerPeriod = 7300 * time.Microsecond
	jitterMax   = 10 * time.Millisecond // the simulator's limit
	// busyJitter is twice the resolution of the timeouts of Go's poller, which bounds an idle machine's jitter.
	busyJitter = 2 * time.Millisecond
)

// measureJitter sleeps repeatedly until stop is called, which returns the mean time by which the
// sleeps ended late. The delayed syncs and connections of the real members use the same timers.
func measureJitter() (stop func() time.Duration) {
	mean := make(chan time.Duration)
	go func() {
		var late time.Duration
		for sleeps := time.Duration(1); ; sleeps++ {
			began := time.Now()
			time.Sleep(timerPeriod)
			late += time.Since(began) - timerPeriod
			select {
			case mean <- min(late/sleeps, jitterMax):
				return
			default:
			}
		}
	}()
	return func() time.Duration { return <-mean }
}
