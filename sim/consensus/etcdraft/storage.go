package etcdraft

import (
	"math"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// A disk record is a MsgStorageAppend with the whole hard state. A record with a snapshot replaces the earlier records.

// pendingWrite is a MsgStorageAppend that completes with the host's write of this number.
type pendingWrite struct {
	number  uint64
	request *pb.Message
}

// recover rebuilds the log and the state machine. An empty snapshot provides the first configuration.
func (n *node) recover(records []any) {
	members := &pb.ConfState{}
	for _, id := range n.config.Members {
		members.Voters = append(members.Voters, uint64(id))
	}
	n.log = raft.NewMemoryStorage()
	check(n.log.ApplySnapshot(&pb.Snapshot{Metadata: &pb.SnapshotMetadata{ConfState: members}}))
	for _, r := range records {
		n.store(r.(message).decode())
	}
	n.restore(must(n.log.Snapshot()))
}

// store adds a record to the log in memory.
func (n *node) store(m *pb.Message) {
	if m.Snapshot != nil {
		check(n.log.ApplySnapshot(m.Snapshot))
	}
	check(n.log.Append(m.Entries))
	if m.Term != nil {
		check(n.log.SetHardState(&pb.HardState{Term: m.Term, Vote: m.Vote, Commit: m.Commit}))
	}
}

func (n *node) restore(s *pb.Snapshot) {
	if index := s.GetMetadata().GetIndex(); index > n.applied {
		n.applied = index
		n.host.Restore(index, s.Data)
	}
}

func (n *node) hardState() *pb.HardState {
	h, _, err := n.log.InitialState()
	return must(h, err)
}

// persist starts a write. A change of only the commit index is stored with the next record.
func (n *node) persist(m *pb.Message) {
	before := n.hardState()
	n.store(m)
	if m.Snapshot != nil || raft.MustSync(n.hardState(), before, len(m.Entries)) {
		n.write(m.Snapshot, m.Entries)
	}
	n.writes = append(n.writes, pendingWrite{n.lastWrite, m})
}

func (n *node) write(s *pb.Snapshot, entries []*pb.Entry) {
	h := n.hardState()
	record := encode(&pb.Message{Type: pb.MsgStorageAppend.Enum(), Term: h.Term, Vote: h.Vote, Commit: h.Commit, Snapshot: s, Entries: entries})
	if s != nil {
		n.lastWrite = n.host.Replace(record)
	} else {
		n.lastWrite = n.host.Write(record)
	}
}

func (n *node) Synced(write uint64) {
	n.synced = write
	n.completeWrites()
	n.drain()
}

// completeWrites releases the votes and acknowledgements that waited for the disk.
func (n *node) completeWrites() {
	for ; len(n.writes) > 0 && n.writes[0].number <= n.synced; n.writes = n.writes[1:] {
		m := n.writes[0].request
		n.restore(m.Snapshot)
		n.route(m.Responses)
	}
}

func (n *node) Snapshot(index uint64, state []byte) {
	if index < must(n.log.FirstIndex()) {
		return // the leader's snapshot is newer
	}
	s := must(n.log.CreateSnapshot(index, nil, state))
	check(n.log.Compact(index))
	var rest []*pb.Entry
	if last := must(n.log.LastIndex()); last > index {
		rest = must(n.log.Entries(index+1, last+1, math.MaxUint64))
	}
	n.write(s, rest)
}
