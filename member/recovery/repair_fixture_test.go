package recovery

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/wal"
)

// testLog is a log from index 1 on.
type testLog []raft.Entry

// foundedLog returns ten entries of term 1. The first binds three disks and begins a lineage.
func foundedLog(lineage uint64) testLog {
	return boundLog(lineage, raft.Lineage{ID: lineage, Index: 1})
}

func boundLog(disks uint64, lineage raft.Lineage) testLog {
	return testLog{}.add(configEntry(1, boundConfig(disks, lineage)), 10)
}

func boundConfig(disks uint64, lineage raft.Lineage) raft.Configuration {
	config := raft.Configuration{Lineage: lineage}
	for id := range raft.NodeID(3) {
		config.Members = append(config.Members, raft.Member{ID: id + 1, Incarnation: raft.Incarnation(disks<<8 + uint64(id)), Voter: true, Address: fmt.Sprint("http://n", id+1)})
	}
	return config
}

// unboundConfig lists three members, but none of their disks.
func unboundConfig(lineage raft.Lineage) raft.Configuration {
	config := boundConfig(0, lineage)
	for i := range config.Members {
		config.Members[i].Incarnation = 0
	}
	return config
}

func configEntry(term raft.Term, config raft.Configuration) raft.Entry {
	return raft.Entry{Term: term, Type: raft.EntryConfig, Data: raft.AppendConfiguration(nil, config)}
}

// term continues the log up to an index with a new leader's entries.
func (l testLog) term(term raft.Term, stamp uint64, last int) testLog {
	return l.add(raft.Entry{Term: term, Data: binary.LittleEndian.AppendUint64(nil, stamp)}, last)
}

// puts continues the log's last term up to an index, with entries that write the value to a key each.
func (l testLog) puts(value string, last int) testLog {
	for len(l) < last {
		term := l[len(l)-1].Term
		body := state.AppendBody(nil, &mvcc.PutRequest{Key: fmt.Append(nil, len(l)+1), Value: []byte(value)})
		data := state.AppendBatch(nil, []state.Encoded{{Term: uint64(term), Body: body}})
		l = l.add(raft.Entry{Term: term, Type: raft.EntryCommand, Data: data}, len(l)+1)
	}
	return l
}

func (l testLog) add(e raft.Entry, last int) testLog {
	for l = slices.Clip(l); len(l) < last; e = (raft.Entry{Term: e.Term}) {
		e.Index = raft.Index(len(l) + 1)
		e.CRC = raft.EntryCRC(e)
		l = append(l, e)
	}
	return l
}

// storedMember describes a disk whose WAL has the entries after start, one in each batch.
type storedMember struct {
	log                      testLog
	start                    raft.Index
	hard                     raft.HardState
	snapshots                []raft.Index
	badSnapshots, badEntries []raft.Index
	// received, if set, is another log. The member has received a snapshot of that log, but has not installed it.
	received testLog
	// anonymous makes a peer send no history.
	anonymous bool
}

// unboundDisk is the ID of a disk that its member's configuration doesn't record.
const unboundDisk = 0xd15c

func repairConfig(fs disk.FS, id raft.NodeID) replica.Config {
	cfg := replica.DefaultConfig()
	cfg.FS, cfg.Dir, cfg.Rand, cfg.SnapshotBenches = fs, "/data", rand.New(rand.NewPCG(uint64(id), 1)), &repairBenches
	cfg.Member, cfg.Cluster, cfg.SegmentBytes = id, 0xc1, 64<<10
	return cfg
}

var repairBenches snapshot.Benches

func (m storedMember) store(t *testing.T, id raft.NodeID) *disk.Mem {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	fs := disk.NewMem()
	cfg := repairConfig(fs, id)
	snapshotAt := func(fs disk.FS, log testLog) raft.SnapshotMeta {
		dir, err := snapshot.OpenDir(snapshot.Options{FS: fs, Path: "/data/snap", Cluster: cfg.Cluster, Benches: &repairBenches})
		check(err)
		meta, err := replica.RebuildSnapshot(dir, raft.EntryID{}, log[len(log)-1].ID(), slices.Values(log))
		check(err)
		return meta
	}
	for _, i := range m.snapshots {
		snapshotAt(fs, m.log[:i])
	}
	if m.received != nil {
		snapshotAt(fs, m.received)
	}
	initial := snapshotAt(disk.NewMem(), m.log[:max(m.start, 1)])
	own, _ := initial.Config.Config.Find(id)
	if m.start == 0 {
		initial = raft.SnapshotMeta{}
	}
	options := wal.Options{FS: fs, Dir: cfg.Dir, SegmentBytes: cfg.SegmentBytes, Salt: rand.New(rand.NewPCG(2, 2)).Uint64}
	check(wal.Create(options, wal.Identity{Cluster: cfg.Cluster, Member: uint64(id), Incarnation: cmp.Or(own.Incarnation, unboundDisk)}, initial))
	log, _, err := wal.Open(options)
	check(err)
	for _, e := range m.log[m.start:] {
		check(log.Append(&raft.Persist{HardState: m.hard, Entries: []raft.Entry{e}, MustSync: true}))
	}
	check(log.Close())
	check(m.damage(fs))
	return fs
}

func (m storedMember) damage(fs *disk.Mem) error {
	for _, name := range m.damagedFiles() {
		if err := fs.Zero("/data/"+name, 0, 16); err != nil {
			return err
		}
	}
	return wal.Cat(fs.Clone(), "/data", func(b wal.BatchRow) error {
		if b.Last.Index == b.Prev.Index || !slices.Contains(m.badEntries, b.Last.Index) {
			return nil
		}
		return fs.Zero(fmt.Sprintf("/data/%016x.wal", b.At.Seq), b.At.Offset(), b.Bytes)
	})
}

// damagedFiles names the damaged snapshots.
func (m storedMember) damagedFiles() (names []string) {
	for _, i := range m.badSnapshots {
		names = append(names, "snap/"+snapshot.FileName(m.log[i-1].ID()))
	}
	return names
}

// fileContent returns nil for a missing file.
func fileContent(fs disk.FS, name string) []byte {
	f, err := fs.Open(name)
	if err != nil {
		return nil
	}
	defer f.Close()
	content, _ := io.ReadAll(io.NewSectionReader(f, 0, 1<<30))
	return content
}

// repairHost connects member 1 to peers that are waiting themselves.
type repairHost struct {
	*slog.Logger
	peers map[string]*damagedLog
}

var errStillWaiting = errors.New("the member is waiting")

func newRepairHost(t *testing.T, peers []storedMember) *repairHost {
	h := &repairHost{Logger: slog.New(slog.DiscardHandler), peers: map[string]*damagedLog{}}
	for i, m := range peers {
		id := raft.NodeID(i + 2)
		log, err := newStarter(h, Settings{}, repairConfig(m.store(t, id), id)).openDamaged(replica.ErrStateLost)
		if err != nil {
			t.Fatal(err)
		}
		if m.anonymous {
			log.history = nil
		}
		h.peers[fmt.Sprint("http://n", id)] = log
	}
	return h
}

func (h *repairHost) start(fs disk.FS) (*Started, error) {
	return Start(h, Settings{URLs: []string{"http://n1"}}, repairConfig(fs, 1))
}

func (*repairHost) Now() time.Duration                   { return 0 }
func (*repairHost) Sleep(time.Duration) error            { return errStillWaiting }
func (*repairHost) Report(reason.Condition)              {}
func (*repairHost) Listen(Waiting) (func(), error)       { return func() {}, nil }
func (*repairHost) SameURLs(a, b []string) (bool, error) { return slices.Equal(a, b), nil }
func (*repairHost) Members(string) (Roster, error)       { return Roster{}, ErrNoQuorum }
func (*repairHost) Readmit(string, Readmission) error    { return ErrNoQuorum }
func (*repairHost) Callers() []transport.Hello           { return nil }
func (*repairHost) Explain(string)                       {}

func (h *repairHost) Survey(urls []string) (responses []Response) {
	for _, url := range urls {
		response := Response{Err: errors.New("connection refused")}
		if peer := h.peers[url]; peer != nil {
			response = Response{Roster: Roster{Cluster: peer.cluster, History: peer.history}, Err: ErrHasData}
		}
		responses = append(responses, response)
	}
	return responses
}

// runningHost has peers that run, but have no quorum.
type runningHost struct{ *repairHost }

func (h runningHost) Survey(urls []string) []Response {
	responses := h.repairHost.Survey(urls)
	for i := range responses {
		if responses[i].Err == ErrHasData {
			responses[i].Err = nil
		}
	}
	return responses
}

// Entries returns few entries, so that a range takes several requests.
func (h *repairHost) Entries(url string, wanted wal.Wanted) ([]raft.Entry, error) {
	entries, err := h.peers[url].Copies(wanted)
	return entries[:min(len(entries), 3)], err
}

func (h *repairHost) Snapshot(url string, _ wal.Wanted, dir *snapshot.Dir, useful func(raft.EntryID) bool) (meta raft.SnapshotMeta, err error) {
	file, err := h.peers[url].NewestSnapshot()
	if err != nil {
		return meta, err
	}
	defer file.Close()
	content, err := io.ReadAll(io.NewSectionReader(file, 0, file.Size()))
	if err != nil || !useful(file.Meta().Last) {
		return meta, errors.Join(err, errors.New("no useful snapshot"))
	}
	receiver, err := dir.Receive(snapshot.Incoming{Last: file.Meta().Last, Size: file.Size(), Digest: file.Digest()})
	if err == nil {
		err = receiver.Write(0, content)
	}
	if err != nil {
		return meta, err
	}
	return receiver.Finish()
}
