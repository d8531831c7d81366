package torture

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	lin "github.com/holdfast-db/holdfast/linearizability"
)

// watcher follows a range of keys during a round. It ends its watch now and then, or its member ends it, and then
// resumes through any member, right behind the last revision that it received.
type watcher struct {
	key, end string
	clients  *clients
	random   *rand.Rand
	now      func() int64
	next     int64 // the first revision not received yet
	streams  []stream
	resumes  int
	events   int
	proxied  int // events through grpc-proxy
}

// stream is one watch, from its start to its end.
type stream struct {
	Start     int64 // the start revision in the request
	Created   int64 // the header revision of the answer to it
	Responses []response
}

// response is one message of a stream.
type response struct {
	Time     int64
	Revision int64 // of the header
	Progress bool
	Changes  []lin.Change
}

// newWatcher makes a watcher of all keys, of a tenth of them or of one key, by its number.
func newWatcher(i, keys int, from int64, c *clients, random *rand.Rand, now func() int64) *watcher {
	w := &watcher{clients: c, random: random, now: now, next: from}
	switch i % 4 {
	case 0, 1:
		w.key, w.end = prefix, clientv3.GetPrefixRangeEnd(prefix)
	case 2:
		first := random.IntN(keys)
		w.key, w.end = fmt.Sprintf("%sk%05d", prefix, first), fmt.Sprintf("%sk%05d", prefix, min(keys, first+keys/10))
	default:
		w.key = fmt.Sprintf("%sk%05d", prefix, random.IntN(keys))
	}
	return w
}

// run watches until ctx ends. After that drain brings the watcher to the end of the history.
func (w *watcher) run(ctx context.Context) {
	for ctx.Err() == nil {
		stream, cancel := context.WithTimeout(ctx, time.Duration(500+w.random.IntN(4000))*time.Millisecond)
		w.follow(stream, 0)
		cancel()
		w.resumes++
	}
}

// drain watches until it has received all changes up to the revision last.
func (w *watcher) drain(ctx context.Context, last int64) error {
	for w.next <= last {
		if ctx.Err() != nil {
			return fmt.Errorf("torture: a watcher of [%q, %q) is still waiting for revision %d; the last revision is %d", w.key, w.end, w.next, last)
		}
		stream, cancel := context.WithTimeout(ctx, 5*time.Second)
		w.follow(stream, last)
		cancel()
	}
	return nil
}

// follow opens one stream through a random target. With until > 0 it ends once the stream has passed that revision; it
// requests progress notifications, since the last revisions may concern other keys.
func (w *watcher) follow(ctx context.Context, until int64) {
	ctx, cancel := context.WithCancel(clientv3.WithRequireLeader(ctx))
	defer cancel()
	target := w.clients.drawWatchTarget(w.random)
	client := w.clients.get(target, w.random.IntN(clientsPerMember))
	opts := []clientv3.OpOption{clientv3.WithRev(w.next), clientv3.WithPrevKV(), clientv3.WithCreatedNotify()}
	if w.end != "" {
		opts = append(opts, clientv3.WithRange(w.end))
	}
	s := stream{Start: w.next}
	responses := client.Watch(ctx, w.key, opts...)
	ask := time.NewTicker(50 * time.Millisecond)
	defer ask.Stop()
	for until == 0 || w.next <= until {
		select {
		case r, open := <-responses:
			if !open || r.Err() != nil {
				w.addStream(s)
				return
			}
			w.receive(&s, r)
			if target == w.clients.grpcProxy() {
				w.proxied += len(r.Events)
			}
		case <-ask.C:
			if until > 0 {
				_ = client.RequestProgress(ctx) // the next tick repeats a lost request
			}
		}
	}
	w.addStream(s)
}

func (w *watcher) receive(s *stream, r clientv3.WatchResponse) {
	if r.Created {
		s.Created = r.Header.Revision
		return
	}
	out := response{Time: w.now(), Revision: r.Header.Revision, Progress: r.IsProgressNotify()}
	for _, e := range r.Events {
		c := change(e)
		out.Changes = append(out.Changes, c)
		w.next = c.KV.Mod + 1
		w.events++
	}
	if out.Progress { // a promise that the stream has sent all changes up to here
		w.next = max(w.next, out.Revision+1)
	}
	s.Responses = append(s.Responses, out)
}

func (w *watcher) addStream(s stream) {
	if len(s.Responses) > 0 { // an empty stream proves nothing
		w.streams = append(w.streams, s)
	}
}

// change translates an event for package linearizability.
func change(e *clientv3.Event) lin.Change {
	return lin.Change{KV: *keyValue(e.Kv), Deleted: e.Type == mvccpb.DELETE, Prev: keyValue(e.PrevKv)}
}
