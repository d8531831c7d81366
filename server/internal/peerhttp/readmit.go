package peerhttp

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/settings"
)

// readmitPath serves two requests. A member that has lost durable state sends a POST to a running member to request
// readmission. The running member then sends a GET to the requester's listed peer URL, to verify that the requester is
// the process at that address.
const readmitPath = "/members/readmit"

// readmitTimeout limits one request, and is shorter than the server's write timeout. Readmission takes two
// configuration changes. If a request times out between them, the next request completes the readmission.
const readmitTimeout = 4 * time.Second

// readmitRequest is the body of a POST.
type readmitRequest struct {
	recovery.Readmission
	Format raft.Format `json:"format"` // the highest format that the requester reads; release 0.11 sends none
}

var readmitStatus = []struct {
	status int
	err    error
}{
	{http.StatusGone, recovery.ErrNotListed},
	{http.StatusConflict, recovery.ErrElsewhere},
	{http.StatusServiceUnavailable, recovery.ErrNoQuorum},
}

// serveReadmit verifies the requester's address and readmits the requester as a learner.
func (h *handler) serveReadmit(w http.ResponseWriter, r *http.Request) {
	var asked readmitRequest
	if r.Method != http.MethodPost { // a GET asks which readmission this process waits for
		http.Error(w, "this member is running", http.StatusMethodNotAllowed)
		return
	}
	if err := json.NewDecoder(io.LimitReader(r.Body, reasonMax)).Decode(&asked); err != nil || asked.Member == 0 || asked.Incarnation == 0 {
		http.Error(w, "member and incarnation are required", http.StatusBadRequest)
		return
	}
	// After a readmission, the requester would set its data aside, and then wait for a leader that refuses it.
	if format, reads := h.member.Status().Raft.Committed.Config.Format, max(asked.Format, replica.FormatFirst); reads < format {
		http.Error(w, fmt.Sprintf("the cluster has format %d, but the release on member %s reads only format %d; upgrade that member",
			format, settings.Hex(asked.Member), reads), http.StatusForbidden)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), readmitTimeout)
	defer cancel()
	err := asked.CheckAddress(h.member.Members(), func(url string) (recovery.Readmission, error) { return h.peers.Waiting(ctx, url) })
	if err == nil {
		err = recovery.Readmit(asked.Readmission, func(change replica.MemberChange) error {
			_, err := h.member.ChangeMember(ctx, change)
			return err
		})
	}
	if err == nil {
		h.log.Warn("readmitted a member that lost durable state; it is a learner until it has caught up", "member-id", settings.Hex(asked.Member))
		return
	}
	if times, due := h.told.Due("readmit "+settings.Hex(asked.Member)+err.Error(), time.Now()); due {
		h.log.Warn("cannot yet readmit a member that lost durable state", "member-id", settings.Hex(asked.Member), "reason", err.Error(), "attempts", times)
	}
	for _, s := range readmitStatus {
		if errors.Is(err, s.err) {
			http.Error(w, err.Error(), s.status)
			return
		}
	}
	http.Error(w, err.Error(), http.StatusServiceUnavailable)
}

// Waiting asks the process at a peer URL for the readmission that it is waiting for.
func (c *Client) Waiting(ctx context.Context, peerURL string) (r recovery.Readmission, err error) {
	status, text, err := c.do(ctx, http.MethodGet, peerURL, nil)
	if err == nil && status != http.StatusOK {
		err = fmt.Errorf("%s: status %d", peerURL, status)
	}
	if err != nil {
		return r, err
	}
	return r, json.Unmarshal(text, &r)
}

// Readmit asks a peer to readmit this member. If it returns nil, the cluster expects this member's new incarnation.
func (c *Client) Readmit(ctx context.Context, peerURL string, r recovery.Readmission) error {
	body, err := json.Marshal(readmitRequest{r, replica.FormatMax})
	if err != nil {
		return err
	}
	status, text, err := c.do(ctx, http.MethodPost, peerURL, body)
	if err != nil || status == http.StatusOK {
		return err
	}
	why := strings.TrimSpace(string(text))
	for _, s := range readmitStatus {
		if s.status == status {
			return fmt.Errorf("%w: %s", s.err, why)
		}
	}
	return fmt.Errorf("status %d: %s", status, why)
}

// do sends a request to readmitPath and reads the response.
func (c *Client) do(ctx context.Context, method, peerURL string, body []byte) (status int, answer []byte, err error) {
	resp, err := c.send(ctx, method, peerURL, readmitPath, body)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	answer, err = io.ReadAll(io.LimitReader(resp.Body, reasonMax))
	return resp.StatusCode, answer, err
}
