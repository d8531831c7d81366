package server

import (
	"cmp"

	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/settings"
)

// announce logs the settings that this member starts with.
func (s *Server) announce() {
	set := s.settings
	for _, w := range set.Warnings {
		s.log.Warn(w)
	}
	if !set.Sync.Safe() {
		s.log.Warn("--unsafe-no-fsync: a power loss will lose acknowledged writes")
	}
	for _, line := range set.Raised {
		s.log.Info(line)
	}
	if set.BootstrapDefragMB > 0 {
		s.log.Info("Skipping defragmentation", "reason", "data is in memory", "bootstrap-defrag-threshold-megabytes", set.BootstrapDefragMB)
	}
	if set.DisableAdmission {
		s.log.Info("admission is off; a busy client of this member can delay all clients")
	}
	s.log.Info("starting holdfast", "name", set.Name, "data-dir", set.DataDir, "wal-dir", set.WALDir, "wal-sync", set.Sync.String(),
		"batch-policy", cmp.Or(set.BatchPolicy, "gathered"),
		"member-id", settings.Hex(set.Member), "cluster-id", settings.Hex(set.Cluster),
		"initial-cluster", set.InitialCluster, "initial-cluster-state", set.InitialClusterState,
		"listen-client-urls", settings.URLStrings(set.ListenClient), "advertise-client-urls", settings.URLStrings(set.AdvertiseClient),
		"listen-peer-urls", settings.URLStrings(set.ListenPeer), "initial-advertise-peer-urls", settings.URLStrings(set.AdvertisePeer),
		"heartbeat-interval", set.HeartbeatMS, "election-timeout", set.ElectionMS, "leader-priority", set.LeaderPriority,
		"initial-election-tick-advance", set.ElectionTickAdvance, "pre-vote", set.PreVote,
		"snapshot-count", set.SnapshotCount, "snapshot-catchup-entries", set.CatchUpEntries,
		"quota-backend-bytes", set.Quota(), "v2-deprecation", "write-only", "api-version", api.Version)
}
