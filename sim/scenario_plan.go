package sim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/member/replica"
)

// plan returns the settings of the scenario's run. The overrides are Options.Set.
func (s *Scenario) plan(program bool, overrides map[string]string) (Plan, error) {
	p := quietPlan(s)
	if s.Swarm {
		p = newPlan(Options{Seed: s.Seed, Nodes: s.Nodes, Faults: s.Faults})
	}
	if program {
		p.suitProgram()
	}
	if s.Clients > 0 {
		p.Load.Clients = s.Clients
	}
	for kind := range faultKinds {
		p.Faults[kind] = 0
	}
	s.experiment.stated.apply(&p)
	p.jointOff = s.experiment.jointOff
	p.syncError = s.experiment.syncError
	p.useDisk(s.experiment.disk.profile)
	list := s.settings.with(overrides)
	if err := first(s.checkOverlaps(list), p.change(list)); err != nil {
		return p, err
	}
	if p.Load.Keys > zipfKeysMax && slices.ContainsFunc(s.loads(), func(l *loadStep) bool { return l.zipf > 0 }) {
		return p, list.namedIn("Load.Keys").fail("Load.Keys must be at most %d for a load with zipf", zipfKeysMax)
	}
	return p, nil
}

// problem describes an invalid setting, or returns "".
func (p *Plan) problem() string {
	for _, c := range []struct {
		name  string
		value int64
	}{
		{"OutageMean", p.OutageMean},
		{"Raft.TickMicros", p.Raft.TickMicros},
		{"Raft.HeartbeatTicks", int64(p.Raft.HeartbeatTicks)},
		{"Raft.MessageEntriesMax", int64(p.Raft.MessageEntriesMax)},
		{"Raft.MessageBytesMax", int64(p.Raft.MessageBytesMax)},
		{"Raft.InflightMessagesMax", int64(p.Raft.InflightMessagesMax)},
		{"Raft.InflightBytesMax", int64(p.Raft.InflightBytesMax)},
		{"Raft.UncommittedBytesMax", int64(p.Raft.UncommittedBytesMax)},
		{"Raft.TailBytesMax", int64(p.Raft.TailBytesMax)},
		{"Raft.TailEntriesMax", int64(p.Raft.TailEntriesMax)},
		{"Replica.RequestTimeoutTicks", int64(p.Replica.RequestTimeoutTicks)},
		{"Replica.BatchCommandsMax", int64(p.Replica.BatchCommandsMax)},
		{"Replica.BatchBytesMax", int64(p.Replica.BatchBytesMax)},
		{"Replica.ApplyBytesMax", int64(p.Replica.ApplyBytesMax)},
		{"Replica.ApplyGapMax", int64(p.Replica.ApplyGapMax)},
		{"Replica.PendingMax", int64(p.Replica.PendingMax)},
		{"Replica.SnapshotLogBytesMin", p.Replica.SnapshotLogBytesMin},
		{"Replica.WatchFragmentBytes", int64(p.Replica.WatchFragmentBytes)},
		{"Replica.WatchProgressTicks", int64(p.Replica.WatchProgressTicks)},
		{"Replica.HistoryChunkBytes", int64(p.Replica.HistoryChunkBytes)}, {"Replica.WatchStepEvents", int64(p.Replica.WatchStepEvents)},
		{"Replica.CompactStepKeys", int64(p.Replica.CompactStepKeys)},
		{"Net.ChunkBytes", int64(p.Net.ChunkBytes)},
		{"Net.ChunkMicros", p.Net.ChunkMicros},
		{"Load.Keys", int64(p.Load.Keys)},
		{"Load.ThinkMean", p.Load.ThinkMean},
		{"Load.Timeout", p.Load.Timeout},
		{"Load.LeaseTTLMax", p.Load.LeaseTTLMax},
		{"Load.WatchCredit", int64(p.Load.WatchCredit)},
	} {
		if c.value < 1 {
			return c.name + " must be at least 1"
		}
	}
	switch err := CheckPolicy(p.Replica.Sync); {
	case err != nil:
		return "Replica.Sync is invalid: " + err.Error()
	case p.Net.DelayShape != "" && !slices.Contains(delayShapes, p.Net.DelayShape):
		return fmt.Sprintf("Net.DelayShape must be one of %s, not %q", strings.Join(delayShapes, ", "), p.Net.DelayShape)
	case p.Raft.HeartbeatTicks >= p.Raft.ElectionTicks:
		return fmt.Sprintf("Raft.HeartbeatTicks must be below Raft.ElectionTicks (they are %d and %d)", p.Raft.HeartbeatTicks, p.Raft.ElectionTicks)
	case p.Replica.SnapshotLogBytes < 0 || p.Replica.DiskBudgetBytes < 0:
		return "Replica.SnapshotLogBytes and Replica.DiskBudgetBytes must not be negative"
	case p.Replica.SegmentBytes < 16<<10:
		return "Replica.SegmentBytes must be at least 16384"
	case p.Replica.SegmentBytes%(4<<10) != 0:
		return "Replica.SegmentBytes must be a multiple of 4KiB; use KiB or MiB, not kB or MB"
	}
	return p.excess()
}

// excess names a setting that exceeds its maximum; "" if none does.
func (p *Plan) excess() string {
	const million = 1_000_000
	for _, c := range []struct {
		name        string
		value, most int64
	}{
		{"DriftPPM", p.DriftPPM, million / 2},
		{"ClockPPM", p.ClockPPM, million / 4},
		{"Replica.PendingMax", int64(p.Replica.PendingMax), int64(replica.DefaultConfig().PendingMax)},
		{"Net.DropPPM", int64(p.Net.DropPPM), million},
		{"Net.DupPPM", int64(p.Net.DupPPM), million},
		{"Net.SlowPPM", int64(p.Net.SlowPPM), million},
		{"Net.CorruptPPM", int64(p.Net.CorruptPPM), million},
		{"Disk.StallPPM", int64(p.Disk.StallPPM), million},
		{"Disk.TornPercent", int64(p.Disk.TornPercent), 100},
		{"Load.LostPPM", int64(p.Load.LostPPM), million},
		{"Load.SwitchPercent", int64(p.Load.SwitchPercent), 100},
		{"Load.EagerPercent", int64(p.Load.EagerPercent), 100},
		{"Load.Clients", int64(p.Load.Clients), clientsMax},
		{"Load.Lockers", int64(p.Load.Lockers), clientsMax},
		{"Load.Watchers", int64(p.Load.Watchers), clientsMax},
	} {
		if c.value > c.most {
			return fmt.Sprintf("%s must be at most %d", c.name, c.most)
		}
	}
	return ""
}

// quietPlan returns a scenario's defaults: the settings of its preset, a LAN and reliable disks.
func quietPlan(s *Scenario) Plan {
	p := serverPlan()
	p.Seed = s.Seed
	p.Nodes = s.Nodes
	p.Converge = 60 * second
	p.OutageMean = second
	p.Net = NetKnobs{DelayMin: 100, DelayMean: 100, ChunkBytes: 64 << 10, ChunkMicros: 100}
	p.Disk, p.Load = DiskKnobs{SyncMean: 200}, quietLoad()
	if s.experiment.stated.preset == presetTextbook {
		p.useTextbook()
	}
	return p
}

// quietLoad has no clients, only the settings that clients would have.
func quietLoad() LoadKnobs {
	k := LoadKnobs{Keys: 20, ThinkMean: 20 * millisecond, Timeout: 2 * second, SwitchPercent: 5, LeaseTTLMax: 2, WatchCredit: 4, SlowWatcher: 50}
	for i := range k.Weights {
		k.Weights[i] = opTable[i].weight
	}
	return k
}
