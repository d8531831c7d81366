package replica

import "time"

// clock is the core's monotonic time, for measurements that are finer than a tick.
type clock struct {
	source func() int64 // Config.Clock
	// ticked is the time of the last tick, in microseconds. It replaces a nil source.
	ticked int64
	// batch is the result of batchMicros until the end of the next Flush, or 0.
	batch int64
}

// micros returns the present time.
func (k *clock) micros() int64 {
	if k.source == nil {
		return k.ticked
	}
	return k.source()
}

// batchMicros reads the clock once for a batch of events.
func (k *clock) batchMicros() int64 {
	if k.batch == 0 {
		k.batch = k.micros()
	}
	return k.batch
}

// batchTime is batchMicros as a duration.
func (k *clock) batchTime() time.Duration { return time.Duration(k.batchMicros()) * time.Microsecond }

func (k *clock) endBatch() { k.batch = 0 }

// advance moves the core's time forward by the given number of ticks.
func (c *Core) advance(ticks uint64) {
	c.now += ticks
	c.clock.ticked = int64(c.now) * c.cfg.TickMicros
	c.admission.SetTick(c.now)
}
