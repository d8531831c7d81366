package replica

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/mvcc"
)

// watchTrial creates watchers and changes users and roles at random. Its oracle checks every watcher after every change.
type watchTrial struct {
	*feeder
	rng      *rand.Rand
	sessions map[mvcc.StreamID]auth.Session
	watchers map[trialWatcher]mvcc.WatchRequest
	canceled map[trialWatcher]string
}

type trialWatcher struct {
	stream mvcc.StreamID
	id     mvcc.WatchID
}

func (w *watchTrial) pick(names ...string) string { return names[w.rng.IntN(len(names))] }

func (w *watchTrial) user() string { return w.pick("u", "u\x00", "v") }

func (w *watchTrial) span() (key, end []byte) {
	return []byte(w.pick("a", "b")), []byte(w.pick("", "c"))
}

func (w *watchTrial) change() auth.Change {
	user, role := w.user(), w.pick("r", "r", "r", "r", "s", "s", "s", auth.Root)
	key, end := w.span()
	grant := &auth.RoleGrant{Role: role, Permission: auth.Permission{Access: auth.Access(w.rng.IntN(3)), Key: key, End: end}}
	changes := []auth.Change{
		&auth.Enable{}, &auth.UserAdd{Name: user}, &auth.RoleAdd{Name: role}, &auth.UserGrant{User: user, Role: role}, grant,
		&auth.UserGrant{User: auth.Root, Role: auth.Root}, // Enable needs the role, which RoleDelete may have taken
		&auth.Disable{}, &auth.UserDelete{Name: user}, &auth.UserPassword{Name: user}, &auth.UserRevoke{User: user, Role: role},
		&auth.RoleDelete{Name: role}, &auth.RoleRevoke{Role: role, Key: key, End: end},
	}
	return changes[w.rng.IntN([]int{6, 6, 6, 6, len(changes)}[w.rng.IntN(5)])] // rights are given more often than taken
}

// watch tries to create a watcher, sometimes on a new stream or with another session than the stream has had.
func (w *watchTrial) watch(id mvcc.WatchID) {
	var out Output
	stream := mvcc.StreamID(w.rng.IntN(8))
	session, open := w.sessions[stream]
	if open && w.rng.IntN(3) == 0 {
		w.a.Step(WatchCloseEvent{Stream: stream}, &out)
		maps.DeleteFunc(w.watchers, func(k trialWatcher, _ mvcc.WatchRequest) bool { return k.stream == stream })
		delete(w.sessions, stream)
		open = false
	}
	if !open || w.rng.IntN(20) == 0 {
		session = w.a.state.Auth().Session(auth.Caller{Name: w.user()})
		session.Certified = w.rng.IntN(3) == 0
	}
	request := mvcc.WatchRequest{ID: id}
	request.Key, request.End = w.span()
	if w.a.state.Auth().CheckSession(session, request.Key, request.End) != nil {
		return
	}
	if !open {
		w.a.Step(WatchOpenEvent{Stream: stream, Sink: func(responses []mvcc.WatchResponse) {
			for _, r := range responses {
				if r.Canceled {
					w.canceled[trialWatcher{stream, r.ID}] = r.CancelReason
				}
			}
		}}, &out)
	}
	w.a.Step(WatchCreateEvent{Stream: stream, Session: session, Request: request}, &out)
	w.sessions[stream], w.watchers[trialWatcher{stream, id}] = session, request
}

func TestRecheckEqualsFullRecheck(t *testing.T) {
	w := &watchTrial{feeder: newFeeder(t, 0), rng: rand.New(rand.NewPCG(1, 2)), sessions: map[mvcc.StreamID]auth.Session{},
		watchers: map[trialWatcher]mvcc.WatchRequest{}, canceled: map[trialWatcher]string{}}
	w.apply(&auth.UserAdd{Name: auth.Root})
	canceledBy := map[string]bool{} // the kinds of change that have canceled a watcher without a full recheck
	for id := range mvcc.WatchID(30_000) {
		for i := range mvcc.WatchID(4) {
			w.watch(4*id + i)
		}
		change, before, full := w.change(), w.a.state.Auth(), w.a.sessions.replaced
		w.apply(change)
		after := w.a.state.Auth()
		if after.Revision() == before.Revision() && after.Enabled() == before.Enabled() && len(w.canceled) == 0 {
			continue
		}
		for watcher, request := range w.watchers {
			want := ""
			if err := after.CheckSession(w.sessions[watcher.stream], request.Key, request.End); err != nil {
				want = err.Error()
				delete(w.watchers, watcher)
			}
			if got := w.canceled[watcher]; got != want {
				t.Fatalf("after %T%+v, the watcher %v was canceled with %q, want %q", change, change, watcher, got, want)
			}
		}
		if len(w.canceled) > 0 && !full {
			canceledBy[fmt.Sprintf("%T", change)] = true
		}
		clear(w.canceled)
	}
	if len(canceledBy) != 7 {
		t.Errorf("watchers were canceled by %v, want all seven kinds of change that can take a right away", canceledBy)
	}
}
