package peerhttp

import (
	"context"
	"encoding/json"
	"net/http"
	"sync"

	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// Waiting serves the peer URLs of a member that cannot start until its peers repair or readmit it.
type Waiting struct {
	Member recovery.Waiting
	Reads  ReadLog

	mu     sync.Mutex // serializes reads of the damaged disk
	closed bool
}

// ServeHTTP implements http.Handler.
func (h *Waiting) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch hasData := h.Member.Intact != nil; {
	case hasData && (r.URL.Path == entriesPath || r.URL.Path == snapshotPath):
		serveIntact(w, r, h.Member.Response.Cluster, h, &h.Reads)
	case hasData && r.URL.Path == membersPath:
		setRosterHeaders(w.Header(), h.Member.Response.Roster)
		http.Error(w, recovery.ErrHasData.Error(), http.StatusConflict)
	case r.Method == http.MethodGet && r.URL.Path == readmitPath:
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(h.Member.Readmission) // fails only if the peer has disconnected
	default:
		http.Error(w, "this member waits until the cluster takes it in again", http.StatusServiceUnavailable)
	}
}

// Copies implements Intact.
func (h *Waiting) Copies(_ context.Context, wanted wal.Wanted) ([]raft.Entry, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return nil, http.ErrServerClosed
	}
	return h.Member.Intact.Copies(wanted)
}

// Diverged implements Intact. A waiting member compares no states.
func (*Waiting) Diverged() <-chan struct{} { return nil }

// NewestSnapshot implements Intact.
func (h *Waiting) NewestSnapshot() (*snapshot.Sender, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return nil, http.ErrServerClosed
	}
	return h.Member.Intact.NewestSnapshot()
}

// Close waits for reads of the disk that are in progress, and refuses later ones.
func (h *Waiting) Close() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.closed = true
	h.Reads.Flush()
}
