package archive

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-db/holdfast/member/feed"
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
		g.ok(<-done)
		if f.LastBreak() == 0 {
			t.Error("the new history is not reported")
		}
		g.contains(g.messages.String(), "no member can be followed", "new history")
	})
}

// sourceFunc is a stream that a test scripts.
type sourceFunc func(feed.Request) (feed.Response, error)

func (s sourceFunc) Close() {}

func (s sourceFunc) Next(_ context.Context, q feed.Request) (feed.Response, error) { return s(q) }

// withVirtualTime runs a test of a Follower.
func withVirtualTime(t *testing.T, test func(g *rig)) {
	startRig(t).open() // creates the shared compressor and decompressor outside the bubble
	synctest.Test(t, func(t *testing.T) { test(newRig(t)) })
}

// followFor runs a follower for a virtual duration. Of its two endpoints, one is always down.
func (g *rig) followFor(d time.Duration, member sourceFunc) *Follower {
	g.Helper()
	f, err := g.tryFollowFor(d, member)
	g.ok(err)
	return f
}

func (g *rig) tryFollowFor(d time.Duration, member sourceFunc) (*Follower, error) {
	var reporting sync.Mutex
	options := g.options
	options.Report = func(level Level, message string) {
		reporting.Lock()
		defer reporting.Unlock()
		g.options.Report(level, message)
	}
	f := must(NewFollower(options))
	defer f.Close()
	ctx, cancel := context.WithTimeout(g.Context(), d)
	defer cancel()
	return f, f.Run(ctx, []string{"up", "down"}, func(_ context.Context, endpoint string) (feed.Source, error) {
		g.base = nil
		if endpoint == "down" {
			return nil, errors.New("down")
		}
		return member, nil
	})
}

func TestRefusedLoginIsRetriedAfterAPause(t *testing.T) {
	withVirtualTime(t, func(g *rig) {
		logins := 0
		_, err := g.tryFollowFor(70*time.Second, func(feed.Request) (feed.Response, error) {
			logins++
			return feed.Response{}, &RefusedError{errors.New("wrong password")}
		})
		g.contains(g.messages.String(), "wrong password")
		g.contains(fmt.Sprint(err), "no member has sent a base")
		if logins != 3 {
			g.Errorf("%d logins in 70 s, want 3", logins)
		}
	})
}

func TestRetentionPausesWhileNoMemberResponds(t *testing.T) {
	withVirtualTime(t, func(g *rig) {
		g.options.KeepFor, g.options.BaseEvery = 6*time.Minute, time.Minute
		began := time.Now()
		member := func(q feed.Request) (feed.Response, error) {
			if age := time.Since(began); age > 3*time.Minute && age < 20*time.Minute {
				return feed.Response{}, errors.New("no quorum")
			}
			return g.respond(q), nil
		}
		if oldest := g.followFor(22*time.Minute, member).Oldest(); oldest != TimeOf(began)+1 {
			g.Errorf("after five minutes with a member, the archive begins at %v", oldest)
		}
		g.followFor(5*time.Minute, member)
		g.contains(g.messages.String(), "keeping the last 6 minutes", "deleted the expired")
	})
}
