package driver

import (
	"log/slog"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/server/internal/metrics"
	"github.com/holdfast-db/holdfast/server/settings"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

// The links get the timeouts of the settings, and those that carry snapshots never
// less than the others.
func TestLinkTimeouts(t *testing.T) {
	set, err := settings.Check(settings.Config{
		Name: "a", DataDir: "data", HeartbeatMS: 100, ElectionMS: 1000, MaxTxnOps: 1, MaxRequestBytes: 1, MaxConcurrentStreams: 1, ResponseMemoryBytes: 1 << 30,
		ListenClientURLs: "http://127.0.0.1:1", AdvertiseClientURLs: "http://127.0.0.1:1", ListenPeerURLs: "http://127.0.0.1:2", InitialAdvertisePeerURLs: "http://127.0.0.1:2",
		InitialClusterState: "new", CompactHashCheckTime: time.Minute, AuthToken: "simple", AutoCompactionMode: "periodic", AutoCompactionRetention: "0",
		RaftReadTimeout: 40 * time.Second, RaftWriteTimeout: 50 * time.Second,
	})
	if err != nil {
		t.Fatal(err)
	}
	log := slog.New(slog.DiscardHandler)
	m, err := New(set, log, metrics.New(time.Second), nil, func() {})
	if err != nil {
		t.Fatal(err)
	}
	if c := m.linkConfig(tcp.Config{}); c.ReadTimeout != 40*time.Second || c.WriteTimeout != 50*time.Second || c.SnapshotTimeout != 50*time.Second {
		t.Errorf("read %v, write %v, snapshots %v", c.ReadTimeout, c.WriteTimeout, c.SnapshotTimeout)
	}
}
