package grpcproxy

import (
	"context"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"
)

// watchHub holds one watchUpstream for each caller that has watches.
type watchHub struct {
	ctx       context.Context
	client    pb.WatchClient
	keys      keys // the uncached, namespaced layer; used by newestRevision
	namespace namespace
	latest    *latestRevision
	metrics   *metrics

	mu        sync.Mutex
	upstreams map[caller]*watchUpstream
}

// attach adds a client's watch to an existing or new shared watch. The response to the create request goes through the
// stream's queue, like all other responses.
func (h *watchHub) attach(w *clientWatch) {
	newest := int64(0)
	if h.shareable(w) {
		newest = h.newestRevision(w)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	u := h.upstreams[w.caller]
	if u == nil {
		u = h.newUpstream(w.caller)
		h.upstreams[w.caller] = u
	}
	u.attach(w, newest)
}

// shareable reports whether there is a shared watch for the same keys and caller.
func (h *watchHub) shareable(w *clientWatch) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	u := h.upstreams[w.caller]
	return u != nil && u.has(w.span)
}

// newestRevision returns the revision after which a watch without a start revision begins: the maximum of a member's
// revision and the latest revision that the proxy has seen. It reads a key in the watched range, because a caller that
// may watch the range may also read it. If the read fails, it returns 0, and the client gets a separate shared watch.
func (h *watchHub) newestRevision(w *clientWatch) int64 {
	key := []byte(w.span.key)
	if len(key) == 0 {
		key = []byte{0}
	}
	resp, err := h.keys.Range(w.stream.ctx, &pb.RangeRequest{Key: key, CountOnly: true, Serializable: true})
	if err != nil {
		return 0
	}
	return max(resp.Header.GetRevision(), h.latest.get())
}

// newUpstream creates and starts an upstream. The caller holds mu.
func (h *watchHub) newUpstream(c caller) *watchUpstream {
	ctx, cancel := context.WithCancel(metadata.NewOutgoingContext(h.ctx, c.header()))
	u := &watchUpstream{hub: h, caller: c, cancel: cancel, watches: map[int64]*sharedWatch{}, bySpan: map[span][]*sharedWatch{}}
	u.stream = reconnectingStream[pb.WatchRequest, pb.WatchResponse]{
		open:   u.open,
		resume: u.resume, receive: u.receive, failed: u.failed,
		mu: &u.mu, wake: make(chan struct{}, 1),
	}
	go u.stream.run(ctx)
	return u
}

// detach removes a client's watch from its shared watch. It also ends the shared
// watch and the upstream if they are no longer used.
func (h *watchHub) detach(w *clientWatch) {
	h.mu.Lock()
	defer h.mu.Unlock()
	u := h.upstreams[w.caller]
	if u == nil || !u.detach(w) {
		return
	}
	u.cancel()
	delete(h.upstreams, w.caller)
}

// prune closes an upstream if it still has no watches.
func (h *watchHub) prune(u *watchUpstream) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.upstreams[u.caller] == u && u.idle() {
		u.cancel()
		delete(h.upstreams, u.caller)
	}
}

// drop removes a failed upstream from the hub.
func (h *watchHub) drop(u *watchUpstream) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.upstreams[u.caller] == u {
		delete(h.upstreams, u.caller)
	}
}

// askProgress asks the member for the progress of a caller's watches.
func (h *watchHub) askProgress(c caller) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if u := h.upstreams[c]; u != nil {
		u.askProgress()
	}
}
