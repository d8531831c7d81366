package coordination

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
)

// withdrawWait limits the time for which the deletion of a registered key delays the stop of its service.
const withdrawWait = time.Second

// task is a goroutine that can be replaced. The zero task has no goroutine.
type task struct {
	cancel context.CancelFunc
	done   chan struct{}
}

// replace stops the task's goroutine, and then starts run in a new goroutine.
func (t *task) replace(ctx context.Context, run func(context.Context)) {
	t.stop()
	ctx, t.cancel = context.WithCancel(ctx)
	t.done = make(chan struct{})
	go func() {
		defer close(t.done)
		run(ctx)
	}()
}

func (t *task) stop() {
	if t.cancel != nil {
		t.cancel()
		<-t.done
	}
}

// failuresPerReport limits the log of a service that stays unhealthy. A new reason is worth a line, but many checks print
// a time, and so have a new reason at each run.
const failuresPerReport = 10

// offer maintains the registration while the check passes, until ctx ends.
func (r *registration) offer(ctx context.Context) {
	if r.check.script == "" {
		r.maintain(ctx)
		return
	}
	var current task
	defer current.stop()
	listed, failures := false, 0
	for first := true; ctx.Err() == nil; first = false {
		err := r.check.run(ctx)
		failures++
		switch {
		case ctx.Err() != nil:
		case err == nil:
			failures = 0
			if !listed {
				current.replace(ctx, r.maintain)
			}
			listed = true
		case listed && failures < r.check.failuresMax:
			r.logf("the check has failed (%v); the key is deleted after %d failures in a row", err, r.check.failuresMax)
		case listed || first:
			listed = false
			current.stop()
			r.report(fmt.Errorf("the check has failed (%w)", err))
			current.replace(ctx, r.withdraw)
		case failures%failuresPerReport == 0:
			r.report(fmt.Errorf("the check has failed (%w)", err))
		}
		ctxtime.Sleep(ctx, r.check.interval.Duration)
	}
}

// withdraw revokes the lease, and tries until ctx ends. Unlike a deletion, a revocation can't touch another instance's
// key, and makes a delayed copy of this instance's write fail.
func (r *registration) withdraw(ctx context.Context) {
	for pause := time.Duration(0); r.lease != nil && ctxtime.Sleep(ctx, pause); pause = pollEvery {
		if r.lease.revokeUntil(ctx, r.cluster) == nil {
			r.lease.closeStreams()
			r.lease = nil
		}
	}
}

// unlist begins the withdrawal before the service stops, and waits briefly for its end.
func (r *registration) unlist(ctx context.Context) {
	r.listing.replace(ctx, r.withdraw)
	select {
	case <-r.listing.done:
	case <-time.After(withdrawWait):
	}
}

// In "register -- holdfast env --restart", a check would notice a restart only after the service has stopped. So env
// announces each restart on a link to register, with these messages of one byte.
const (
	serviceStops   = 's' // register echoes this message after unlist
	serviceStarted = 'r'
)

// announcements returns the messages on a link, which may be nil.
func announcements(link *os.File) <-chan byte {
	messages := make(chan byte)
	go func() {
		for message := []byte{0}; ; messages <- message[0] {
			if _, err := link.Read(message); err != nil {
				return
			}
		}
	}()
	return messages
}
