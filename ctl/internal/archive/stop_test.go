package archive

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/member/feed"
)

// stopStory is a member that sends one entry per response. When the follower has caught up, the member commits
// revisions 2 to 11, and the follower is told to stop.
type stopStory struct {
	delay    time.Duration // of each later response
	busy     bool          // two writes arrive for each later response
	failEach int           // every such later request fails
	also     func(*rig)    // happens before the stop
	revision int64         // of the archive's end
	failure  string
	message  string

	*rig
	stop     func()
	stopped  time.Time
	requests int
}

func (s *stopStory) Close() {}

func (s *stopStory) Next(ctx context.Context, q feed.Request) (feed.Response, error) {
	if s.stopped.IsZero() {
		r := s.respond(q)
		if len(r.Base) == 0 {
			s.signal()
		}
		return r, nil
	}
	s.requests++
	ctxtime.Sleep(ctx, s.delay)
	if ctx.Err() != nil || s.failEach != 0 && s.requests%s.failEach == 0 {
		return feed.Response{}, errors.New("down")
	}
	r := s.respond(q)
	if len(r.Entries) > 1 {
		r.Entries = r.Entries[:1]
		r.Current = false
		r.End = feed.Position{Cluster: 7, Lineage: 1, Index: q.After.Index + 1, Term: 1, CRC: r.Entries[0].CRC, Revision: q.After.Revision}
	}
	if s.busy {
		s.put("later")
		s.put("later")
	}
	return r, nil
}

func (s *stopStory) signal() {
	for i := range 10 {
		s.put(fmt.Sprint(i))
	}
	if s.also != nil {
		s.also(s.rig)
	}
	s.stopped = time.Now()
	s.stop()
}

func TestStopFetchesTheBacklog(t *testing.T) {
	const unconfirmed = "any changes after revision 1"
	discard := func(g *rig) { g.discarded = 5 }
	for name, s := range map[string]*stopStory{
		"backlog":         {delay: time.Second / 2, revision: 11},
		"faster writers":  {delay: time.Second / 2, busy: true, revision: 13}, // the position at the second request
		"streams break":   {failEach: 4, revision: 11},
		"too slow":        {delay: 3 * time.Second, revision: 2, failure: "entries 3 to 11, with changes after revision 1 up to revision 11"},
		"member is down":  {failEach: 1, revision: 1, failure: unconfirmed},
		"member hangs":    {delay: time.Hour, revision: 1, failure: unconfirmed},
		"another history": {also: func(g *rig) { g.cluster = newCluster(2) }, revision: 1, failure: unconfirmed},
		"gap":             {also: discard, revision: 11, message: "gap:"},
		"gap, too slow":   {also: discard, delay: 3 * time.Second, revision: 1, failure: "the entries after 1"},
	} {
		t.Run(name, func(t *testing.T) { withVirtualTime(t, s.run) })
	}
}

func (s *stopStory) run(g *rig) {
	own := g.cluster
	f := must(NewFollower(g.options))
	defer f.Close()
	ctx, stop := context.WithCancel(g.Context())
	defer stop()
	s.rig = g
	s.stop = stop
	err := f.Run(ctx, []string{"member"}, func(context.Context, string) (feed.Source, error) { return s, nil })
	if s.failure == "" {
		g.ok(err)
	}
	g.contains(fmt.Sprint(err), s.failure)
	g.contains(g.messages.String(), s.message)
	g.restores(g.open(), Target{}, own, s.revision)
	if took := time.Since(s.stopped); took > 8*time.Second {
		g.Errorf("the stop took %v", took)
	}
}

func TestStopDuringAnOutageIsQuick(t *testing.T) {
	withVirtualTime(t, func(g *rig) {
		f := must(NewFollower(g.options))
		defer f.Close()
		began := time.Now()
		ctx, cancel := context.WithTimeout(g.Context(), time.Minute)
		defer cancel()
		err := f.Run(ctx, []string{"hung"}, func(ctx context.Context, _ string) (feed.Source, error) {
			ctxtime.Sleep(ctx, 5*time.Second)
			return nil, errors.New("no response")
		})
		g.contains(fmt.Sprint(err), "no member has sent a base")
		if took := time.Since(began) - time.Minute; took > time.Second {
			g.Errorf("the stop took %v", took)
		}
	})
}

// otherMember responds at once, with the state of the story's cluster.
type otherMember struct{ *stopStory }

func (m otherMember) Next(_ context.Context, q feed.Request) (feed.Response, error) {
	return m.respond(q), nil
}

// lateHang is a member that hangs after its first response to a stopping follower.
type lateHang struct{ *stopStory }

func (m lateHang) Next(ctx context.Context, q feed.Request) (feed.Response, error) {
	m.delay = time.Hour
	if m.requests == 0 {
		m.delay = time.Second
	}
	return m.stopStory.Next(ctx, q)
}

func TestStopLeavesAHungMember(t *testing.T) {
	for _, late := range []bool{false, true} {
		withVirtualTime(t, func(g *rig) {
			f := must(NewFollower(g.options))
			defer f.Close()
			ctx, stop := context.WithCancel(g.Context())
			defer stop()
			hung := &stopStory{delay: time.Hour, rig: g, stop: stop}
			sources := map[string]feed.Source{"hung": hung, "healthy": otherMember{hung}}
			if late {
				sources["hung"] = lateHang{hung}
			}
			g.ok(f.Run(ctx, []string{"hung", "healthy"}, func(_ context.Context, endpoint string) (feed.Source, error) {
				return sources[endpoint], nil
			}))
			g.restores(g.open(), Target{}, g.cluster, 11)
		})
	}
}
