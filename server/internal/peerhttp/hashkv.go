package peerhttp

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/etcdhttp"
	"github.com/holdfast-db/holdfast/server/settings"
)

// hashKVPath accepts etcd's HashKVRequest and returns a HashKVResponse, both as JSON.
const hashKVPath = "/members/hashkv"

// Size limits of a request and its response, in bytes. Both contain only a few numbers.
const (
	hashRequestMax = 4 << 10
	hashAnswerMax  = 64 << 10
)

// Hash is the hash of a member's data at a revision.
type Hash struct {
	Member    uint64
	Hash      uint32
	Compacted int64 // the member's compacted revision at that time
	At        int64 // the revision that was hashed
	Present   int64 // the member's current revision at that time
	Err       error // set if the member returned no hash
}

// HashAt hashes a member's applied data at a revision. Revision 0 means the current revision.
func HashAt(ctx context.Context, member Viewer, id uint64, revision int64) (Hash, error) {
	view, err := member.View(ctx, false)
	if err != nil {
		return Hash{}, err
	}
	hash, compacted, at, err := view.KV.HashKV(revision)
	return Hash{Member: id, Hash: hash, Compacted: compacted, At: at, Present: view.Revision()}, err
}

var errClusterMismatch = errors.New("cluster ID mismatch")

// serveHashKV handles a peer's request for a hash. Requests are served one at a time, because each reads the whole
// store.
func (s *handler) serveHashKV(w http.ResponseWriter, r *http.Request) {
	if !etcdhttp.AllowGet(w, r) {
		return
	}
	if id := r.Header.Get(clusterIDHeader); id != "" && id != settings.Hex(s.set.Cluster) {
		http.Error(w, errClusterMismatch.Error(), http.StatusPreconditionFailed)
		return
	}
	var request pb.HashKVRequest
	if err := json.NewDecoder(io.LimitReader(r.Body, hashRequestMax)).Decode(&request); err != nil {
		http.Error(w, "error unmarshalling request", http.StatusBadRequest)
		return
	}
	// Only hashes of the same revision can be compared. Revision 0 would select the current hash, which
	// the peer could mistake for a divergence.
	if request.Revision == 0 {
		http.Error(w, "the request names no revision", http.StatusBadRequest)
		return
	}
	// Hashing a large store takes longer than the server's write timeout.
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(s.set.RequestTimeout()))
	s.hashing.Lock()
	h, err := HashAt(r.Context(), s.member, s.set.Member, request.Revision)
	s.hashing.Unlock()
	if err != nil {
		s.log.Warn("failed to get hashKV", "requested-revision", request.Revision, "error", err.Error())
		http.Error(w, etcdhttp.ErrorText(api.ToGRPC(err)), http.StatusBadRequest)
		return
	}
	w.Header().Set(clusterIDHeader, settings.Hex(s.set.Cluster))
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(&pb.HashKVResponse{ // fails only if the peer has disconnected
		Header: &pb.ResponseHeader{MemberId: h.Member, Revision: h.Present},
		Hash:   h.Hash, CompactRevision: h.Compacted, HashRevision: h.At,
	})
}

// Hashes requests a hash from all other members concurrently. Hash.Err is set for each member whose request failed.
func (c *Client) Hashes(ctx context.Context, members []state.Member, revision int64) []Hash {
	ctx, cancel := context.WithTimeout(ctx, c.Settings.RequestTimeout())
	defer cancel()
	others := slices.DeleteFunc(slices.Clone(members), func(m state.Member) bool {
		return m.ID == c.Settings.Member || len(m.PeerURLs) == 0
	})
	hashes := make([]Hash, len(others))
	var asked sync.WaitGroup
	for i, m := range others {
		asked.Go(func() { hashes[i] = c.hashOf(ctx, m, revision) })
	}
	asked.Wait()
	return hashes
}

// hashOf tries a member's peer URLs in order until a request succeeds.
func (c *Client) hashOf(ctx context.Context, m state.Member, revision int64) Hash {
	h := Hash{Member: m.ID}
	for _, u := range m.PeerURLs {
		answer, err := c.askHash(ctx, u, revision)
		if err == nil {
			h.Hash, h.Compacted, h.At, h.Present = answer.Hash, answer.CompactRevision, answer.HashRevision, answer.GetHeader().GetRevision()
			h.Err = nil
			return h
		}
		h.Err = err
		c.Log.Warn("failed hash kv request", "local-member-id", settings.Hex(c.Settings.Member), "requested-revision", revision,
			"remote-peer-endpoint", u, "error", err.Error())
	}
	return h
}

func (c *Client) askHash(ctx context.Context, peerURL string, revision int64) (*pb.HashKVResponse, error) {
	body, err := json.Marshal(&pb.HashKVRequest{Revision: revision})
	if err != nil {
		return nil, err
	}
	resp, err := c.send(ctx, http.MethodGet, peerURL, hashKVPath, body)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return readHash(resp)
}

// readHash decodes a response, and converts an error response to the corresponding error.
func readHash(resp *http.Response) (*pb.HashKVResponse, error) {
	body, err := io.ReadAll(io.LimitReader(resp.Body, hashAnswerMax))
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		text := strings.TrimSpace(string(body))
		for _, known := range []error{mvcc.ErrCompacted, mvcc.ErrFutureRevision} {
			if text == etcdhttp.ErrorText(api.ToGRPC(known)) {
				return nil, known
			}
		}
		if text == errClusterMismatch.Error() {
			return nil, errClusterMismatch
		}
		return nil, fmt.Errorf("status %s: %s", resp.Status, text)
	}
	answer := &pb.HashKVResponse{}
	return answer, json.Unmarshal(body, answer)
}
