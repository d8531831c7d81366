package archive

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-db/holdfast/internal/member/feed"
)

// network maps endpoints to the members that are up.
type network struct {
	sync.Mutex
	members map[string]*cluster
}

type connection struct {
	*network
	endpoint string
}

func (c connection) Close() {}

func (c connection) Next(_ context.Context, q feed.Request) (feed.Response, error) {
	c.Lock()
	defer c.Unlock()
	if member := c.members[c.endpoint]; member != nil {
		return member.respond(q), nil
	}
	return feed.Response{}, errors.New("down")
}

func TestFollowerPrefersTheMemberThatContinues(t *testing.T) {
	startRig(t).open() // creates the shared compressor and decompressor outside the bubble
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		f, n := must(NewFollower(g.options)), &network{members: map[string]*cluster{"own": g.cluster}}
		defer f.Close()
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() {
			done <- f.Run(ctx, []string{"other", "own"}, func(_ context.Context, e string) (feed.Source, error) { return connection{n, e}, nil })
		}()
		step := func(change func(), virtual time.Duration, spans string) {
			t.Helper()
			n.Lock()
			change()
			n.Unlock()
			time.Sleep(virtual)
			synctest.Wait()
			g.wantSpans(spans)
		}
		step(func() {}, time.Second, "1-1")
		step(func() { g.put("a") }, time.Second/2, "1-2")
		step(func() { n.members = map[string]*cluster{"other": newCluster(2)} }, 5*time.Second, "1-2")
		if f.Lag() < 5*time.Second {
			t.Errorf("the lag is %v during an outage", f.Lag())
		}
		step(func() { n.members["own"] = g.cluster; g.put("b") }, time.Minute, "1-3")
		if f.Lag() > time.Second || f.LastBreak() != 0 {
			t.Errorf("lag %v and break %d after the outage", f.Lag(), f.LastBreak())
		}
		step(func() { delete(n.members, "own") }, 5*time.Second, "1-3")
		step(func() {}, 10*time.Second, "1-3 1-1")
		step(func() { n.members["other"].put("before the signal"); stop() }, 2*time.Second, "1-3 1-2")
		if g.ok(<-done); f.LastBreak() == 0 {
			t.Error("the new history is not reported")
		}
		g.contains(g.messages.String(), "no member can be followed", "new history")
	})
}
