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

	"github.com/holdfast-db/holdfast/internal/member/recovery"
	"github.com/holdfast-db/holdfast/server/internal/settings"
	"github.com/holdfast-db/holdfast/server/replica"
)

// readmitPath takes a POST on a running member: a member whose disk has forgotten asks to
// be taken in again. That one answers a GET of the same path at its own peer URL, which
// proves that it is the process at the member's listed address.
const readmitPath = "/members/readmit"

// readmitTimeout bounds one request, below the server's own limit. It takes two changes
// of the configuration; what is missing comes with the next request.
const readmitTimeout = 4 * time.Second

var readmitStatus = []struct {
	status int
	err    error
}{
	{http.StatusGone, recovery.ErrNotListed},
	{http.StatusConflict, recovery.ErrElsewhere},
	{http.StatusNotImplemented, recovery.ErrOldVersion},
	{http.StatusServiceUnavailable, recovery.ErrNoQuorum},
}

// serveReadmit takes a member in again.
func (h *handler) serveReadmit(w http.ResponseWriter, r *http.Request) {
	var asked recovery.Readmission
	if r.Method != http.MethodPost {
		http.Error(w, "this member is running", http.StatusMethodNotAllowed)
		return
	}
	if err := json.NewDecoder(io.LimitReader(r.Body, reasonMax)).Decode(&asked); err != nil || asked.Member == 0 || asked.Incarnation == 0 {
		http.Error(w, "member and incarnation are required", http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), readmitTimeout)
	defer cancel()
	err := asked.CheckAddress(h.member.Members(), func(url string) (recovery.Readmission, error) { return h.peers.Waiting(ctx, url) })
	if err == nil {
		err = recovery.Readmit(asked, h.member.Status().Raft, func(change replica.MemberChange) error {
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

// Waiting asks which member waits at a peer URL to be taken in again.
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

// Readmit asks one member to take this one in again. When it returns nil the cluster
// expects the new disk.
func (c *Client) Readmit(ctx context.Context, peerURL string, r recovery.Readmission) error {
	body, err := json.Marshal(r)
	if err != nil {
		return err
	}
	if err := c.knows(ctx, peerURL, readmitPath); err != nil {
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

// knows returns recovery.ErrOldVersion if a member doesn't have a page that takes a POST. A GET asks,
// because the first release takes a POST for a broken connection, and logs a line for each.
func (c *Client) knows(ctx context.Context, peerURL, path string) error {
	resp, err := c.send(ctx, http.MethodGet, peerURL, path, nil)
	if err != nil {
		return err
	}
	resp.Body.Close()
	if resp.StatusCode == http.StatusNotFound {
		return recovery.ErrOldVersion
	}
	return nil
}

// do sends a request for readmitPath and reads the answer.
func (c *Client) do(ctx context.Context, method, peerURL string, body []byte) (status int, answer []byte, err error) {
	resp, err := c.send(ctx, method, peerURL, readmitPath, body)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	answer, err = io.ReadAll(io.LimitReader(resp.Body, reasonMax))
	return resp.StatusCode, answer, err
}
