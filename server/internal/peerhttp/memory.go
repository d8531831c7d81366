package peerhttp

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/internal/etcdhttp"
)

// memoryPath is where a member reports how much data its memory allows (package memguard).
const memoryPath = "/members/memory"

type memoryResponse struct {
	Cluster  uint64 `json:"cluster"`
	Member   uint64 `json:"member"`
	Capacity int64  `json:"capacity"`
}

func (h *handler) serveMemory(w http.ResponseWriter, r *http.Request) {
	if !etcdhttp.AllowGet(w, r) {
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(memoryResponse{h.set.Cluster, h.set.Member, h.member.OwnCapacity()}) // fails only if the peer has disconnected
}

// Capacity requests a member's capacity. It tries the member's peer URLs in order until the member responds.
func (c *Client) Capacity(ctx context.Context, m state.Member) (int64, error) {
	err := errors.New("the member has no peer URL")
	for _, u := range m.PeerURLs {
		var got memoryResponse
		if got, err = c.askMemory(ctx, u); err != nil {
			continue
		}
		if got.Cluster == c.Settings.Cluster && got.Member == m.ID {
			return got.Capacity, nil
		}
		err = fmt.Errorf("a different member responds at %s", u)
	}
	return 0, err
}

func (c *Client) askMemory(ctx context.Context, peerURL string) (got memoryResponse, err error) {
	resp, err := c.send(ctx, http.MethodGet, peerURL, memoryPath, nil)
	if err != nil {
		return got, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return got, fmt.Errorf("status %s", resp.Status)
	}
	err = json.NewDecoder(io.LimitReader(resp.Body, reasonMax)).Decode(&got)
	return got, err
}
