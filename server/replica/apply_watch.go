package replica

import (
	"fmt"

	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server/auth"
)

// watchEvent passes a client's watch request to the watch hub.
func (a *Apply) watchEvent(ev Event) {
	switch ev := ev.(type) {
	case WatchOpenEvent:
		a.sinks[ev.Stream] = ev.Sink
		a.hub.Open(ev.Stream)
	case WatchCreateEvent:
		a.hub.Publish(a.emit) // a watch "from now" must start after everything applied so far
		a.emit(ev.Stream, a.createWatch(&ev))
	case WatchCancelEvent:
		a.emit(ev.Stream, a.hub.Cancel(ev.Stream, ev.ID))
	case WatchProgressEvent:
		a.hub.Publish(a.emit)
		a.emit(ev.Stream, a.hub.RequestProgress(ev.Stream))
	case WatchGrantEvent:
		a.hub.Grant(ev.Stream, ev.Credit)
	case WatchCloseEvent:
		a.hub.Close(ev.Stream)
		delete(a.sinks, ev.Stream)
		delete(a.sessions, ev.Stream)
	default:
		panic(fmt.Sprintf("replica: unexpected event %T for the apply actor", ev))
	}
}

// createWatch creates a watch if the session's current permissions allow it. As in etcd, an invalid
// start revision is reported in preference to a missing permission.
func (a *Apply) createWatch(ev *WatchCreateEvent) []mvcc.WatchResponse {
	err := a.state.Auth().CheckSession(ev.Session, ev.Request.Key, ev.Request.End)
	if err != nil && ev.Request.StartRevision >= 0 {
		return []mvcc.WatchResponse{{ID: mvcc.NoWatchID, Created: true, Canceled: true,
			CancelReason: err.Error(), Revision: a.state.Revision()}}
	}
	a.sessions[ev.Stream] = ev.Session
	return a.hub.Create(ev.Stream, &ev.Request)
}

// authChanged is called while an entry is being applied, directly after a command that changed users or
// permissions. It publishes all earlier events and then cancels the watchers that have lost their
// permission, so that those watchers receive no later event.
func (a *Apply) authChanged(v *auth.View) {
	if a.cfg.AuthChanged != nil {
		a.cfg.AuthChanged(v)
	}
	a.hub.Publish(a.emit)
	a.hub.Recheck(func(stream mvcc.StreamID, key, end []byte) string {
		if err := v.CheckSession(a.sessions[stream], key, end); err != nil {
			return err.Error()
		}
		return ""
	}, a.emit)
}

// emit passes responses to the stream's sink.
func (a *Apply) emit(stream mvcc.StreamID, responses []mvcc.WatchResponse) {
	if sink := a.sinks[stream]; sink != nil && len(responses) > 0 {
		sink(responses)
	}
}

// tickWatch sends periodic progress notifications to the watchers that requested them.
func (a *Apply) tickWatch(before uint64) {
	if every := uint64(a.cfg.WatchProgressTicks); every > 0 && a.now/every != before/every {
		a.hub.Publish(a.emit)
		a.hub.ProgressTick(a.emit)
	}
}
