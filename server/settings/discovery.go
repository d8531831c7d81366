package settings

import (
	"context"

	"github.com/holdfast-db/holdfast/server/internal/discovery"
)

// StartContext returns the context that cancels a Start which waits for other
// members.
func (s *Settings) StartContext() context.Context {
	if s.Starting != nil {
		return s.Starting
	}
	return context.Background()
}

// Discovers reports whether the members of a new cluster are found through a
// service or DNS.
func (s *Settings) Discovers() bool { return s.Discovery.Wanted() || s.DiscoverySRV != "" }

// Discovered stores the members that were found, and this member's peer URLs if
// they aren't "", and derives all ids from them.
func (s *Settings) Discovered(initialCluster, peerURLs string) error {
	c := s.Config
	c.InitialCluster = initialCluster
	if peerURLs != "" {
		c.InitialAdvertisePeerURLs = peerURLs
	}
	c.DiscoverySRV, c.DiscoverySRVName, c.Discovery = "", "", discovery.Config{}
	derived, err := Check(c)
	if err == nil {
		err = derived.CheckFounding(MayBeSame)
	}
	if err != nil {
		return err
	}
	s.InitialCluster, s.AdvertisePeer = initialCluster, derived.AdvertisePeer
	s.Member, s.Cluster, s.Initial = derived.Member, derived.Cluster, derived.Initial
	s.PeerURLs, s.OtherPeerURLs = derived.PeerURLs, derived.OtherPeerURLs
	return nil
}
