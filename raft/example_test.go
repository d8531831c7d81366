package raft_test

import (
	"fmt"
	"log"

	"github.com/holdfast-db/holdfast/raft"
)

// A driver performs the I/O of one Node. This driver keeps the log in a slice and delivers
// messages by function call. The program examples/counter uses packages wal and transport.
type driver struct {
	node  *raft.Node
	log   []raft.Entry // log[i] has index i+1
	send  func([]raft.Message)
	apply func(command []byte)
}

// step advances the node by a tick and carries out its output.
func (d *driver) step() {
	d.node.Tick()
	credit := raft.Credit{Persist: true, ApplyBytes: 1 << 20}
	for d.node.HasReady(credit) {
		out := d.node.Output(credit)
		d.send(out.Send)
		if p := out.Persist; p != nil {
			// On a disk, p must be durable before p.After is sent: see wal.Log.Append.
			if p.Truncate != 0 {
				d.log = d.log[:p.Truncate-1]
			}
			d.log = append(d.log, p.Entries...)
			d.send(p.After)
			d.node.Persisted(p.Write)
		}
		for _, e := range out.Apply {
			if e.Type == raft.EntryCommand {
				d.apply(e.Data)
			}
			d.node.Applied(e.Index)
		}
		// The node keeps only recent entries in memory. A lagging follower, and the state
		// machine after a restart, wait until the driver has loaded the older entries.
		for _, request := range out.Load {
			d.node.Loaded(raft.Loaded{Request: request, Entries: d.read(request)})
		}
		// A driver that calls Compact must also handle out.SendSnapshot and out.Restore.
	}
}

// read returns the first requested entry, and as many more as fit, like wal.Log.Read.
func (d *driver) read(request raft.LoadRequest) (entries []raft.Entry) {
	size := 0
	for _, e := range d.log[request.From-1 : request.To] {
		if size += len(e.Data); size > request.BytesMax && len(entries) > 0 {
			break
		}
		entries = append(entries, e)
	}
	return entries
}

// startDrivers starts a new cluster of three members.
func startDrivers() (drivers []*driver) {
	config := raft.Configuration{Members: []raft.Member{{ID: 1, Voter: true}, {ID: 2, Voter: true}, {ID: 3, Voter: true}}}
	empty := raft.DiskState{Snapshot: raft.SnapshotMeta{Config: raft.ConfigAt{Config: config}}}
	send := func(messages []raft.Message) {
		for _, m := range messages {
			drivers[m.To-1].node.Receive(m)
		}
	}
	for _, member := range config.Members {
		node, err := raft.New(raft.DefaultConfig(member.ID, 1, 1), empty)
		if err != nil {
			log.Fatal(err)
		}
		apply := func(command []byte) { fmt.Printf("member %v applies %q\n", member.ID, command) }
		drivers = append(drivers, &driver{node: node, send: send, apply: apply})
	}
	return drivers
}

func runDrivers(drivers []*driver, ticks int) {
	for range ticks {
		for _, d := range drivers {
			d.step()
		}
	}
}

// Three members in one process elect a leader and commit a command.
func Example() {
	drivers := startDrivers()
	drivers[0].node.Campaign() // otherwise the first member to time out campaigns
	runDrivers(drivers, 20)
	fmt.Println("leader:", drivers[2].node.Leader())
	if _, err := drivers[0].node.Propose([][]byte{[]byte("x=1")}); err != nil {
		log.Fatal(err)
	}
	runDrivers(drivers, 20)
	// Output:
	// leader: 1
	// member 1 applies "x=1"
	// member 2 applies "x=1"
	// member 3 applies "x=1"
}
