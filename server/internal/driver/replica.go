package driver

import (
	"cmp"
	"math"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/health/capacity"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/machine"
	"github.com/holdfast-db/holdfast/server/internal/stopwatch"
	"github.com/holdfast-db/holdfast/server/settings"
)

// replicaConfig converts the server's settings to a replica.Config.
func (m *Member) replicaConfig(fs disk.FS) replica.Config {
	set := m.set
	c := replica.DefaultConfig()
	c.FS, c.Dir, c.LogDir = fs, set.MemberDir, set.WALDir
	c.Member, c.Cluster, c.Initial = raft.NodeID(set.Member), set.Cluster, set.Initial
	c.Rand = machine.NewRand()
	c.TickMicros = settings.TickMS * 1000
	c.ElectionTicks, c.HeartbeatTicks = settings.Ticks(set.ElectionMS), settings.Ticks(set.HeartbeatMS)
	c.SuspectTicks = ticksIn(set.SuspectAfter())
	c.ShortFirstWait, c.DisablePreVote = set.ElectionTickAdvance, !set.PreVote
	c.FoundingVotes = set.BootstrapExpect
	c.LeaderPriority = int32(set.LeaderPriority)
	c.RequestTimeoutTicks = ticksIn(set.RequestTimeout())
	c.Sync, c.QuotaBytes = set.Sync, set.Quota()
	c.DisableAdmission = set.DisableAdmission
	c.BatchPolicy, c.Clock = set.BatchPolicy, func() int64 { return stopwatch.Start().Micros() }
	c.LogClock, c.ShareBuffers = c.Clock, true
	c.WallClock = func() int64 { return time.Now().UnixMilli() }
	c.InflightMessagesMax = cmp.Or(int(set.MaxInflightAppends), c.InflightMessagesMax)
	c.HashEntries = cmp.Or(set.Seams.HashEntries, c.HashEntries)
	c.SnapshotLogBytesMin = cmp.Or(set.Seams.SnapshotLogBytes, c.SnapshotLogBytesMin)
	c.SnapshotLogBytes = set.SnapshotWALBytes
	_, descriptors := machine.Descriptors()
	c.DiskBudgetBytes, c.SegmentFilesMax = capacity.Disk(set.Quota()), int(capacity.SegmentDescriptors(descriptors))
	c.LogHasOwnVolume = set.Seams.FS == nil && !platform.SameVolume(set.MemberDir, m.set.WALDir)
	c.ScrubTicks = ticksIn(set.ScrubInterval)
	c.CatchUpEntries = int(min(set.CatchUpEntries, math.MaxInt))
	if set.Gates["LeaseCheckpoint"] {
		c.CheckpointTicks = ticksIn(set.CheckpointInterval())
	}
	c.StrictReconfig = set.StrictReconfigCheck
	c.PriorityRevoke, c.HashAllRecords = set.Gates["PriorityRequest"], set.Gates["CompactHashCheck"]
	c.AuthChanged, c.TokenAssigned = m.authChanged, m.auth.tokens.Assigned
	c.AuthAudit, c.LeaseAudit = m.audit.authChanged, m.audit.leaseEnded
	c.WatchFragmentBytes = min(c.WatchFragmentBytes, set.MessageBytesMax()) // gRPC clients accept 4 MiB by default
	c.LoadRunner = func(task func()) (wait func()) {
		var done sync.WaitGroup
		done.Go(task)
		return done.Wait
	}
	c.WatchProgressTicks = ticksIn(set.WatchProgressInterval)
	return c
}

// ticksIn converts a duration to ticks. To prevent overflow, the result is capped at half of the largest int,
// which is 124 days on a 32-bit platform.
func ticksIn(d time.Duration) int { return int(min(d.Milliseconds()/settings.TickMS, math.MaxInt/2)) }
