package rpc

import "slices"

// closedStreams records enough about closed streams to classify frames that arrive for them. conn.mu guards it.
type closedStreams struct {
	// cut is a ring of the streams that the server most recently closed while the client was still sending. Frames that
	// were already in flight for them are not errors (§5.1).
	cut  [64]uint32
	next int
	// The client skipped the stream IDs in [skipped, passed) when it opened stream passed, and may no longer use them
	// (§5.1.1). Real clients skip no IDs, so only the latest gap is kept.
	skipped, passed uint32
}

func (s *closedStreams) addCut(id uint32) {
	s.cut[s.next] = id
	s.next = (s.next + 1) % len(s.cut)
}

func (s *closedStreams) wasCut(id uint32) bool { return slices.Contains(s.cut[:], id) }

// opened records any gap between a new stream's ID and the previous ID.
func (s *closedStreams) opened(id, before uint32) {
	if id > before+2 {
		s.skipped, s.passed = before+1, id
	}
}

func (s *closedStreams) wasSkipped(id uint32) bool { return s.skipped <= id && id < s.passed }
