package main

import (
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/transport/tcp"
	"github.com/holdfast-db/holdfast/wal"
)

// member drives a raft.Node, which makes every decision but performs no I/O.
type member struct {
	// These fields are set at startup, and any goroutine may use them.
	id            raft.NodeID
	addresses     []string // from -members; the configuration takes precedence
	join          bool
	snapshotEvery raft.Index
	incarnation   raft.Incarnation
	boot          uint64
	snapshots     *snapshot.Dir
	peers         *tcp.Transport
	inbox         chan func() // run calls these functions

	// Only the goroutine of run uses these fields.
	node         *raft.Node
	wal          *wal.Log
	counter      uint64            // the state machine
	applied      raft.SnapshotMeta // the last entry applied to counter, and the configuration there
	lastSnapshot raft.EntryID      // the snapshot that the WAL continues
	proposals    map[raft.EntryID]chan<- result
	changing     chan<- result // waits for the final configuration of a membership change; or nil
	reads        []*read
}

// credit tells Raft that the driver can always take a write and more entries to apply,
// because handle finishes both before it returns.
var credit = raft.Credit{Persist: true, ApplyBytes: 1 << 20}

// run is the event loop: wait for input, give it to Raft, and do what Raft asks.
// Every error is fatal. In particular, a failed write or sync is never retried.
func (m *member) run() error {
	tick, checkpoint := time.Tick(10*time.Millisecond), time.Tick(time.Second)
	for {
		select {
		case <-tick:
			m.node.Tick()
			// Idle records that the last batch was synced, so that recovery can tell
			// corruption of that batch from a torn write.
			if err := m.wal.Idle(); err != nil {
				return err
			}
		case <-checkpoint:
			m.wal.Checkpoint()
		case input := <-m.inbox:
			input()
			for range len(m.inbox) { // group commit: queued inputs share one sync
				(<-m.inbox)()
			}
		}
		for m.node.HasReady(credit) {
			if err := m.handle(m.node.Output(credit)); err != nil {
				return err
			}
		}
		m.finishRequests()
		if m.applied.Last.Index-m.lastSnapshot.Index >= m.snapshotEvery {
			if err := m.takeSnapshot(); err != nil {
				return err
			}
		}
		if err := m.wal.RunJobs(); err != nil { // prepares and recycles WAL segments
			return err
		}
	}
}

// handle carries out one raft.Output.
func (m *member) handle(out raft.Output) error {
	// These messages depend only on state that is already durable. Sending them first
	// lets the followers sync new entries while the leader does.
	m.send(out.Send)

	// Persist before send: votes and acknowledgements leave only after the sync.
	if p := out.Persist; p != nil {
		if err := m.wal.Append(p); err != nil {
			return err
		}
		m.send(p.After)
		m.node.Persisted(p.Write)
	}

	// The leader's snapshot has replaced the log, and now replaces the state machine.
	if out.Restore != nil {
		if err := m.loadSnapshot(out.Restore.Last); err != nil {
			return err
		}
		m.node.Applied(out.Restore.Last.Index)
	}

	// Only committed entries reach the state machine.
	for _, e := range out.Apply {
		if err := m.apply(e); err != nil {
			return err
		}
		m.node.Applied(e.Index)
	}

	// Raft keeps only recent entries in memory, and asks the driver for older ones.
	for _, request := range out.Load {
		entries, err := m.wal.Read(request.From, request.To, request.BytesMax)
		compacted := errors.Is(err, wal.ErrCompacted)
		if err != nil && !compacted {
			return err
		}
		m.node.Loaded(raft.Loaded{Request: request, Entries: entries, Compacted: compacted})
	}

	// These followers need entries that the WAL no longer has.
	for _, to := range out.SendSnapshot {
		if err := m.sendSnapshot(to); err != nil {
			return err
		}
	}

	for _, ready := range out.Reads {
		m.confirmReads(ready)
	}
	return m.report(out.Events)
}

// apply is the state machine. It must give the same result on every member.
func (m *member) apply(e raft.Entry) error {
	switch e.Type {
	case raft.EntryCommand: // "increment" is the only command
		m.counter++
		if reply, ok := m.proposals[e.ID()]; ok {
			reply <- result{value: m.counter}
			delete(m.proposals, e.ID())
		}
	case raft.EntryConfig: // a snapshot records the configuration at its last entry
		config, err := raft.DecodeConfiguration(e.Data)
		if err != nil {
			return err
		}
		m.applied.Config = raft.ConfigAt{At: e.ID(), Config: config}
		m.finishChange(m.applied.Config)
	}
	m.applied.Last = e.ID()
	return nil
}

// report logs the main events, and follows changes of membership. It returns an error if Raft has halted.
func (m *member) report(events []raft.Event) error {
	for _, e := range events {
		switch e.Kind {
		case raft.EventBecameLeader, raft.EventBecameFollower:
			log.Print(e)
		case raft.EventConfigAppended, raft.EventConfigCommitted, raft.EventConfigRolledBack, raft.EventSnapshotInstalled:
			log.Print(e)
			if err := m.updatePeers(); err != nil {
				return err
			}
		case raft.EventConflict:
			return fmt.Errorf("the leader's log contradicts committed entries, so disks have lost data: %v", e)
		}
	}
	return nil
}
