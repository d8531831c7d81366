package tcp

import (
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// Handler receives events from a Transport, on the Transport's goroutines. The frames of one connection arrive
// in order, and so do the notifications about one peer. The methods may call Send, SetPeers and Stats, but not
// Close. They should return quickly: while OnFrame runs, no further frame is read from that connection.
type Handler interface {
	// OnFrame delivers a frame of kind KindRaft, KindForward or KindForwardReply from the given member. The
	// handler owns the payload. OnFrame should return an error if the frame is malformed or names a different
	// sender; the transport then closes the connection.
	OnFrame(from raft.NodeID, incarnation raft.Incarnation, f transport.Frame) error
	// OnConnected is called when frames can be sent to member id, directly or through a relay. peer is that
	// member's Hello. OnConnected may be called repeatedly for a member, even on a healthy network.
	OnConnected(id raft.NodeID, peer transport.Hello)
	// OnUnreachable is called when frames to member id were or will be lost: their connection has closed, a
	// dial has failed and no other connection remains, or the send queue is full. A full queue is reported only
	// once until it drains.
	OnUnreachable(id raft.NodeID, err error)
	// OnPeerClosed is called when the process of member id appears to have exited. The exit is certain
	// if the dialed connection closed, and an immediate redial found no listener or a restarted process.
	// The exit is merely suspected if the companion (a second, idle connection) closed, and a ping then timed
	// out (see "Crash detection" in the package comment). After a suspected exit, OnPeerClosed is called again
	// when the killed process's main connection closes, or OnConnected is called if the process was only slow.
	OnPeerClosed(id raft.NodeID)
	// OnSnapshot is called when a member offers a snapshot, and returns the sink that receives the bytes. If it
	// returns an error, the error is sent to the sender, which retries a few times after ErrBusy and otherwise
	// gives up.
	OnSnapshot(from raft.NodeID, incarnation raft.Incarnation, offer SnapshotOffer) (SnapshotSink, error)
}

// SnapshotOffer describes a snapshot file.
type SnapshotOffer struct {
	// Term is the sender's current term, as in Raft's InstallSnapshot request.
	Term raft.Term
	Meta raft.SnapshotMeta
	// Size is the size of the file in bytes. It must be positive.
	Size int64
	// File identifies the file's contents: two files with the same Meta, Size and File must be identical, so
	// that a transfer can resume where an earlier transfer stopped. A hash of the file's footer is sufficient.
	File uint64
}

// SnapshotSink receives one snapshot transfer. Its methods are called from one goroutine: first Offset, then
// Write for each chunk in order, and finally Commit or Abort (both, if Commit fails). Each sender has at most
// one transfer in progress, but transfers from different senders may overlap. An offer from a later term ends the
// transfers of earlier terms, and reaches the Handler only after their Commit or Abort has returned.
type SnapshotSink interface {
	// Offset returns the number of bytes that earlier transfers of the same file have already stored. The
	// transfer resumes at that offset.
	Offset() int64
	// Write stores the next chunk, and must not retain p. An error aborts the transfer, and is sent to the
	// sender.
	Write(p []byte) error
	// Commit is called after the last chunk. It must verify the file and make it durable, and may take a long
	// time. An error is sent to the sender.
	Commit() error
	// Abort is called if the transfer or Commit failed. The sink may keep the received bytes, so that a later
	// transfer can resume.
	Abort(err error)
}
