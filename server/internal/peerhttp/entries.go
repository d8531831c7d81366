package peerhttp

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/settings"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// entriesPath accepts a POST of wal.Wanted, and returns as JSON the requested entries that the member's WAL contains.
// Both running members and members that wait for repair serve it.
const entriesPath = "/members/entries"

// entriesMax limits the size of a response, in bytes. A response contains a range of the log, or a single large entry.
const entriesMax = 1 << 30

// Intact provides a member's undamaged data to a peer that is repairing its WAL.
type Intact interface {
	// Copies returns the wanted entries that the member's WAL contains.
	Copies(ctx context.Context, wanted wal.Wanted) ([]raft.Entry, error)
	// NewestSnapshot opens the member's newest snapshot for sending.
	NewestSnapshot() (*snapshot.Sender, error)
	// Diverged is closed once the member's state is known to differ from the majority's.
	Diverged() <-chan struct{}
}

// serveRepair handles a repair read at a running member.
func (h *handler) serveRepair(w http.ResponseWriter, r *http.Request, reads *ReadLog) {
	if st := h.member.Status().Raft; recovery.Alone(&st) {
		http.Error(w, "this member has no peers, so it serves no repair read", http.StatusForbidden)
		return
	}
	serveIntact(w, r, h.set.Cluster, h.member, reads)
}

// serveIntact handles requests for entriesPath and snapshotPath. It rejects requests from other clusters.
func serveIntact(w http.ResponseWriter, r *http.Request, cluster uint64, from Intact, reads *ReadLog) {
	if r.Method != http.MethodPost {
		w.Header().Set("Allow", http.MethodPost)
		http.Error(w, "Method Not Allowed", http.StatusMethodNotAllowed)
		return
	}
	if id := r.Header.Get(clusterIDHeader); id != settings.Hex(cluster) {
		http.Error(w, errClusterMismatch.Error(), http.StatusPreconditionFailed)
		return
	}
	var wanted wal.Wanted
	if err := json.NewDecoder(io.LimitReader(r.Body, reasonMax)).Decode(&wanted); err != nil || wanted.First == 0 || wanted.Last < wanted.First {
		http.Error(w, "first and last are required", http.StatusBadRequest)
		return
	}
	if r.URL.Path == snapshotPath {
		serveSnapshot(w, r, wanted, from, reads)
		return
	}
	entries, err := from.Copies(r.Context(), wanted)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	reads.record(r, "first-index", uint64(wanted.First), "entries", len(entries))
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(entries) // fails only if the peer has disconnected
}

// Entries requests lost entries from a peer. The peer may return only some of them, or none.
func (c *Client) Entries(ctx context.Context, peerURL string, wanted wal.Wanted) (entries []raft.Entry, err error) {
	resp, err := c.sendWanted(ctx, c.Settings.HandshakeTimeout(), peerURL, entriesPath, wanted)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(io.LimitReader(resp.Body, entriesMax)).Decode(&entries); err != nil {
		return nil, fmt.Errorf("decode response: %w", err)
	}
	return entries, nil
}

// sendWanted posts wanted to a peer. Any response status other than 200 is an error.
func (c *Client) sendWanted(ctx context.Context, limit time.Duration, peerURL, path string, wanted wal.Wanted) (*http.Response, error) {
	body, err := json.Marshal(wanted)
	if err != nil {
		return nil, err
	}
	resp, err := c.sendWithin(ctx, limit, http.MethodPost, peerURL, path, body)
	if err != nil || resp.StatusCode == http.StatusOK {
		return resp, err
	}
	defer resp.Body.Close()
	why, _ := io.ReadAll(io.LimitReader(resp.Body, reasonMax))
	return nil, fmt.Errorf("status %d: %s", resp.StatusCode, strings.TrimSpace(string(why)))
}
