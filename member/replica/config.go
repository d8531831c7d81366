package replica

import (
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-db/holdfast/server/batch"
	"github.com/holdfast-db/holdfast/wal"
)

// DefaultConfig returns limits that suit one server per machine. The caller must set the identity,
// directory, source of randomness and initial members. A tick is 10 ms, heartbeats are sent every 100
// ms, and the election timeout is 1 to 2 s, as in etcd.
func DefaultConfig() Config {
	return Config{
		Format:              FormatMax,
		TickMicros:          10_000,
		LateTicks:           1,
		ElectionTicks:       100,
		HeartbeatTicks:      10,
		PeerClosedTick:      3,
		ShortFirstWait:      true,
		RequestTimeoutTicks: 700, // 5 s + 2 election timeouts
		Sync:                wal.Policy{Mode: wal.SyncGroup},
		SegmentBytes:        16 << 20,
		BatchCommandsMax:    4096,
		BatchBytesMax:       1 << 20,
		PendingMax:          60_000,
		ApplyGapMax:         5000,
		ApplyBytesMax:       8 << 20,
		SnapshotLogBytesMin: 256 << 20, // two to three seconds of replay at startup
		CatchUpEntries:      5000,
		HashEntries:         4096,
		ScrubTicks:          8_640_000, // a day
		ScrubPauseTicks:     6,         // 4 MiB/s
		MessageEntriesMax:   1024,
		MessageBytesMax:     1 << 20,
		InflightMessagesMax: 256,
		InflightBytesMax:    16 << 20,
		UncommittedBytesMax: 16 << 20,
		TailBytesMax:        8 << 20,
		TailEntriesMax:      8192,
		RemovalTicks:        6_000, // a minute, because a peer may be restarting
		WatchFragmentBytes:  2 << 20,
		WatchProgressTicks:  60_000, // 10 min
		HistoryChunkBytes:   256 << 10,
		WatchStepEvents:     4096,
		CompactStepKeys:     1000,
	}
}

func (c *Config) tickLength() time.Duration { return time.Duration(c.TickMicros) * time.Microsecond }

// logDir returns the WAL's directory.
func (c *Config) logDir() string {
	if c.LogDir != "" {
		return c.LogDir
	}
	return c.Dir
}

// validate returns an error that names the first invalid setting.
func (c *Config) validate() error {
	if c.Rand == nil || c.Dir == "" {
		return errors.New("replica: Dir and Rand must be set")
	}
	if c.Member == 0 || c.Cluster == 0 {
		return errors.New("replica: Member and Cluster must not be 0")
	}
	positive := []struct {
		name  string
		value int64
	}{
		{"TickMicros", c.TickMicros}, {"LateTicks", int64(c.LateTicks)}, {"ElectionTicks", int64(c.ElectionTicks)},
		{"HeartbeatTicks", int64(c.HeartbeatTicks)}, {"RequestTimeoutTicks", int64(c.RequestTimeoutTicks)},
		{"SegmentBytes", c.SegmentBytes}, {"BatchCommandsMax", int64(c.BatchCommandsMax)},
		{"BatchBytesMax", int64(c.BatchBytesMax)}, {"PendingMax", int64(c.PendingMax)},
		{"ApplyGapMax", int64(c.ApplyGapMax)}, {"ApplyBytesMax", int64(c.ApplyBytesMax)},
		{"SnapshotLogBytesMin", c.SnapshotLogBytesMin}, {"HistoryChunkBytes", int64(c.HistoryChunkBytes)},
		{"WatchStepEvents", int64(c.WatchStepEvents)}, {"CompactStepKeys", int64(c.CompactStepKeys)},
	}
	for _, p := range positive {
		if p.value <= 0 {
			return fmt.Errorf("replica: %s must be positive, got %d", p.name, p.value)
		}
	}
	if c.SnapshotLogBytes < 0 {
		return fmt.Errorf("replica: SnapshotLogBytes must not be negative, got %d", c.SnapshotLogBytes)
	}
	if _, err := batch.New(c.BatchPolicy); err != nil {
		return fmt.Errorf("replica: BatchPolicy: %w", err)
	}
	if c.HeartbeatTicks >= c.ElectionTicks {
		return fmt.Errorf("replica: HeartbeatTicks (%d) must be below ElectionTicks (%d)", c.HeartbeatTicks, c.ElectionTicks)
	}
	if c.PendingMax > pendingSlots-4096 {
		return fmt.Errorf("replica: PendingMax must be at most %d, got %d", pendingSlots-4096, c.PendingMax)
	}
	return nil
}
