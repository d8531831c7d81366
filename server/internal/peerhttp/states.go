package peerhttp

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/etcdhttp"
	"github.com/holdfast-db/holdfast/server/settings"
)

// statesPath returns a member's recent state hashes (replica.StateHash).
const statesPath = "/members/states"

// statesMax limits the size of a response, in bytes.
const statesMax = 64 << 10

// states is the response of statesPath.
type states struct {
	Member uint64      `json:"member"`
	Format int         `json:"format"` // state.HashFormat of the hashed state
	Hashes []stateHash `json:"hashes"`
	Copied uint64      `json:"copied,omitempty"` // see replica.MemberHashes
}

type stateHash struct {
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	Hash  uint64 `json:"hash"`
}

func (h *handler) serveStates(w http.ResponseWriter, r *http.Request) {
	if !etcdhttp.AllowGet(w, r) {
		return
	}
	own := h.member.StateHashes()
	answer := states{Member: h.set.Member, Format: state.HashFormat, Hashes: []stateHash{}, Copied: uint64(own.Copied)}
	for _, s := range own.Hashes {
		answer.Hashes = append(answer.Hashes, stateHash{Index: uint64(s.At.Index), Term: uint64(s.At.Term), Hash: s.Hash})
	}
	w.Header().Set(clusterIDHeader, settings.Hex(h.set.Cluster))
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(answer) // fails only if the peer has disconnected
}

// States requests the state hashes of all other members concurrently. It omits members that don't respond, and members
// whose hashes are not comparable with this member's.
func (c *Client) States(ctx context.Context, members []state.Member) (list []replica.MemberHashes) {
	ctx, cancel := context.WithTimeout(ctx, c.Settings.RequestTimeout())
	defer cancel()
	answers := make([]replica.MemberHashes, len(members))
	var asked sync.WaitGroup
	for i, m := range members {
		if m.ID != c.Settings.Member {
			asked.Go(func() { answers[i] = c.statesOf(ctx, m) })
		}
	}
	asked.Wait()
	return slices.DeleteFunc(answers, func(a replica.MemberHashes) bool { return a.Member == 0 })
}

// statesOf tries a member's peer URLs in order until it gets comparable hashes. It returns the zero value if it gets
// none.
func (c *Client) statesOf(ctx context.Context, m state.Member) replica.MemberHashes {
	for _, u := range m.PeerURLs {
		answer, err := c.askStates(ctx, u)
		if err == nil && answer.Member != m.ID {
			err = fmt.Errorf("a different member, %s, responds at this URL", settings.Hex(answer.Member))
		}
		if err == nil && answer.Format != state.HashFormat {
			err = fmt.Errorf("the peer's state has format %d, but this member's has format %d", answer.Format, state.HashFormat)
		}
		if err != nil {
			c.Log.Debug("cannot compare state hashes", "peer-url", u, "reason", err.Error())
			continue
		}
		told := replica.MemberHashes{Member: raft.NodeID(m.ID), Copied: raft.Index(answer.Copied)}
		for _, h := range answer.Hashes {
			told.Hashes = append(told.Hashes, replica.StateHash{At: raft.EntryID{Index: raft.Index(h.Index), Term: raft.Term(h.Term)}, Hash: h.Hash})
		}
		return told
	}
	return replica.MemberHashes{}
}

func (c *Client) askStates(ctx context.Context, peerURL string) (answer states, err error) {
	resp, err := c.send(ctx, http.MethodGet, peerURL, statesPath, nil)
	if err != nil {
		return answer, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		why, _ := io.ReadAll(io.LimitReader(resp.Body, reasonMax))
		return answer, fmt.Errorf("status %s: %s", resp.Status, strings.TrimSpace(string(why)))
	}
	if id := resp.Header.Get(clusterIDHeader); id != settings.Hex(c.Settings.Cluster) {
		return answer, errClusterMismatch
	}
	return answer, json.NewDecoder(io.LimitReader(resp.Body, statesMax)).Decode(&answer)
}
