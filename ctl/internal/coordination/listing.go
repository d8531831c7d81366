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

// offer maintains the registration while the check passes, until ctx ends.
func (r *registration) offer(ctx context.Context) {
	if r.check.script == "" {
		r.maintain(ctx)
		return
	}
	var current task
	defer current.stop()
	for first, passed := true, false; ctx.Err() == nil; first = false {
		err := r.check.run(ctx)
		switch {
		case ctx.Err() != nil:
		case err == nil && !passed:
			current.replace(ctx, r.maintain)
		case err != nil && (passed || first):
			current.stop()
			r.report(fmt.Errorf("the check has failed (%w)", err))
			current.replace(ctx, r.withdraw)
		}
		passed = err == nil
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
