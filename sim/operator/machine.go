package operator

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
)

const (
	dataDir = "/data"
	// tick is coarse, for speed. The election timeout is the server's default.
	tick            = recovery.TickEvery
	electionTimeout = time.Second
)

// machine has an address, flags, a volume and at most one process.
type machine struct {
	w      *world
	number int
	name   string
	url    string
	side   int  // of a partition
	moved  bool // the process listens at an address that no configuration lists
	// original is set on a spare machine that runs a copy of another machine.
	original *machine
	// The following fields are set on the original. successor is the machine that last began to serve as the member,
	// and updated is true once the member's listed URL has changed.
	successor *machine
	updated   bool
	// contested is a disk whose copies have met a documented risk, so that any of them may count, or none.
	contested raft.Incarnation

	listed     targets // --initial-cluster; empty on a spare machine
	existing   bool    // --initial-cluster-state=existing
	otherToken bool    // --initial-cluster-token is mistyped
	expect     int     // --bootstrap-expect
	force      bool    // --force-new-cluster
	unattended bool    // the flag stays after the next refusal, and the member stays down until a step starts it
	vouched    bool    // --vouch-peer-url

	volume    *volume
	unmounted *volume // the real volume, while the machine uses the empty mount point
	copy      *volume

	enabled bool // the supervisor restarts a process that has exited
	fuse    int  // if positive, power fails at this disk change of the next process
	process *process

	messages []string // what the machine's processes have told the operator, from the start state "empty"
}

func (m *machine) String() string { return fmt.Sprint("n", m.number) }

func (m *machine) settings() recovery.Settings {
	set := recovery.Settings{
		Name: m.name, URLs: []string{m.url}, Listed: map[string][]string{},
		Existing: m.existing, Force: m.force, LearnersMax: 1, MayHavePeers: true,
	}
	for _, other := range m.w.pick(m.listed) {
		set.Listed[other.name] = []string{other.url}
		if other != m {
			set.Others = append(set.Others, other.url)
		}
	}
	return set
}

// config derives the IDs from the flags alone, as the server does.
func (m *machine) config() replica.Config {
	w := m.w
	c := replica.DefaultConfig()
	c.FS, c.Dir, c.Rand = m.volume.fs, dataDir, rand.New(rand.NewPCG(w.rand.Uint64(), 0))
	c.LogDir = w.logDir()
	c.Member, c.Cluster = m.firstID(m), m.clusterID()
	c.FoundingVotes = m.expect
	for _, other := range w.pick(m.listed) {
		c.Initial.Members = append(c.Initial.Members, raft.Member{ID: m.firstID(other), Voter: true, Address: other.url})
	}
	c.TickMicros, c.HeartbeatTicks, c.PeerClosedTick = tick.Microseconds(), 1, 1
	c.ElectionTicks, c.RequestTimeoutTicks, c.RemovalTicks = int(electionTimeout/tick), int(7*time.Second/tick), int(time.Minute/tick)
	c.SegmentBytes, c.HistoryChunkBytes, c.ScrubTicks, c.HashEntries = 32<<10, 4<<10, 0, 4
	c.CatchUpEntries, c.SnapshotBenches = 1, w.benches
	c.Lineages, c.RevisionFloor = true, w.now.Microseconds()
	c.WallClock = func() int64 { return w.now.Milliseconds() }
	switch {
	case w.sequence.tiny:
		c.SnapshotLogBytesMin, c.MessageEntriesMax = 512, 2
	case slices.ContainsFunc(w.sequence.steps, func(st step) bool { return st.verb == "write" }):
		c.SnapshotLogBytesMin = 128 << 10 // other sequences keep their whole log
	}
	return c
}

// logDir returns the directory of each member's WAL. A separate directory is on the same volume as dataDir.
func (w *world) logDir() string {
	if w.sequence.walDir {
		return "/wal"
	}
	return dataDir
}

// makeDirs creates and returns the data directory, followed by the WAL directory if that is separate.
func (m *machine) makeDirs() []string {
	dirs := slices.Compact([]string{dataDir, m.w.logDir()})
	for _, dir := range dirs {
		m.w.must(m.volume.fs.MkdirAll(dir))
	}
	return dirs
}

// supervise starts a process on every enabled machine that has none.
func (w *world) supervise() {
	for _, m := range w.machines {
		if m.enabled && m.process == nil {
			m.start()
		}
	}
}

// halt ends the machine's process, if there is one.
func (m *machine) halt(how ending) {
	if m.process != nil {
		m.process.end(how)
	}
}

func (w *world) pick(t targets) (list []*machine) {
	for _, m := range w.machines {
		if t.has(m.number) && (t != all || m.listed != 0 && m.original == nil) {
			list = append(list, m)
		}
	}
	return list
}
