package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"sync"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

// connect starts the transport. Peers and clients share one port: the transport passes
// each connection that begins with an HTTP request to serveHTTP.
func (m *member) connect(listener net.Listener, serveHTTP func(net.Conn)) (err error) {
	hello := transport.Hello{Cluster: clusterID, From: m.id, Incarnation: m.incarnation, Boot: m.boot}
	m.peers, err = tcp.New(tcp.Config{Self: func() transport.Hello { return hello }, Handler: &handler{m: m}, HTTP: serveHTTP})
	if err != nil {
		return err
	}
	if err := m.updatePeers(); err != nil {
		return err
	}
	return m.peers.Serve(listener)
}

// send never blocks. The transport may drop messages, which Raft tolerates.
func (m *member) send(messages []raft.Message) {
	for _, message := range messages {
		m.peers.Send(message.To, transport.AppendMessageFrame(nil, &message))
	}
}

// sendSnapshot streams the current snapshot to a follower in the background, and reports
// the outcome to Raft. The open file stays readable even if takeSnapshot deletes it.
func (m *member) sendSnapshot(to raft.NodeID) error {
	if m.node.Role() != raft.Leader {
		return nil // deposed since Raft asked; the offer would claim another leader's term
	}
	file, err := m.snapshots.OpenToSend(m.lastSnapshot)
	if err != nil {
		return err
	}
	offer := tcp.SnapshotOffer{Term: m.node.Term(), Meta: file.Meta(), Size: file.Size(), File: file.Digest()}
	go func() {
		defer file.Close()
		err := m.peers.SendSnapshot(context.Background(), to, offer, file)
		if err != nil {
			log.Print(err)
		}
		m.inbox <- func() { m.node.SnapshotSent(to, offer.Meta.Last, err == nil) }
	}()
	return nil
}

// handler is the tcp.Handler. The transport calls it on the goroutines of its connections,
// so it reaches the Raft node through the inbox.
type handler struct {
	m         *member
	receiving sync.Mutex // held from OnSnapshot until the transfer ends
}

func (h *handler) OnFrame(from raft.NodeID, _ raft.Incarnation, frame transport.Frame) error {
	message, err := transport.DecodeMessage(frame.Payload)
	if err != nil {
		return err
	}
	if frame.Kind != transport.KindRaft || message.From != from {
		return fmt.Errorf("unexpected %v frame from member %v", frame.Kind, from)
	}
	h.m.inbox <- func() { h.m.node.Receive(message) }
	return nil
}

func (h *handler) OnConnected(id raft.NodeID, _ transport.Hello) {
	h.m.inbox <- func() { h.m.node.PeerConnected(id) }
}

func (h *handler) OnUnreachable(id raft.NodeID, _ error) {
	h.m.inbox <- func() { h.m.node.PeerUnreachable(id) }
}

// OnPeerClosed lets Raft replace a killed leader without waiting for the election timeout.
func (h *handler) OnPeerClosed(id raft.NodeID) {
	h.m.inbox <- func() { h.m.node.PeerClosed(id) }
}

func (h *handler) OnSnapshot(from raft.NodeID, incarnation raft.Incarnation, offer tcp.SnapshotOffer) (tcp.SnapshotSink, error) {
	if !h.receiving.TryLock() {
		return nil, tcp.ErrBusy
	}
	file, err := h.m.snapshots.Receive(snapshot.Incoming{Last: offer.Meta.Last, Size: offer.Size, Digest: offer.File})
	if err != nil {
		h.receiving.Unlock()
		return nil, err
	}
	install := raft.Message{Type: raft.InstallSnapshot, From: from, To: h.m.id, Incarnation: incarnation, Term: offer.Term}
	return &sink{h: h, file: file, install: install}, nil
}

// sink is the tcp.SnapshotSink, which writes an incoming snapshot to disk.
type sink struct {
	h       *handler
	file    *snapshot.Receiver
	install raft.Message
}

func (s *sink) Offset() int64        { return s.file.Offset() }
func (s *sink) Write(p []byte) error { return s.file.Write(s.file.Offset(), p) }

// Commit makes the file durable, and only then tells Raft about it. If Raft needs the
// snapshot, it resets the WAL (Persist.Reset) and then the counter (Output.Restore).
func (s *sink) Commit() error {
	if !s.file.Done() {
		return fmt.Errorf("the snapshot is incomplete at byte %d", s.file.Offset())
	}
	meta, err := s.file.Finish()
	if err != nil {
		return err // the transport calls Abort
	}
	s.install.Snapshot = &meta
	s.h.m.inbox <- func() { s.h.m.node.Receive(s.install) }
	s.h.receiving.Unlock()
	return nil
}

// Abort keeps the partial file, so that the next transfer can resume.
func (s *sink) Abort(err error) {
	log.Printf("snapshot transfer failed: %v", err)
	s.file.Close()
	s.h.receiving.Unlock()
}
