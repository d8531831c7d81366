package historycmd

import (
	"context"
	"fmt"
	"runtime/metrics"
	"time"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// limits bound a search for a linearization, whose time and memory can grow exponentially.
type limits struct {
	time      time.Duration
	mebibytes uint32
}

const (
	limitsPoll = 50 * time.Millisecond
	// limitsGrace is how long work may take to return its partial result after it is canceled.
	limitsGrace = 5 * time.Second
)

// supervise runs work, shows its progress, and cancels it at a limit. Work that does not return within limitsGrace is
// abandoned, and the error names the limit.
func supervise[T any](parent context.Context, l limits, status *cli.StatusLine, title string, work func(context.Context) T) (result T, err error) {
	ctx, cancel := context.WithCancelCause(parent)
	defer cancel(nil)
	defer status.Clear()
	done := make(chan T, 1)
	go func() { done <- work(ctx) }()
	tick := time.NewTicker(limitsPoll)
	defer tick.Stop()
	began, shown := time.Now(), time.Duration(0)
	var abandon <-chan time.Time
	for {
		select {
		case result = <-done:
			return result, nil
		case <-abandon:
			return result, context.Cause(ctx)
		case <-tick.C:
		}
		elapsed, heap := time.Since(began), heapInUse()
		switch {
		case elapsed >= l.time:
			cancel(fmt.Errorf("time limit of %v reached; raise --timeout", l.time))
		case heap > int64(l.mebibytes)<<20:
			cancel(fmt.Errorf("memory limit of %d MiB reached; raise --max-memory", l.mebibytes))
		}
		if ctx.Err() != nil && abandon == nil {
			abandon = time.After(limitsGrace)
		}
		if seconds := elapsed.Truncate(time.Second); seconds > shown {
			shown = seconds
			status.Show(fmt.Sprintf("%s: %v of at most %v, %s of memory", title, seconds, l.time, cli.BytesText(heap)), false)
		}
	}
}

func heapInUse() int64 {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}
