package grpcproxy

import (
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// overtakenMax is the number of responses that etcd queues for a stream, and that a confirmation can therefore overtake.
const overtakenMax = 128

// askProgress asks the member for the progress of the whole stream. A member reports none while a watch starts at a
// future revision, and the stream carries the watches of many clients. Each such watch is therefore first replaced with
// a watch from the current revision. The old watch stays until then, so that a refusal costs its clients nothing.
func (u *watchUpstream) askProgress() {
	u.mu.Lock()
	defer u.mu.Unlock()
	var future []*sharedWatch
	for _, shared := range u.watches {
		if shared.future {
			future = append(future, shared)
		}
	}
	slices.SortFunc(future, byID)
	for _, shared := range future {
		shared.future = false
		u.add(shared.span, 0)
	}
	u.progressDue = u.progressDue || len(future) > 0
	u.sendProgressRequest()
}

// sendProgressRequest queues a progress request. The caller holds mu.
func (u *watchUpstream) sendProgressRequest() {
	u.requests++
	u.stream.send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}})
}

// progressed handles the member's response to a progress request. That response covers only the watches that were
// created before the request, but etcd lets the confirmation of a later watch overtake it. If that watch is catching up,
// it would skip its events. The response names no request, and members ignore some requests, so the upstream counts
// the requests that can have no further response, and asks again while a watch is in doubt. The caller holds mu.
func (u *watchUpstream) progressed(header *pb.ResponseHeader) {
	revision := header.GetRevision()
	u.settled++
	for _, shared := range u.watches {
		if shared.live && revision > shared.createdAt {
			u.settled = max(u.settled, shared.after+1) // the member responded after it had created the watch
		}
	}
	doubt := false
	for _, shared := range u.watches {
		switch {
		case !shared.live:
		case u.settled <= shared.after && shared.next <= revision:
			doubt = true
		default:
			shared.progress(header)
		}
	}
	if doubt {
		u.sendProgressRequest()
	}
}
