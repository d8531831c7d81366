package sim

import (
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/sim/internal/model"
)

// oracle records the committed log, and applies it to the reference model. The first member to apply an index
// defines the entry at that index. Every other member must apply the same entry (R6, State Machine Safety), and
// every response must equal the model's result.
type oracle struct {
	w       *World
	draw    draw
	log     []committedEntry // log[i] is the entry at index i+1
	entries map[raft.EntryID]entryOrigin
	model   *model.Model
	origins map[uint64]*requestOrigin
	// outcomes has the result of each committed request.
	outcomes map[state.RequestID]*outcome
	endings  map[uint64][]ending // lease revocations, by log index
	config   raft.Configuration  // the last committed configuration
	configs  []committedConfig
	// newestCommit is the last entry that any leader has committed. It is not in log until a member applies it.
	newestCommit raft.EntryID
	slow         int64 // when an entry last took longer than slowCommitLatency to commit, µs

	attributions map[int64]mvcc.Attribution // by revision
}

// committedEntry describes one entry of the committed log.
type committedEntry struct {
	term raft.Term
	crc  uint32
	kind raft.EntryType
	// commitTerm is the term of the member that first applied the entry. The entry was committed in that term or
	// earlier.
	commitTerm raft.Term
	revision   int64 // the model's revision after the entry
	hashed     bool
	hash       uint64 // the state hash after the entry, if hashed is set
	leases     bool   // whether the entry contains a lease checkpoint
}

type committedConfig struct {
	index  raft.Index
	config raft.Configuration
}

// outcome is the model's result for one request.
type outcome struct {
	index   raft.Index
	content commandContent // zero for a membership change
	applied bool           // false if the request was rejected as duplicate or ambiguous
	times   int
	result  state.Result
	at      int64 // when the request was first applied, µs
}

// commandContent is the user and the body of a request. Every copy of the request in the log must have the same
// content.
type commandContent struct {
	user string // without the auth revision, which a leader may raise
	body string
}

func newOracle(w *World) *oracle {
	return &oracle{
		w: w, draw: newDraw(w.plan.Seed, "oracle"), entries: map[raft.EntryID]entryOrigin{}, model: model.New(),
		origins: map[uint64]*requestOrigin{}, outcomes: map[state.RequestID]*outcome{},
		endings: map[uint64][]ending{}, attributions: map[int64]mvcc.Attribution{},
	}
}

// observe checks the snapshot or entries that a member is about to apply.
func (o *oracle) observe(n *Node, ev replica.Event) {
	if meta := replica.RestoreOf(ev); meta != nil {
		o.restored(n, meta)
	}
	for _, e := range replica.EntriesOf(ev) {
		o.entry(n, &e)
	}
}

// restored checks that the snapshot that a member installs ends at a committed entry (R6).
func (o *oracle) restored(n *Node, meta *raft.SnapshotMeta) {
	o.w.count.add(CountInstalls)
	i := meta.Last.Index
	if int(i) > len(o.log) || i > 0 && o.log[i-1].term != meta.Last.Term {
		o.w.unsafe("R6 snapshots hold what was committed", uint8(n.id), "installs %v, but only %d entries are committed", meta.Last, len(o.log))
	}
}

func (o *oracle) entry(n *Node, e *raft.Entry) {
	switch known := len(o.log); {
	case int(e.Index) <= known:
		c := &o.log[e.Index-1]
		if c.term != e.Term || c.crc != e.CRC || c.kind != e.Type {
			o.w.unsafe("R6 state machine safety", uint8(n.id), "applies %v with CRC %08x, but another member applied %d@%d with CRC %08x",
				e.ID(), e.CRC, e.Index, c.term, c.crc)
		}
	case int(e.Index) == known+1:
		o.commit(n, e)
	default:
		o.w.unsafe("R6 no index is skipped", uint8(n.id), "applies %v, but only %d entries have been applied before", e.ID(), known)
	}
}

// commit adds a new entry to the committed log.
func (o *oracle) commit(n *Node, e *raft.Entry) {
	o.log = append(o.log, committedEntry{term: e.Term, crc: e.CRC, kind: e.Type, commitTerm: n.last.term})
	if o.w.now-o.entries[e.ID()].at > slowCommitLatency {
		o.slow = o.w.now
	}
	o.model.Index = uint64(e.Index)
	o.checkFounding(n, e)
	switch {
	case e.Type == raft.EntryConfig:
		o.configure(n, e)
	case e.Type == raft.EntryCommand && len(e.Data) > 0:
		o.commands(n, e)
	}
	o.log[e.Index-1].revision = o.model.Revision
}

func (o *oracle) commands(n *Node, e *raft.Entry) {
	batch := state.OpenBatch(e.Data)
	for batch.Next() {
		c := batch.Command
		body, err := state.DecodeBody(c.Body)
		if err != nil {
			o.w.unsafe("S2 entries decode", uint8(n.id), "entry %v: %v", e.ID(), err)
		}
		if _, ok := body.(*state.LeaseCheckpointRequest); ok {
			o.log[e.Index-1].leases = true
		}
		o.command(e, &c, body)
	}
	if err := batch.Err(); err != nil {
		o.w.unsafe("S2 entries decode", uint8(n.id), "entry %v: %v", e.ID(), err)
	}
}

// command applies one command to the model, unless the command's request is a duplicate.
func (o *oracle) command(e *raft.Entry, c *state.Encoded, body state.Body) {
	if c.ID.Seq == 0 {
		r := o.run(e, c, body)
		o.w.load.leases.internal(e.ID(), body, &r)
		return
	}
	out, content := o.outcomes[c.ID], commandContent{c.Caller.Name, string(c.Body)}
	if out == nil {
		out = &outcome{index: e.Index, content: content, at: o.w.now}
		o.outcomes[c.ID] = out
	}
	if out.content != content {
		o.w.unsafe("R10 an ID names one request", 0, "request %+v at %v differs from the request with that ID at index %d", c.ID, e.ID(), out.index)
	}
	out.times++
	if !o.markSeen(c.ID) {
		if out.times > 1 {
			o.w.count.add("duplicate commands refused")
		}
		return
	}
	if out.applied {
		o.w.unsafe("R10 a request is applied at most once", 0, "request %+v is applied again at %v", c.ID, e.ID())
	}
	out.applied, out.index, out.at = true, e.Index, o.w.now
	out.result = o.run(e, c, body)
	o.w.load.leases.committed(body, &out.result)
}

// run applies a command to the model, checks the result's keys against the caller's permissions, and records the
// keys that a lease revocation deletes.
func (o *oracle) run(e *raft.Entry, c *state.Encoded, body state.Body) state.Result {
	before := len(o.model.Changes)
	r := o.model.Apply(c, body, uint64(e.Term))
	if len(o.model.Changes) > before {
		o.noteAttribution(e, c, body)
	}
	if c.ID.Seq != 0 {
		o.w.checkSecrets(c.Caller, &r)
	}
	if _, ok := body.(*state.LeaseRevokeRequest); ok {
		o.noteEnding(uint64(e.Index), before)
	}
	return r
}

// configure checks and records a newly committed configuration entry.
func (o *oracle) configure(n *Node, e *raft.Entry) {
	config, err := raft.DecodeConfiguration(e.Data)
	if err != nil {
		o.w.unsafe("S2 entries decode", uint8(n.id), "configuration %v: %v", e.ID(), err)
	}
	o.checkConfigTransition(n, e, config)
	o.checkLineage(n, e, config)
	o.checkChangeAppliedOnce(n, e, config)
	o.w.noteJoiners(&o.config, &config)
	o.w.noteTable(&config)
	o.config = config
	o.configs = append(o.configs, committedConfig{index: e.Index, config: config})
	o.w.count.add(CountConfigs)
	o.rebind(config)
	asker, err := state.DecodeRequestID(config.Context)
	if err == nil && asker.Seq != 0 && !config.Joint() {
		o.outcomes[asker] = &outcome{index: e.Index, applied: o.markSeen(asker), at: o.w.now, result: state.Result{Revision: o.model.Revision}}
	}
	o.w.trace.line(o.w.now, eventCommit, uint8(n.id), "configuration %v: %v", e.ID(), config)
	o.w.faults.configured(config)
}

// requestOrigin records which of a member's requests were applied, to detect duplicates independently of the state
// machine. It uses a set, where the state machine uses a sliding window of bits.
type requestOrigin struct {
	incarnation uint64
	boot, high  uint64
	seen        map[uint64]bool
}

// rebind updates the request origins for a new configuration. It adds new members, resets members with a new
// incarnation, and drops removed members.
func (o *oracle) rebind(c raft.Configuration) {
	members := map[uint64]bool{}
	for _, m := range c.Members {
		id, incarnation := uint64(m.ID), uint64(m.Incarnation)
		members[id] = true
		switch origin := o.origins[id]; {
		case origin == nil:
			o.origins[id] = &requestOrigin{incarnation: incarnation, seen: map[uint64]bool{}}
		case incarnation != 0 && incarnation != origin.incarnation:
			*origin = requestOrigin{incarnation: incarnation, seen: map[uint64]bool{}}
		}
	}
	for id := range o.origins {
		if !members[id] {
			delete(o.origins, id)
		}
	}
}

// markSeen records a committed request and reports whether it takes effect. A request has no effect if it is a
// duplicate, is older than the window, or comes from a removed member or a superseded process.
func (o *oracle) markSeen(id state.RequestID) bool {
	origin := o.origins[id.Member]
	if origin == nil {
		return false // a late request of a removed member
	}
	if origin.incarnation == 0 {
		origin.incarnation = id.Incarnation
	}
	if origin.incarnation != id.Incarnation || id.Boot < origin.boot {
		return false
	}
	if id.Boot > origin.boot {
		*origin = requestOrigin{incarnation: id.Incarnation, boot: id.Boot, seen: map[uint64]bool{}}
	}
	if origin.seen[id.Seq] || origin.high >= id.Seq+state.WindowSize {
		return false
	}
	origin.seen[id.Seq], origin.high = true, max(origin.high, id.Seq)
	return true
}
