package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/holdfast-db/holdfast/ctl/internal/admin/status"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/reason"
)

// checkPeerAccess warns of peer ports that bypass authentication. s is nil if no session could be opened.
func (d *doctor) checkPeerAccess(ctx context.Context, s *conn.Session) {
	var found []string
	for i := range d.rows {
		if open := d.openPeerURLs(&d.rows[i]); len(open) > 0 {
			found = append(found, fmt.Sprintf("%s (%s)", d.rows[i].Label(), strings.Join(open, ", ")))
		}
	}
	if len(found) > 0 && d.authEnabled(ctx, s) {
		d.add(levelWarning, "peer port", fmt.Sprintf("authentication is enabled, but no login is needed at the peer port of %s: %s",
			strings.Join(found, ", "), reason.OpenPeerRisk), reason.OpenPeerNext)
	}
}

// openPeerURLs prefers the member's report. If no member has sent a report, as with etcd, the settings on this
// machine tell, or else the member's listed http URLs.
func (d *doctor) openPeerURLs(r *status.Row) []string {
	if slices.ContainsFunc(d.rows, func(r status.Row) bool { return r.Reported }) {
		return r.OpenPeerURLs
	}
	var open []string
	if r.Name == d.config.Name {
		peer := &d.config.PeerTLS
		open = reason.OpenPeerURLs(urlsOf(d.config.ListenPeerURLs), peer.TrustedCAFile != "" || peer.ClientCertAuth)
	}
	if len(open) == 0 {
		open = reason.OpenPeerURLs(r.Member.GetPeerURLs(), true)
	}
	return open
}

// authEnabled reports false if no member can tell.
func (d *doctor) authEnabled(ctx context.Context, s *conn.Session) bool {
	if slices.ContainsFunc(d.rows, func(r status.Row) bool { return r.Denied != nil }) {
		return true
	}
	if s == nil || !slices.ContainsFunc(d.rows, func(r status.Row) bool { return r.LeaderID != "" }) {
		return false // AuthStatus needs a quorum
	}
	ctx, cancel := context.WithTimeout(ctx, d.flags.Timeout)
	defer cancel()
	status, err := s.AuthStatus(ctx)
	return err == nil && status.Enabled || errors.Is(err, rpctypes.ErrUserEmpty) || errors.Is(err, rpctypes.ErrPermissionDenied)
}
