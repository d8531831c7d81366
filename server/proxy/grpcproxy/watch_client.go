package grpcproxy

import (
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// noWatch is the watch ID in a response that rejects a create request, or that reports the progress of the whole
// stream.
const noWatch = -1

// clientWatch is a watch that a client has created. The upstream's mutex guards shared, next and answered, and the
// stream's mutex guards confirmed and heard. The other fields are immutable.
type clientWatch struct {
	stream *watchStream
	caller caller
	span   span
	id     int64
	start  int64 // the requested revision, or 0

	skip     []mvccpb.Event_EventType // event types that the client filters out
	prevKV   bool
	fragment bool
	progress bool

	shared *sharedWatch // nil while detached
	// next is the first revision whose events have not been queued for the client. For a watch without a start
	// revision, it is 0 until that revision is known.
	next     int64
	answered bool          // the response to the create request has been queued
	ready    chan struct{} // closed when answered becomes true

	confirmed bool  // that response has created the watch
	heard     int64 // the revision in the header of the last events
}

func newClientWatch(s *watchStream, r *pb.WatchCreateRequest) *clientWatch {
	w := &clientWatch{
		stream: s, caller: s.caller, span: span{string(r.Key), string(r.RangeEnd)}, start: r.StartRevision, next: r.StartRevision,
		prevKV: r.PrevKv, fragment: r.Fragment, progress: r.ProgressNotify, ready: make(chan struct{}),
	}
	for _, f := range r.Filters {
		switch f {
		case pb.WatchCreateRequest_NOPUT:
			w.skip = append(w.skip, mvccpb.Event_PUT)
		case pb.WatchCreateRequest_NODELETE:
			w.skip = append(w.skip, mvccpb.Event_DELETE)
		}
	}
	return w
}

// created queues the response to the create request, unless it was already queued.
func (w *clientWatch) created(header *pb.ResponseHeader) {
	if w.answered {
		return // the watch fell behind and was reattached
	}
	w.answered = true
	w.stream.confirm(w, header)
	close(w.ready)
}

// canceled notifies the client that a member has canceled or rejected its watch.
func (w *clientWatch) canceled(resp *pb.WatchResponse) {
	if w.needsNewStream(resp.CancelReason) {
		// The watch stays in the stream's list, so that no progress response covers the events that it misses.
		w.stream.fail(status.Errorf(codes.Unavailable, "holdfast: a member refused a watch (%s): log in again and open a new stream", resp.CancelReason))
		return
	}
	out := &pb.WatchResponse{
		Header: resp.Header, WatchId: w.id, Canceled: true,
		CompactRevision: resp.CompactRevision, CancelReason: resp.CancelReason,
	}
	if !w.answered {
		out.WatchId, out.Created = noWatch, true
		w.answered = true
		defer close(w.ready)
	}
	w.stream.end(w, out)
}

// needsNewStream reports whether a member's reason for canceling or rejecting the watch must end the client's stream,
// as it would on a member. The proxy has no password, so only the client can replace a token that has expired or that a
// restarted member has lost. On the new stream, the watch either resumes or is rejected with the reason.
func (w *clientWatch) needsNewStream(reason string) bool {
	switch reason {
	case rpctypes.ErrGRPCPermissionDenied.Error():
		return w.answered
	case rpctypes.ErrGRPCInvalidAuthToken.Error(), rpctypes.ErrGRPCAuthOldRevision.Error(), rpctypes.ErrGRPCUserEmpty.Error():
		// Only the Go client, which announces its version, logs in for each stream.
		goClient := len(metadata.ValueFromIncomingContext(w.stream.ctx, rpctypes.MetadataClientAPIVersionKey)) > 0
		return w.answered || goClient && w.stream.accepted.Load()
	}
	return false
}

// events queues events for the client. It returns false, and queues none, if the
// client's queue is full.
func (w *clientWatch) events(header *pb.ResponseHeader, events []*mvccpb.Event) bool {
	wanted := w.wanted(events)
	if len(wanted) > 0 && !w.stream.pushEvents(w, &pb.WatchResponse{Header: header, WatchId: w.id, Events: wanted}) {
		// The watch has missed nothing before these events. Its older position may be compacted.
		w.next = wanted[0].Kv.ModRevision
		return false
	}
	w.next = max(w.next, events[len(events)-1].Kv.ModRevision+1)
	return true
}

// wanted removes the events that the client has already received or filters out, and the previous values that it did
// not request. If nothing needs removing, it returns the shared slice itself.
func (w *clientWatch) wanted(events []*mvccpb.Event) []*mvccpb.Event {
	whole := w.prevKV && len(w.skip) == 0 && events[0].Kv.ModRevision >= w.next
	if whole {
		return events
	}
	var out []*mvccpb.Event
	for _, ev := range events {
		if ev.Kv.ModRevision < w.next || slices.Contains(w.skip, ev.Type) {
			continue
		}
		if !w.prevKV && ev.PrevKv != nil {
			ev = &mvccpb.Event{Type: ev.Type, Kv: ev.Kv}
		}
		out = append(out, ev)
	}
	return out
}

func (w *clientWatch) progressed(header *pb.ResponseHeader) {
	w.next = max(w.next, header.GetRevision()+1)
	w.stream.progressed(w, header)
}

// fragmentBytes is the maximum size of a fragment, which equals etcd's default limit for requests.
const fragmentBytes = 3 << 19

// fragments splits a response between events, for a client that accepts fragments.
func fragments(resp *pb.WatchResponse) (parts []*pb.WatchResponse) {
	rest, bytes, from := resp.Events, 0, 0
	part := func(to int, more bool) {
		parts = append(parts, &pb.WatchResponse{Header: resp.Header, WatchId: resp.WatchId, Events: rest[from:to], Fragment: more})
		from, bytes = to, 0
	}
	for i, ev := range rest {
		size := proto.Size(ev)
		if bytes > 0 && bytes+size > fragmentBytes {
			part(i, true)
		}
		bytes += size
	}
	part(len(rest), false)
	return parts
}
