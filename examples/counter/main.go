// Command counter is one member of a durable, replicated counter. It is a small but
// complete driver for packages raft, wal, snapshot and transport; see README.md.
//
// The program has no shutdown procedure. Stop it with any signal, including SIGKILL.
package main

import (
	"flag"
	"fmt"
	"log"
	"net"
	"strings"

	"github.com/holdfast-db/holdfast/raft"
)

// clusterID is stored in the WAL and in snapshots, and peers compare it when they connect.
// A real service would generate an ID for each cluster.
const clusterID = 0xc0de

func main() {
	id := flag.Int("id", 0, "this member's position in -members, from 1")
	dir := flag.String("dir", "", "this member's data directory")
	members := flag.String("members", "", "comma-separated host:port of every member, in the same order on all of them")
	join := flag.Bool("join", false, "at the first start, join a running cluster instead of founding one")
	snapshotEvery := flag.Uint64("snapshot-every", 1000, "take a snapshot and truncate the WAL after this many entries")
	flag.Parse()
	addresses := strings.Split(*members, ",")
	if *members == "" || *id < 1 || *id > len(addresses) || *dir == "" || *snapshotEvery == 0 {
		log.Fatal("need -members, an -id within it, -dir, and a positive -snapshot-every; see -help")
	}
	m := &member{
		id: raft.NodeID(*id), addresses: addresses, join: *join, snapshotEvery: raft.Index(*snapshotEvery),
		inbox: make(chan func(), 256), proposals: map[raft.EntryID]chan<- result{},
	}
	log.SetPrefix(fmt.Sprintf("member %d: ", *id))
	log.Fatal(m.start(*dir))
}

// start recovers the member and runs it. It returns only if the member has failed.
func (m *member) start(dir string) error {
	listener, err := net.Listen("tcp", m.addresses[m.id-1])
	if err != nil {
		return err
	}
	if err := m.recover(dir); err != nil {
		return err
	}
	if err := m.connect(listener, m.serveClients(listener.Addr())); err != nil {
		return err
	}
	return m.run()
}
