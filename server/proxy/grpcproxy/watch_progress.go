package grpcproxy

import pb "go.etcd.io/etcd/api/v3/etcdserverpb"

// progressRound collects the reports that a stream's watches have reached one revision. A client resumes every watch
// after the revision of a progress response, so that revision must be the exact position of each: a higher revision
// would skip events, and a lower revision would repeat them. An event or a new watch therefore ends the round.
type progressRound struct {
	header     *pb.ResponseHeader
	unreported map[*clientWatch]struct{}
	// future is true if a watch starts later. The round doesn't wait for such a watch, and must not move it back.
	future bool
}

// newRound starts a round at the header's revision. A watch that the client hasn't seen confirmed takes no part, because
// the response precedes its confirmation. The caller holds mu.
func (s *watchStream) newRound(header *pb.ResponseHeader) *progressRound {
	r := &progressRound{header: header, unreported: map[*clientWatch]struct{}{}}
	for _, w := range s.watches {
		switch {
		case !w.confirmed:
		case w.start > header.GetRevision()+1:
			r.future = true
		default:
			r.unreported[w] = struct{}{}
		}
	}
	return r
}

// startProgress records a progress request. It returns false if the stream has no watches.
func (s *watchStream) startProgress() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked, s.round = len(s.watches) > 0, nil
	return s.asked
}

func (s *watchStream) awaitsProgress() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.asked
}

// progressed records that the client has all events of a watch up to the header's revision. The watch may be further
// ahead, if it starts later, or if the proxy has moved to a member that lags. The caller holds the upstream's mutex.
func (s *watchStream) progressed(w *clientWatch, header *pb.ResponseHeader) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.watches[w.id] != w {
		return
	}
	s.noteHeader(header)
	revision := header.GetRevision()
	if s.asked && (s.round == nil || s.round.header.GetRevision() != revision) {
		s.round = s.newRound(header)
	}
	if revision+1 < w.next || revision < w.heard {
		s.finishRound()
		return
	}
	if w.progress && !s.full() {
		s.queue(&pb.WatchResponse{Header: header, WatchId: w.id})
		delete(s.withheld, w)
	} else {
		s.withheld[w] = header
	}
	s.reported(w)
}

// reported ends the round's wait for a watch. The caller holds mu.
func (s *watchStream) reported(w *clientWatch) {
	if s.round != nil {
		delete(s.round.unreported, w)
	}
	s.finishRound()
}

// finishRound responds to the progress request if the round is complete. The caller holds mu.
func (s *watchStream) finishRound() {
	if !s.asked || s.round == nil || len(s.round.unreported) > 0 {
		return
	}
	if s.round.future {
		s.queueWithheld()
	} else {
		s.queue(&pb.WatchResponse{Header: s.round.header, WatchId: noWatch})
	}
	s.asked, s.round = false, nil
}

// queueWithheld notifies each watch of the progress that it hasn't been told. The caller holds mu.
func (s *watchStream) queueWithheld() {
	for w, header := range s.withheld {
		s.queue(&pb.WatchResponse{Header: header, WatchId: w.id})
	}
	clear(s.withheld)
}
