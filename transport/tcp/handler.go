package tcp

import (
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// Handler is the driver's side. Its methods are called from the goroutines of
// links. A connection's frames arrive in order, and so does the news about one peer. They may call
// Send, SetPeers and Stats, but not Close, and should only hand things over:
// as long as OnFrame runs, nothing more is read from that peer.
type Handler interface {
	// OnFrame delivers a frame of kind KindRaft, KindForward or
	// KindForwardReply that came over a connection of the member from. The
	// payload belongs to the handler. It returns an error if the frame is
	// malformed or not from that member; the connection is then closed.
	OnFrame(from raft.NodeID, incarnation raft.Incarnation, f transport.Frame) error
	// OnConnected: frames reach the member, directly or through a relay; peer is its Hello.
	OnConnected(id raft.NodeID, peer transport.Hello)
	// OnUnreachable: frames to the member were or will be lost. Their connection has ended, a
	// dial has failed and no other connection remains, or the queue is full (reported once until
	// the queue drains).
	OnUnreachable(id raft.NodeID, err error)
	// OnPeerClosed: the member's process is gone. The link dialled to it ended, and
	// an immediate redial was refused or met another boot. Or it seems to be gone: a
	// killed process that is still being taken apart has a link that ends later, when
	// this is called again; one that was only slow gets another OnConnected.
	OnPeerClosed(id raft.NodeID)
	// OnSnapshot decides on a snapshot that a member offers. The sink takes its
	// bytes. An error is sent to the sender, which gives up; after ErrBusy it
	// tries a few times more.
	OnSnapshot(from raft.NodeID, incarnation raft.Incarnation, offer SnapshotOffer) (SnapshotSink, error)
}

// SnapshotOffer describes a snapshot file.
type SnapshotOffer struct {
	// Term is the sender's, for the InstallSnapshot that follows.
	Term raft.Term
	Meta raft.SnapshotMeta
	// Size of the file in bytes, positive.
	Size int64
	// File names the bytes: two files with the same Meta, Size and File are
	// equal, so that a transfer may go on where another one ended. A hash of
	// the file's footer will do.
	File uint64
}

// SnapshotSink takes one transfer on the receiving side. The calls come from
// one goroutine: Offset once, then Write in order, and at the end either
// Commit or Abort (both, if Commit fails). At most one transfer of a member runs
// at a time; those of different members may overlap.
type SnapshotSink interface {
	// Offset is the number of leading bytes that an earlier transfer of the same
	// offer has brought already.
	Offset() int64
	// Write takes the next bytes. p is only lent. An error ends the transfer and
	// is sent to the sender.
	Write(p []byte) error
	// Commit: all bytes are there; verify them and make them durable. It may
	// take long. An error is sent to the sender.
	Commit() error
	// Abort: the transfer broke, or Commit failed. What has arrived may be kept
	// for the next Offset.
	Abort(err error)
}
