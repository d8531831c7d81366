package sim

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/sim/internal/syntax"
)

// A scenario starts from the settings of a server without flags, so that its results describe the product. The simulator
// must not import the server, so this file repeats the server's defaults. TestScenarioHasServerDefaults, in the
// server's driver, compares the two.

// preset is the set of defaults that a scenario's "preset" line selects.
type preset uint8

const (
	presetServer preset = iota
	// presetTextbook leaves a silent leader to a short election timeout, on the Raft paper's network. Its small files
	// make a run cheap, and fit the explorer's pictures.
	presetTextbook
)

func (p *preset) read(t *tokens) error {
	switch {
	case t.Take("server"):
		*p = presetServer
	case t.Take("textbook"):
		*p = presetTextbook
	default:
		return t.Want("server or textbook")
	}
	return nil
}

// serverPlan has only the members' settings.
func serverPlan() Plan {
	c := replica.DefaultConfig()
	p := Plan{
		Raft: RaftKnobs{
			TickMicros: c.TickMicros, ElectionTicks: c.ElectionTicks, HeartbeatTicks: c.HeartbeatTicks, PeerClosedTicks: c.PeerClosedTick,
			MessageEntriesMax: c.MessageEntriesMax, MessageBytesMax: c.MessageBytesMax,
			InflightMessagesMax: c.InflightMessagesMax, InflightBytesMax: c.InflightBytesMax,
			UncommittedBytesMax: c.UncommittedBytesMax, TailBytesMax: c.TailBytesMax, TailEntriesMax: c.TailEntriesMax,
		},
		Replica: ReplicaKnobs{
			Sync: "group", SegmentBytes: c.SegmentBytes, BatchCommandsMax: c.BatchCommandsMax, BatchBytesMax: c.BatchBytesMax,
			ApplyBytesMax: c.ApplyBytesMax, ApplyGapMax: c.ApplyGapMax, PendingMax: c.PendingMax,
			SnapshotLogBytesMin: c.SnapshotLogBytesMin, CatchUpEntries: c.CatchUpEntries,
			HashEntries: c.HashEntries, ScrubTicks: c.ScrubTicks, ScrubPauseTicks: c.ScrubPauseTicks,
			WatchFragmentBytes: c.WatchFragmentBytes, WatchProgressTicks: c.WatchProgressTicks,
			HistoryChunkBytes: c.HistoryChunkBytes, WatchStepEvents: c.WatchStepEvents, CompactStepKeys: c.CompactStepKeys,
			QuotaBytes: serverQuotaBytes, DiskBudgetBytes: serverDiskBudgetBytes, RemovalTicks: c.RemovalTicks, StrictReconfig: true, LearnersMax: 1,
		},
		relay: true,
	}
	p.deriveServerTimeouts()
	return p
}

// The default quota of a 64-bit server, and the disk space that the server budgets for that quota.
const (
	serverQuotaBytes      = 2 << 30
	serverDiskBudgetBytes = 4*serverQuotaBytes + 1<<30
)

// useTextbook changes the server's settings to those of presetTextbook.
func (p *Plan) useTextbook() {
	r, k := &p.Raft, &p.Replica
	r.ElectionTicks = 20
	r.HeartbeatTicks = 2
	r.SuspectTicks = 0
	k.RequestTimeoutTicks, k.WatchProgressTicks = 100, 100
	k.SegmentBytes, k.SnapshotLogBytesMin = 64<<10, 4<<20
	k.QuotaBytes, k.DiskBudgetBytes = 0, 0
	k.StrictReconfig, k.LearnersMax = false, learnersMax
	p.relay, p.Converge = false, 30*second
}

// deriveTimeouts completes a plan whose other settings are final.
func (p *Plan) deriveTimeouts() {
	switch {
	case p.Raft.TickMicros < 1: // problem reports this value
	case p.Drawn || p.stated.preset == presetTextbook:
		p.derive("Replica.RemovalTicks", &p.Replica.RemovalTicks, removalWait)
	default:
		if p.given.has("Raft.ElectionTicks") && !p.given.has("Raft.HeartbeatTicks") {
			p.Raft.HeartbeatTicks = max(1, p.Raft.ElectionTicks/10) // as with an "election" line
		}
		p.deriveServerTimeouts()
	}
}

// deriveServerTimeouts follows the server's rules for the timeouts that depend on --election-timeout and
// --heartbeat-interval.
func (p *Plan) deriveServerTimeouts() {
	r := &p.Raft
	election, heartbeat := int64(r.ElectionTicks)*r.TickMicros, int64(r.HeartbeatTicks)*r.TickMicros
	suspectAfter := 3 * max(heartbeat, 100*millisecond)
	if election > second {
		suspectAfter = 0
	}
	p.derive("Raft.SuspectTicks", &r.SuspectTicks, suspectAfter)
	p.derive("Replica.RequestTimeoutTicks", &p.Replica.RequestTimeoutTicks, 5*second+2*election)
}

// derive gives a setting a duration in µs, unless the setting has a given value.
func (p *Plan) derive(name string, ticks *int, duration int64) {
	if !p.given.has(name) {
		*ticks = int(duration / p.Raft.TickMicros)
	}
}

// Difference is a setting of a run's members whose value is not the server's default.
type Difference struct {
	// Name is the name of a setting, or the first word of a scenario's line.
	Name   string `json:"name"`
	Value  string `json:"value"`
	Server string `json:"server"`
}

// Differences lists the differences between a run's members and a server without flags.
type Differences []Difference

func (list Differences) String() string {
	var parts []string
	for _, d := range list {
		parts = append(parts, fmt.Sprintf("%s %s (server: %s)", d.Name, d.Value, d.Server))
	}
	return strings.Join(parts, ", ")
}

// Differences returns the value of Result.Differences. It doesn't run the simulation.
func (o Options) Differences() Differences {
	p := planOf(o)
	return p.differences()
}

// MemberConfig returns the configuration with which a run's first member starts. Its disk and its clocks belong to a
// simulation that never runs.
func (o Options) MemberConfig() replica.Config {
	w := newWorld(o)
	defer w.close()
	return w.addNode(raft.Configuration{}).config()
}

func (p *Plan) differences() (list Differences) {
	server := serverPlan()
	add := func(name, value, onServer string) {
		if value != onServer {
			list = append(list, Difference{name, value, onServer})
		}
	}
	for _, name := range settingNames() {
		if strings.HasPrefix(name, "Raft.") || strings.HasPrefix(name, "Replica.") {
			add(name, p.format(name), server.format(name))
		}
	}
	if s := p.stated; s.spreadTicks() > 0 && s.election.Spread != s.election.Least {
		add("election", s.election.String(), "1s..2s")
	}
	onOff := map[bool]string{true: "on", false: "off"}
	add("checkquorum", onOff[!p.stated.withoutCheckQuorum()], "on")
	add("joint", onOff[!p.jointOff], "on")
	add("relay", onOff[p.relay], onOff[server.relay])
	add("fsync-error", cmp.Or(p.syncError, "exit"), "exit")
	for _, param := range p.engine {
		add(param.name, p.formatValue(param.name, param.value), p.formatValue(param.name, reflect.Zero(param.value.Type())))
	}
	if line := p.priorities.line(); line != "" {
		add("priority", strings.TrimPrefix(line, "priority "), "0")
	}
	return list
}

// format returns a setting's value. Ticks are written as a duration, so that plans with different ticks are comparable.
func (p *Plan) format(name string) string {
	field, err := p.field(name)
	if err != nil {
		panic(err) // the name is one of settingNames
	}
	return p.formatValue(name, field)
}

func (p *Plan) formatValue(name string, field reflect.Value) string {
	if field.Kind() == reflect.Int || field.Kind() == reflect.Int64 {
		return syntax.UnitOf(name).Format(field.Int(), p.Raft.TickMicros)
	}
	return fmt.Sprint(field.Interface())
}
