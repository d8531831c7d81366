package driver

import (
	"errors"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

// peerHandler implements tcp.Handler. It turns messages from peers (frames) and changes of their connections into
// events for the core, the actor that runs Raft.
type peerHandler struct {
	driver *driver
	// dialled is called with the outcome of each attempt to connect to a peer. The second argument is the peer's
	// reason for refusing the connection, or nil if the peer didn't refuse.
	dialled func(raft.NodeID, *transport.Refusal)

	// receiving allows one incoming snapshot at a time, because two would only compete for the disk.
	receiving sync.Mutex
	backoff   transferBackoff // guarded by receiving
	room      func() room
}

// OnFrame decodes a message from a peer and queues it for the core actor, which runs Raft. For a malformed message
// it returns an error, which closes the connection. OnFrame blocks while the core's queue is full, which applies
// backpressure to this peer's connection only.
func (h *peerHandler) OnFrame(from raft.NodeID, _ raft.Incarnation, f transport.Frame) error {
	ev, err := replica.DecodeFrame(from, f)
	if err != nil {
		h.driver.metrics.Malformed(from)
		return err
	}
	h.driver.lowLoad.Frame(len(f.Payload))
	box := h.driver.mailboxes[replica.ToCore]
	mustDrain, open := box.addWait(ev)
	switch {
	case !open:
		return tcp.ErrClosed
	case !mustDrain:
	case f.More: // more messages follow at once: let the core's goroutine batch them
		box.signal()
	default:
		h.driver.runOrWake(1 << replica.ToCore)
	}
	return nil
}

// OnConnected is called when a connection with a peer is established. It makes Raft resend raft.Announce, which
// identifies this process to the peer, in case the earlier copy was lost. Raft retransmits all other messages by
// itself.
func (h *peerHandler) OnConnected(id raft.NodeID, _ transport.Hello) {
	h.dialled(id, nil)
	h.driver.post(replica.PeerConnectedEvent{Peer: id})
}

// OnUnreachable is called when a peer can't be reached. It tells Raft that messages to the peer were lost, so that
// Raft probes the peer instead of waiting for responses.
func (h *peerHandler) OnUnreachable(id raft.NodeID, err error) {
	var refusal *transport.Refusal
	errors.As(err, &refusal)
	h.dialled(id, refusal)
	h.driver.log.Debug("peer unreachable", "peer", id.String(), "reason", err.Error()) // the transport logs it as a warning
	h.driver.metrics.SendFailures.Inc()
	h.driver.post(replica.PeerUnreachableEvent{Peer: id})
}

// OnPeerClosed reports to Raft that a peer's process has exited.
func (h *peerHandler) OnPeerClosed(id raft.NodeID) {
	h.driver.log.Info("peer process exited", "peer", id.String())
	h.driver.post(replica.PeerClosedEvent{Peer: id})
}

// OnSnapshot accepts a snapshot transfer, and returns the sink to which the transport writes the file. The leader
// sends a snapshot when its log no longer holds the entries that this member needs next. OnSnapshot returns
// tcp.ErrBusy during another transfer, and errDeclined while a snapshot is unlikely to fit.
func (h *peerHandler) OnSnapshot(from raft.NodeID, incarnation raft.Incarnation, offer tcp.SnapshotOffer) (tcp.SnapshotSink, error) {
	if !h.receiving.TryLock() {
		return nil, tcp.ErrBusy
	}
	if !h.backoff.admit(time.Now(), offer.Size, h.room()) {
		h.receiving.Unlock()
		h.driver.noSpaceForSnapshot.Store(uint64(offer.Meta.Last.Index))
		return nil, errDeclined
	}
	done := h.driver.metrics.ReceivingSnapshot(from)
	r, err := h.driver.replica.ReceiveSnapshot(snapshot.Incoming{Last: offer.Meta.Last, Size: offer.Size, Digest: offer.File})
	if err != nil {
		done(err)
		h.backoff.end(time.Now(), offer.Size, err)
		h.receiving.Unlock()
		h.driver.snapshotFailed(offer.Meta.Last.Index, offer.Size, err)
		h.driver.log.Warn("cannot receive a snapshot", "peer", from.String(), "error", err)
		return nil, err
	}
	h.driver.log.Info("receiving snapshot", "peer", from.String(), "last", offer.Meta.Last.String(), "bytes", offer.Size, "offset", r.Offset())
	return &incomingSnapshot{handler: h, from: from, incarnation: incarnation, term: offer.Term, index: offer.Meta.Last.Index, size: offer.Size, receiver: r, done: done}, nil
}

// incomingSnapshot implements tcp.SnapshotSink for one transfer.
type incomingSnapshot struct {
	handler     *peerHandler
	from        raft.NodeID
	incarnation raft.Incarnation
	term        raft.Term
	index       raft.Index
	size        int64
	receiver    *snapshot.Receiver
	done        func(error) // records the end of the transfer in the metrics
	finished    bool
}

func (s *incomingSnapshot) Offset() int64 { return s.receiver.Offset() }

func (s *incomingSnapshot) Write(p []byte) error {
	s.handler.driver.receivedBytes.Add(uint64(len(p)))
	return s.receiver.Write(s.receiver.Offset(), p)
}

// Commit is called after the last byte of the snapshot has arrived. It verifies the file and makes it durable, and
// only then tells Raft that the snapshot can be installed.
func (s *incomingSnapshot) Commit() error {
	if !s.receiver.Done() {
		return snapshot.ErrForeign // the bytes are valid, but the snapshot is incomplete
	}
	meta, err := s.receiver.Finish()
	if err != nil {
		return err
	}
	if err := s.handler.driver.replica.VerifySnapshot(meta.Last); err != nil {
		return err
	}
	if err := s.handler.driver.origin.markCopied(meta.Last.Index); err != nil {
		return err
	}
	s.end(nil)
	s.handler.driver.log.Info("received snapshot", "peer", s.from.String(), "last", meta.Last.String())
	s.handler.driver.post(replica.SnapshotArrivedEvent{
		From: s.from, Incarnation: s.incarnation, Term: s.term, Meta: meta, Bytes: s.receiver.Offset()})
	return nil
}

// Abort keeps the bytes received so far, so that the next transfer can resume after them.
func (s *incomingSnapshot) Abort(err error) {
	s.handler.driver.log.Warn("snapshot transfer failed", "peer", s.from.String(), "error", err)
	s.handler.driver.snapshotFailed(s.index, s.size-s.receiver.Offset(), err)
	_ = s.receiver.Close() // the next transfer verifies the file anyway
	s.end(err)
}

func (s *incomingSnapshot) end(err error) {
	if !s.finished {
		s.finished = true
		s.done(err)
		s.handler.backoff.end(time.Now(), s.size-s.receiver.Offset(), err)
		s.handler.receiving.Unlock()
	}
}

// sendSnapshot sends a snapshot to a peer that needs entries that are no longer in this member's log, and reports
// the outcome to Raft.
func (d *driver) sendSnapshot(order replica.SnapshotOrder) {
	done := d.metrics.SendingSnapshot(order.To)
	unreadable, err := d.streamSnapshot(order)
	done(err)
	switch refusedAgain := d.refusedOffers.note(order.To, err); {
	case refusedAgain:
		select { // Raft repeats the offer as soon as it learns the outcome
		case <-time.After(d.refusedOffers.pause):
		case <-d.stop:
		}
	case err != nil && !errors.Is(err, tcp.ErrClosed):
		d.log.Warn("cannot send snapshot", "peer", order.To.String(), "last", order.Last.String(), "error", err)
	}
	d.post(replica.SnapshotSentEvent{To: order.To, Last: order.Last, OK: err == nil, Unreadable: unreadable})
}

// streamSnapshot sends the snapshot file. unreadable is true if the transfer failed because this member can't
// read its own file.
func (d *driver) streamSnapshot(order replica.SnapshotOrder) (unreadable bool, err error) {
	file, err := d.replica.OpenSnapshot(order.Last)
	if err != nil {
		return !disk.Passing(err), err
	}
	defer file.Close()
	if !d.refusedOffers.has(order.To) {
		d.log.Info("sending snapshot", "peer", order.To.String(), "last", order.Last.String(), "bytes", file.Size())
	}
	offer := tcp.SnapshotOffer{Term: order.Term, Meta: file.Meta(), Size: file.Size(), File: file.Digest()}
	err = d.network.SendSnapshot(d.trusted, order.To, offer, file)
	return file.Failed() != nil, err
}
