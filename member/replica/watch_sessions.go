package replica

import (
	"cmp"
	"strings"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/internal/sorted"
	"github.com/holdfast-db/holdfast/mvcc"
)

// watchSessions holds the login of each watch stream, so that a change to users or roles rechecks only the streams
// that it concerns.
//
// Invariant: every watcher passes auth.View.CheckSession with its stream's session, unless replaced is true.
type watchSessions struct {
	byStream map[mvcc.StreamID]auth.Session // for lookup; never ranged over
	byUser   *sorted.Set[userStream]
	// replaced is true if a stream has got another session, with which its older watchers haven't been checked.
	replaced bool
}

type userStream struct {
	user   string
	stream mvcc.StreamID
}

func newWatchSessions() watchSessions {
	return watchSessions{byStream: map[mvcc.StreamID]auth.Session{}, byUser: sorted.New(func(a, b userStream) int {
		return cmp.Or(strings.Compare(a.user, b.user), cmp.Compare(a.stream, b.stream))
	})}
}

func (w *watchSessions) set(stream mvcc.StreamID, session auth.Session) {
	old, had := w.byStream[stream]
	if had && old == session {
		return
	}
	w.remove(stream)
	w.byStream[stream], w.replaced = session, w.replaced || had
	w.byUser.Put(userStream{session.Name, stream})
}

func (w *watchSessions) remove(stream mvcc.StreamID) {
	if old, had := w.byStream[stream]; had {
		delete(w.byStream, stream)
		w.byUser.Delete(userStream{old.Name, stream})
	}
}

// streamsOf returns the streams of the selected users. It skips the other users' streams without visiting them.
func (w *watchSessions) streamsOf(selected func(user string) bool) (streams []mvcc.StreamID) {
	for from, more := (userStream{}), true; more; {
		more = false
		w.byUser.AscendFrom(from, func(s userStream) bool {
			if !selected(s.user) {
				from, more = userStream{user: s.user + "\x00"}, true
				return false
			}
			streams = append(streams, s.stream)
			return true
		})
	}
	return streams
}

// authApplied cancels the watchers that have lost their read permission. The state machine calls it while an entry is
// being applied, directly after a command that changed users or permissions. Earlier events are published first, so a
// canceled watcher receives the events before the change, unless it is lagging, and no event after the change.
func (a *Apply) authApplied(before *auth.View, change auth.Change) {
	a.hub.Publish(a.emit)
	if a.sessions.replaced {
		a.recheckAll()
	} else if endangered := before.Endangered(change); endangered != nil {
		for _, stream := range a.sessions.streamsOf(endangered) {
			a.hub.RecheckStream(stream, a.denial, a.emit)
		}
	}
}

// recheckAll checks the permission of every watcher.
func (a *Apply) recheckAll() {
	a.sessions.replaced = false
	a.hub.Recheck(a.denial, a.emit)
}

// denial returns the reason why a stream's user may not read a range, or "".
func (a *Apply) denial(stream mvcc.StreamID, key, end []byte) string {
	if err := a.state.Auth().CheckSession(a.sessions.byStream[stream], key, end); err != nil {
		return err.Error()
	}
	return ""
}
