package mvcc

// Recheck cancels the watchers that are no longer permitted. It invokes the reason callback with each watcher's
// stream and key range; a non-empty result cancels the watcher and becomes the CancelReason. The responses of
// [Hub.FinalProgress] precede a stream's first cancellation, at which the server may end the stream.
//
// When permissions change, call Publish and then Recheck, before the next write. The events from before the change
// are then published first, and a canceled watcher receives no event from after it.
func (h *Hub) Recheck(reason func(stream StreamID, key, end []byte) string, emit Emit) {
	for _, s := range h.order {
		h.recheck(s, reason)
	}
	h.flush(emit)
}

// RecheckStream is like [Hub.Recheck] for the watchers of one stream. It ignores an unknown stream.
func (h *Hub) RecheckStream(id StreamID, reason func(stream StreamID, key, end []byte) string, emit Emit) {
	if s := h.streams[id]; s != nil {
		h.recheck(s, reason)
		h.flush(emit)
	}
}

func (h *Hub) recheck(s *stream, reason func(stream StreamID, key, end []byte) string) {
	for i := len(s.list) - 1; i >= 0; i-- {
		w := s.list[i]
		key, end := w.group.span.ends()
		if why := reason(s.id, key, end); why != "" {
			if len(s.out) == 0 {
				for _, progress := range h.FinalProgress(s.id) {
					h.respond(s, progress)
				}
			}
			h.remove(w)
			h.respond(s, WatchResponse{ID: w.id, Canceled: true, CancelReason: why, Revision: h.store.rev})
		}
	}
}

// ends returns the key and range end with which a request would select the keys in s. It is the inverse of spanOf.
func (s span) ends() (key, end []byte) {
	switch {
	case s.single:
		return s.lo, nil
	case s.open:
		return s.lo, []byte{0}
	}
	return s.lo, s.hi
}
