package unit

import "github.com/holdfast-db/holdfast/raft"

// member is member 1 of three, with a disk that completes each write at once.
type member struct {
	*raft.Node
	config raft.Config
}

// newMember starts the member in term 1. A snapshot covers its log, whose entries up to index committed have term 1.
func newMember(committed raft.Index, reportTicks int) *member {
	config := raft.DefaultConfig(1, 1, 1)
	config.ElectionSpreadTicks = 1 // every timeout is ElectionTicks
	config.ReportTicks = reportTicks
	return startMember(config, committed)
}

// startMember is newMember with any configuration, and with members beside the three voters.
func startMember(config raft.Config, committed raft.Index, others ...raft.Member) *member {
	voters := raft.Configuration{Members: append([]raft.Member{{ID: 1, Voter: true}, {ID: 2, Voter: true}, {ID: 3, Voter: true}}, others...)}
	disk := raft.DiskState{HardState: raft.HardState{Term: 1, Commit: committed}, Snapshot: raft.SnapshotMeta{Config: raft.ConfigAt{Config: voters}}}
	if committed > 0 {
		disk.Snapshot.Last = raft.EntryID{Index: committed, Term: 1}
	}
	node, err := raft.New(config, disk)
	if err != nil {
		panic(err) // the arguments are constants
	}
	return &member{node, config}
}

// receive delivers a message, and returns the messages that the member sends in response.
func (m *member) receive(message raft.Message) (sent []raft.Message) {
	message.To, message.Incarnation = 1, 1
	m.Receive(message)
	for credit := (raft.Credit{Persist: true}); m.HasReady(credit); {
		out := m.Output(credit)
		sent = append(sent, out.Send...)
		if p := out.Persist; p != nil {
			sent = append(sent, p.After...)
			m.Persisted(p.Write)
		}
	}
	return sent
}
