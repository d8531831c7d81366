package api

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server/internal/condition"
)

// watchCredit limits a stream's responses between the hub and the network. Each watcher adds one more response, so that
// a change reaches all watchers of a key at once. Sent responses return their credit. A client that stops reading keeps
// only a cursor in the history, and delays no other client. The byte limit keeps it from pinning large compacted events
// in memory.
var watchCredit = mvcc.Credit{Responses: 128, Bytes: 8 << 20}

// WatchConn is a client's watch stream. Its context ends when the stream must
// end; context.Cause is the reason.
type WatchConn interface {
	Context() context.Context
	Recv() (*pb.WatchRequest, error)
	// SendWatch sends one response. Only one goroutine calls it.
	SendWatch(*WatchMessage) error
}

// Watch serves a watch stream until the client or the server ends it. It uses
// two goroutines: this one sends, the other receives (Recv can't be
// interrupted; it returns once the stream is over).
func (s *Service) Watch(conn WatchConn) error {
	q := newWatchQueue()
	stream := s.backend.OpenWatch(q.push)
	defer q.close()
	defer stream.Close()
	stream.Grant(watchCredit)
	watchers := s.countWatchers(conn)
	defer watchers.close()

	received := make(chan error, 1)
	go func() { received <- s.receiveWatch(conn, stream, q, watchers) }()
	sender := watchSender{service: s, conn: conn, stream: stream, watchers: watchers}
	draining, stranded := s.backend.Draining(), s.backend.Stranded()
	for {
		select {
		case <-q.ready:
			if err := sender.send(q.take()); err != nil {
				return err
			}
		case err := <-received:
			if err != nil {
				return sender.finish(q, watchEnd(err))
			}
			received = nil // the client sends no more requests, but still reads
		case <-conn.Context().Done():
			return watchEnd(context.Cause(conn.Context()))
		case <-draining:
			return sender.finish(q, condition.Draining.WatchErr())
		case <-stranded:
			return sender.finish(q, condition.Stranded.WatchErr())
		}
	}
}

// watchEnd returns the status of a stream that ended with err.
func watchEnd(err error) error {
	if errors.Is(err, context.Canceled) || status.Code(err) == codes.Canceled {
		return rpctypes.ErrGRPCWatchCanceled
	}
	return ToGRPC(err)
}

// receiveWatch passes the client's requests to the hub, and returns nil when the client closes its side. It stops
// reading while too many responses are queued, because responses to requests need no credit and could otherwise
// accumulate without limit.
func (s *Service) receiveWatch(conn WatchConn, stream WatchStream, q *watchQueue, watchers *watcherCount) error {
	markChecked(conn.Context()) // by watchCreator, for each watch
	creator := watchCreator{service: s, stream: stream, queue: q, shown: watchers.shown}
	for q.waitUntilDrained() {
		req, err := conn.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		switch u := req.RequestUnion.(type) {
		case *pb.WatchRequest_CreateRequest:
			if u.CreateRequest == nil {
				continue
			}
			if !watchers.take() {
				creator.refuse(u.CreateRequest.Key, rpctypes.ErrGRPCRequestTooManyRequests)
			} else if err := creator.create(conn.Context(), watchFromPB(u.CreateRequest)); err != nil {
				return err
			}
		case *pb.WatchRequest_CancelRequest:
			if u.CancelRequest != nil {
				stream.Cancel(mvcc.WatchID(u.CancelRequest.WatchId))
			}
		case *pb.WatchRequest_ProgressRequest:
			if u.ProgressRequest != nil {
				stream.Progress()
			}
		}
		// Other requests come from newer clients; etcd ignores them, too.
	}
	return nil
}

// watchQueue passes responses from the apply actor, which must not block, to the stream's sender. Credit bounds the
// queued events, and waitUntilDrained bounds the responses to requests.
type watchQueue struct {
	mu      sync.Mutex
	changed sync.Cond
	items   []mvcc.WatchResponse
	spare   []mvcc.WatchResponse // the slice that was taken before
	// creating counts the create requests whose response is still to be pushed.
	creating int
	closed   bool
	ready    chan struct{}
}

// watchBacklog is how many responses may be queued while the client's next
// request is read.
const watchBacklog = 512

func newWatchQueue() *watchQueue {
	q := &watchQueue{ready: make(chan struct{}, 1)}
	q.changed.L = &q.mu
	return q
}

// waitUntilDrained waits until fewer than watchBacklog responses are queued. It returns false if the stream has ended.
func (q *watchQueue) waitUntilDrained() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.items) >= watchBacklog && !q.closed {
		q.changed.Wait()
	}
	return !q.closed
}

// expectCreated announces a create request for the hub.
func (q *watchQueue) expectCreated() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.creating++
}

// waitUntilCreated waits until the hub has responded to all announced requests, or the stream has ended.
func (q *watchQueue) waitUntilCreated() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for q.creating > 0 && !q.closed {
		q.changed.Wait()
	}
}

func (q *watchQueue) close() {
	q.mu.Lock()
	q.closed = true
	q.mu.Unlock()
	q.changed.Broadcast()
}

func (q *watchQueue) push(responses []mvcc.WatchResponse) {
	q.mu.Lock()
	q.items = append(q.items, responses...)
	for i := range responses {
		if responses[i].Created && q.creating > 0 {
			q.creating--
			q.changed.Broadcast()
		}
	}
	q.mu.Unlock()
	select {
	case q.ready <- struct{}{}:
	default: // the sender was woken already
	}
}

// take returns the queued responses. They are valid until the next call.
func (q *watchQueue) take() []mvcc.WatchResponse {
	q.mu.Lock()
	defer q.mu.Unlock()
	clear(q.spare)
	taken := q.items
	q.items, q.spare = q.spare[:0], taken
	q.changed.Broadcast()
	return taken
}

// watchSender sends the hub's responses as messages.
type watchSender struct {
	service  *Service
	conn     WatchConn
	stream   WatchStream
	watchers *watcherCount
	memo     eventMemo
	message  WatchMessage // that is being sent
	owed     mvcc.Credit  // not granted yet
}

func (w *watchSender) send(responses []mvcc.WatchResponse) error {
	if i := slices.IndexFunc(responses, lostAccess); i >= 0 {
		return cmp.Or(w.send(responses[:i]), errCredentialsChanged)
	}
	head := w.service.backend.Head()
	w.watchers.sent(responses) // before sending: a client that reads the cancellation may request another
	defer w.watchers.shown.Sending.Store(0)
	for i := range responses {
		if i == 0 || responses[i].Revision != responses[i-1].Revision {
			w.watchers.shown.Sending.Store(responses[i].Revision)
		}
		w.message = WatchMessage{head: head, response: &responses[i], memo: &w.memo, more: i+1 < len(responses)}
		if err := w.conn.SendWatch(&w.message); err != nil {
			return err
		}
	}
	w.returnCredit(creditOf(responses))
	if w.watchers.shown.Observed() {
		w.chargeKeys(responses)
	}
	return nil
}

// chargeKeys counts the events that were sent among the busiest keys of top.
func (w *watchSender) chargeKeys(responses []mvcc.WatchResponse) {
	for i := range responses {
		for _, ev := range responses[i].Events {
			w.watchers.shown.AddEvent(ev.KV.Key, eventSize(ev))
		}
	}
}

// returnCredit grants credit once it amounts to an eighth of watchCredit, because each grant wakes the apply actor.
func (w *watchSender) returnCredit(c mvcc.Credit) {
	w.owed.Responses += c.Responses
	w.owed.Bytes += c.Bytes
	if w.owed.Responses < 0 || w.owed.Responses >= watchCredit.Responses/8 || w.owed.Bytes >= watchCredit.Bytes/8 {
		w.stream.Grant(w.owed)
		w.owed = mvcc.Credit{}
	}
}

// finish returns the status with which the stream ends. Clients resume their watches after Unavailable, so finish
// first sends them the queued responses and those of [mvcc.Hub.FinalProgress], if the backend supports that.
func (w *watchSender) finish(q *watchQueue, end error) error {
	stream, ok := w.stream.(interface{ Finish(done func()) })
	if !ok || status.Code(end) != codes.Unavailable {
		return end
	}
	queued := make(chan struct{})
	stream.Finish(func() { close(queued) })
	select {
	case <-queued:
		return cmp.Or(w.send(q.take()), end)
	case <-w.conn.Context().Done():
	case <-w.service.backend.Stopped():
	}
	return end
}

// creditOf returns the credit to grant after responses were sent. Events and a watcher's progress return their cost. A
// new watcher adds credit for one response, and a canceled watcher removes it.
func creditOf(responses []mvcc.WatchResponse) (sum mvcc.Credit) {
	for i := range responses {
		switch r := &responses[i]; {
		case r.Created && r.Canceled || r.ID == mvcc.NoWatchID:
		case r.Created:
			sum.Responses++
		case r.Canceled:
			sum.Responses--
		default:
			c := r.Cost()
			sum.Responses += c.Responses
			sum.Bytes += c.Bytes
		}
	}
	return sum
}

// cancelReason converts the hub's reason to etcd's text. Only the compaction error differs, by its prefix.
func cancelReason(reason string) string {
	if reason == mvcc.ErrCompacted.Error() {
		return rpctypes.ErrCompacted.Error()
	}
	return reason
}
