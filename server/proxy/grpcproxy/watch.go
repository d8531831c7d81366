package grpcproxy

import (
	"errors"
	"io"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// progressRetry is the interval at which a progress request is repeated, because a member may ignore the request or
// fail.
const progressRetry = time.Second

// errStopping ends streams and logins when the proxy stops. The text is not exactly etcd's, which the Go client treats
// as final in a login or a single renewal.
var errStopping = status.Error(codes.Unavailable, "etcdserver: server stopped: retry, or use another proxy")

type watchServer struct {
	pb.UnsafeWatchServer
	hub *watchHub
}

var _ pb.WatchServer = watchServer{}

// Watch serves one client's stream. The calling goroutine sends responses, and a second goroutine receives requests.
func (w watchServer) Watch(conn grpc.BidiStreamingServer[pb.WatchRequest, pb.WatchResponse]) error {
	s := newWatchStream(w.hub, conn.Context())
	defer s.close()
	received := make(chan error, 1)
	go func() { received <- s.receive(conn) }()
	retry := time.NewTicker(progressRetry)
	defer retry.Stop()
	for {
		select {
		case <-s.ready:
			if err := s.flush(conn); err != nil {
				return err
			}
		case err := <-received:
			if err != nil {
				return err
			}
			received = nil // the client has half-closed the stream, but still receives events
		case <-retry.C:
			if s.awaitsProgress() {
				w.hub.askProgress(s.caller)
			}
		case <-s.ctx.Done():
			return status.FromContextError(s.ctx.Err()).Err()
		case <-w.hub.ctx.Done():
			return errStopping
		}
	}
}

// flush sends the queued responses, and reattaches the watches that were detached because the queue was full.
func (s *watchStream) flush(conn grpc.BidiStreamingServer[pb.WatchRequest, pb.WatchResponse]) error {
	items, behind, err := s.drain()
	for _, item := range items {
		if err := conn.Send(item); err != nil {
			return err
		}
	}
	if err != nil {
		return err
	}
	for _, w := range behind {
		s.attach(w)
	}
	return nil
}

func (s *watchStream) receive(conn grpc.BidiStreamingServer[pb.WatchRequest, pb.WatchResponse]) error {
	for s.waitForRoom() {
		req, err := conn.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		switch u := req.RequestUnion.(type) {
		case *pb.WatchRequest_CreateRequest:
			if u.CreateRequest != nil {
				s.create(u.CreateRequest)
			}
		case *pb.WatchRequest_CancelRequest:
			if u.CancelRequest != nil {
				s.cancel(u.CancelRequest.WatchId)
			}
		case *pb.WatchRequest_ProgressRequest:
			s.askProgress()
		}
		// Request types of newer clients are ignored.
	}
	return nil
}

// create creates a watch. It returns only once the response is queued, because clients match create responses to
// requests by their order.
func (s *watchStream) create(req *pb.WatchCreateRequest) {
	if req.StartRevision < 0 {
		s.refuse(rpctypes.ErrCompacted.Error())
		return
	}
	w := newClientWatch(s, req)
	if !s.add(w, req.WatchId) {
		s.refuse("mvcc: duplicate watch ID provided on the WatchStream")
		return
	}
	s.attach(w)
	select {
	case <-w.ready:
	case <-s.ctx.Done():
	}
}

func (s *watchStream) refuse(reason string) {
	s.push(&pb.WatchResponse{Header: s.lastHeader(), WatchId: noWatch, Created: true, Canceled: true, CancelReason: reason})
}

// attach attaches a watch, and detaches it again if the client has disconnected or canceled the watch in the meantime.
func (s *watchStream) attach(w *clientWatch) {
	s.hub.attach(w)
	if !s.has(w) {
		s.hub.detach(w)
	}
}

func (s *watchStream) cancel(id int64) {
	w := s.find(id)
	if w == nil {
		return
	}
	s.end(w, &pb.WatchResponse{Header: s.lastHeader(), WatchId: id, Canceled: true})
	s.hub.detach(w)
}

// askProgress handles a progress request. The member reports the progress of each shared watch after all earlier
// events, and the client gets one response for its whole stream. A stream without watches gets no response.
func (s *watchStream) askProgress() {
	if s.startProgress() {
		s.hub.askProgress(s.caller)
	}
}
