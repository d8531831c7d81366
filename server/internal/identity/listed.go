package identity

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/settings"
)

// CheckListed warns if --initial-cluster contradicts the cluster's members. The member has data, and so runs without
// the setting, but a start on an empty disk depends on the setting again. The caller must have caught up with the
// cluster: the members on its disk may be older than the setting, as after a move.
func (f Finder) CheckListed(members []state.Member) {
	set := f.Settings
	if set.Discovers() || len(members) <= 1 && len(set.PeerURLs) <= 1 {
		return // a sole member has no peer to find, and a container's address changes with every start
	}
	if len(members) == 1 {
		f.Log.Warn("--initial-cluster lists other members, but this member's data belongs to a cluster of one; "+
			"unless that is intended, run holdfast status for the next step",
			"initial-cluster", set.InitialCluster, "data-dir", set.DataDir)
	} else if !f.listsExactly(members) {
		f.Log.Warn("--initial-cluster differs from the cluster's members; correct the setting, "+
			"or this member may not find its peers after the loss of its disk",
			"initial-cluster", set.InitialCluster, "members", initialCluster(members))
	}
}

// listsExactly reports whether --initial-cluster has the peer URLs of these members and no others, by name or by address.
func (f Finder) listsExactly(members []state.Member) bool {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	listed := slices.Collect(maps.Values(f.Settings.PeerURLs))
	for _, m := range members {
		i := slices.IndexFunc(listed, func(urls []string) bool { return sameLiterally(urls, m.PeerURLs) })
		if i < 0 {
			i = slices.IndexFunc(listed, func(urls []string) bool {
				same, _ := sameURLs(ctx, f.names(), urls, m.PeerURLs) // a name that doesn't resolve leads to no peer
				return same
			})
		}
		if i < 0 {
			return false
		}
		listed = slices.Delete(listed, i, i+1)
	}
	return len(listed) == 0
}

// initialCluster returns the value of --initial-cluster that lists the members. A member that has never started has
// no name yet, and appears with its ID.
func initialCluster(members []state.Member) string {
	var entries []string
	for _, m := range members {
		for _, u := range m.PeerURLs {
			entries = append(entries, cmp.Or(m.Name, settings.Hex(m.ID))+"="+u)
		}
	}
	slices.Sort(entries)
	return strings.Join(entries, ",")
}
