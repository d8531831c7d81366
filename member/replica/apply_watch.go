package replica

import (
	"fmt"

	"github.com/holdfast-db/holdfast/mvcc"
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
	case WatchFinishEvent:
		a.hub.Publish(a.emit)
		a.emit(ev.Stream, a.hub.FinalProgress(ev.Stream))
		ev.Done()
	case WatchCloseEvent:
		a.hub.Close(ev.Stream)
		delete(a.sinks, ev.Stream)
		a.sessions.remove(ev.Stream)
	default:
		panic(fmt.Sprintf("replica: unexpected event %T for the apply actor", ev))
	}
}

// createWatch creates a watch if the session's current permissions allow it, and returns the responses for the client.
// As in etcd, the error for a negative start revision takes precedence over a permission error.
func (a *Apply) createWatch(ev *WatchCreateEvent) []mvcc.WatchResponse {
	err := a.state.Auth().CheckSession(ev.Session, ev.Request.Key, ev.Request.End)
	if err != nil && ev.Request.StartRevision >= 0 {
		// The API ends the stream at this refusal.
		return append(a.hub.FinalProgress(ev.Stream), mvcc.WatchResponse{ID: mvcc.NoWatchID, Created: true, Canceled: true,
			CancelReason: err.Error(), Revision: a.state.Revision()})
	}
	if err == nil {
		a.sessions.set(ev.Stream, ev.Session)
	}
	return a.hub.Create(ev.Stream, &ev.Request)
}

// emit delivers watch responses to the client, through the callback that was registered when the stream was opened.
func (a *Apply) emit(stream mvcc.StreamID, responses []mvcc.WatchResponse) {
	if sink := a.sinks[stream]; sink != nil && len(responses) > 0 && !a.verdict.diverged.Load() {
		sink(responses)
	}
}

// tickWatch sends progress notifications to the watchers that requested them, if a new notification interval has
// begun since the given tick.
func (a *Apply) tickWatch(before uint64) {
	if every := uint64(a.cfg.WatchProgressTicks); every > 0 && a.now/every != before/every {
		a.hub.Publish(a.emit)
		a.hub.ProgressTick(a.emit)
	}
}
