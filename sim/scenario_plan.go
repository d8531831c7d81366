package sim

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/sim/internal/syntax"
)

// plan returns the settings of the scenario's run.
func (s *Scenario) plan(program bool) (Plan, error) {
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
	p.useDisk(s.experiment.disk.profile)
	for _, set := range s.settings {
		if err := set.apply(&p); err != nil {
			return p, err
		}
	}
	// Only the final values count, so that the order of the lines doesn't matter.
	if why := p.problem(); why != "" && len(s.settings) > 0 {
		return p, s.settingNamedIn(why).at.Fail("%s", why)
	}
	if p.Load.Keys > zipfKeysMax && slices.ContainsFunc(s.loads(), func(l *loadStep) bool { return l.zipf > 0 }) {
		return p, s.settingNamedIn("Load.Keys").at.Fail("Load.Keys must be at most %d for a load with zipf", zipfKeysMax)
	}
	return p, nil
}

// settingNamedIn returns the last setting that a message names, or else the last of all.
func (s *Scenario) settingNamedIn(message string) *setting {
	words := strings.Fields(message)
	for i, set := range slices.Backward(s.settings) {
		if slices.Contains(words, set.name) {
			return &s.settings[i]
		}
	}
	return &s.settings[len(s.settings)-1]
}

// problem describes an invalid setting, or returns "".
func (p *Plan) problem() string {
	for _, c := range []struct {
		name  string
		value int64
	}{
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
		return "Raft.HeartbeatTicks must be below Raft.ElectionTicks"
	case p.Replica.SnapshotLogBytes < 0 || p.Replica.DiskBudgetBytes < 0:
		return "Replica.SnapshotLogBytes and Replica.DiskBudgetBytes must not be negative"
	case p.Replica.SegmentBytes < 16<<10:
		return "Replica.SegmentBytes must be at least 16384"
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

// quietPlan returns a scenario's defaults: a LAN, reliable disks and the server's limits, with a shorter election
// timeout.
func quietPlan(s *Scenario) Plan {
	c := replica.DefaultConfig()
	return Plan{
		Seed: s.Seed, Nodes: s.Nodes, Converge: 30 * second, OutageMean: second,
		Raft: RaftKnobs{
			TickMicros: c.TickMicros, ElectionTicks: 20, HeartbeatTicks: 2, PeerClosedTicks: c.PeerClosedTick,
			MessageEntriesMax: c.MessageEntriesMax, MessageBytesMax: c.MessageBytesMax,
			InflightMessagesMax: c.InflightMessagesMax, InflightBytesMax: c.InflightBytesMax,
			UncommittedBytesMax: c.UncommittedBytesMax, TailBytesMax: c.TailBytesMax, TailEntriesMax: c.TailEntriesMax,
		},
		Replica: ReplicaKnobs{
			RequestTimeoutTicks: 100, Sync: "group", SegmentBytes: 64 << 10,
			BatchCommandsMax: c.BatchCommandsMax, BatchBytesMax: c.BatchBytesMax, ApplyBytesMax: c.ApplyBytesMax, ApplyGapMax: c.ApplyGapMax, PendingMax: c.PendingMax,
			SnapshotLogBytesMin: 4 << 20, CatchUpEntries: c.CatchUpEntries,
			HashEntries: c.HashEntries, ScrubTicks: c.ScrubTicks, ScrubPauseTicks: c.ScrubPauseTicks, WatchFragmentBytes: c.WatchFragmentBytes, WatchProgressTicks: 100,
			HistoryChunkBytes: c.HistoryChunkBytes, WatchStepEvents: c.WatchStepEvents, CompactStepKeys: c.CompactStepKeys,
		},
		Net:  NetKnobs{DelayMin: 100, DelayMean: 100, ChunkBytes: 64 << 10, ChunkMicros: 100},
		Disk: DiskKnobs{SyncMean: 200},
		Load: quietLoad(),
	}
}

// quietLoad has no clients, only the settings that clients would have.
func quietLoad() LoadKnobs {
	k := LoadKnobs{Keys: 20, ThinkMean: 20 * millisecond, Timeout: 2 * second, SwitchPercent: 5, LeaseTTLMax: 2, WatchCredit: 4, SlowWatcher: 50}
	for i := range k.Weights {
		k.Weights[i] = opTable[i].weight
	}
	return k
}

// apply sets a field of the plan, as its printed form names it: Raft.TickMicros.
func (s *setting) apply(p *Plan) error {
	v := reflect.ValueOf(p).Elem()
	if !strings.Contains(s.name, ".") && s.name != "DriftPPM" {
		return s.at.Fail("settings have names like Raft.ElectionTicks, Net.DropPPM, Load.Keys, or DriftPPM")
	}
	for name := range strings.SplitSeq(s.name, ".") {
		if v.Kind() != reflect.Struct {
			return s.at.Fail("unknown setting %q", s.name)
		}
		if v = v.FieldByName(name); !v.IsValid() {
			return s.at.Fail("unknown setting %q%s", s.name, syntax.DidYouMean(s.name, settingNames()))
		}
	}
	switch v.Kind() {
	case reflect.Int, reflect.Int64:
		n, err := strconv.ParseInt(s.value, 10, 64)
		if err != nil || n < 0 {
			return s.at.Fail("%s must be a non-negative integer, not %q", s.name, s.value)
		}
		v.SetInt(n)
	case reflect.Bool:
		b, err := strconv.ParseBool(s.value)
		if err != nil {
			return s.at.Fail("%s must be true or false, not %q", s.name, s.value)
		}
		v.SetBool(b)
	case reflect.String:
		v.SetString(s.value)
	default:
		return s.at.Fail("%s can't be set", s.name)
	}
	return nil
}

// settingNames lists the names that apply can resolve.
func settingNames() (names []string) {
	for _, group := range reflect.VisibleFields(reflect.TypeFor[Plan]()) {
		if group.Type.Kind() != reflect.Struct || !group.IsExported() {
			continue
		}
		for _, f := range reflect.VisibleFields(group.Type) {
			names = append(names, group.Name+"."+f.Name)
		}
	}
	return names
}
