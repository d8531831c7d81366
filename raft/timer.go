package raft

import "math"

// timerMax is the value at which a timer stops. With ticks of 10 ms, a 32-bit int would overflow after 248 days. Timers
// are only compared with timeouts, so the limit changes no decision. It leaves room to double a timer, or to add a timeout.
const timerMax = math.MaxInt / 2

// countTick advances a timer that may never be reset.
func countTick(timer *int) { *timer = min(*timer+1, timerMax) }
