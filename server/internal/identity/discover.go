package identity

import (
	"errors"
	"fmt"

	"github.com/holdfast-db/holdfast/server/internal/discovery"
	"github.com/holdfast-db/holdfast/server/settings"
)

// discover finds the members of a new cluster if --initial-cluster doesn't list them.
func (f Finder) discover() error {
	switch {
	case f.Settings.Discovery.Wanted() && f.Settings.Existing:
		return errors.New("discovery URL should not be set when joining existing initial cluster")
	case f.Settings.Discovery.Wanted():
		return f.discoverByService()
	case f.Settings.DiscoverySRV != "":
		return f.discoverSRV()
	}
	return nil
}

// discoverByService registers this member in another cluster and waits there
// for the other members, without a time limit.
func (f Finder) discoverByService() error {
	f.Log.Info("Bootstrapping cluster using v3 discovery.")
	f.announce("waiting for all members to register with the discovery service")
	self := discovery.Self{ID: f.Settings.Member, Name: f.Settings.Name, URLs: settings.URLStrings(f.Settings.AdvertisePeer)}
	cluster, err := discovery.Join(f.Settings.StartContext(), f.Settings.Discovery, self, f.Log)
	if err != nil {
		return fmt.Errorf("failed to join discovery cluster (%w)", err)
	}
	if err := f.Settings.Discovered(cluster, ""); err != nil {
		return fmt.Errorf("--discovery-token: %w", err)
	}
	return nil
}
