package access

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/health/reason"
)

// warnOpenPeerPorts names the members whose peer ports bypass authentication.
func (c call) warnOpenPeerPorts(ctx context.Context, members []*pb.Member) {
	endpoints := c.Endpoints() // this machine may be unable to reach the advertised URLs
	for _, m := range c.flags.ResolveClientURLs(ctx, members, endpoints...) {
		endpoints = append(endpoints, m.ClientURLs...)
	}
	reports := make([]*reason.Report, len(endpoints))
	var fetching sync.WaitGroup
	for i, endpoint := range endpoints {
		fetching.Go(func() { reports[i] = c.flags.FetchReport(ctx, c.secure, endpoint) })
	}
	fetching.Wait()
	if open := openPeerPorts(members, reports); open != "" {
		fmt.Fprintf(c.cmd.ErrOrStderr(), "Warning: no login is needed at the peer port of %s: %s.\nTo protect the port, %s.\n",
			cli.Visible(open), reason.OpenPeerRisk, reason.OpenPeerNext)
	}
}

// openPeerPorts lists the members that have open peer URLs. Only a member knows where it listens, and whom it
// admits. If every report is nil, as from etcd, a listed http URL counts as open.
func openPeerPorts(members []*pb.Member, reports []*reason.Report) string {
	open := map[string][]string{} // by name
	reported := slices.ContainsFunc(reports, func(r *reason.Report) bool { return r != nil })
	for _, m := range members {
		if m.Name != "" && !reported { // a member with a name has started
			open[m.Name] = reason.OpenPeerURLs(m.PeerURLs, true)
		}
	}
	for _, r := range reports {
		if r != nil && len(r.OpenPeerURLs) > 0 {
			open[r.Name] = r.OpenPeerURLs
		}
	}
	var list []string
	for _, name := range slices.Sorted(maps.Keys(open)) {
		if urls := open[name]; len(urls) > 0 {
			list = append(list, fmt.Sprintf("%s (%s)", name, strings.Join(urls, ", ")))
		}
	}
	return strings.Join(list, ", ")
}
