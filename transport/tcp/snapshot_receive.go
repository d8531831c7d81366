package tcp

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// lingerTime bounds how long the receiver reads and discards chunks after it has refused a snapshot.
const lingerTime = 2 * time.Second

// ErrBusy may be returned by Handler.OnSnapshot to make the sender retry later.
var ErrBusy = errors.New("tcp: another snapshot is being received")

// serveSnapshot receives a snapshot on an accepted connection. It first waits until the sending process
// is confirmed to be the member that it claims to be, and not a duplicate.
func (t *Transport) serveSnapshot(s *stream, peer transport.Hello) error {
	s.timed.read, s.timed.write = t.config.SnapshotTimeout, t.config.SnapshotTimeout
	if err := t.awaitConfirmed(&peer); err != nil {
		return t.refuseSnapshot(s, err)
	}
	defer t.inbounds.admitSnapshot(peer.From, s.conn)()
	if l := t.link(peer.From); l != nil {
		s.countInto(&l.stats)
	}
	return t.receiveSnapshot(s, peer)
}

// receiveSnapshot is the receiving half of a snapshot stream. Once it has a sink, it always finishes with a
// successful Commit or with one call of Abort. A failed Commit is followed by Abort.
func (t *Transport) receiveSnapshot(s *stream, peer transport.Hello) error {
	f, err := s.reader.NextOf(transport.KindSnapshot)
	if err != nil {
		return err
	}
	offer, err := decodeOffer(f.Payload)
	if err != nil {
		return err
	}
	end, err := t.beginReceiving(peer.From)
	if err != nil {
		return t.refuseSnapshot(s, err)
	}
	defer end()
	sink, err := t.config.Handler.OnSnapshot(peer.From, peer.Incarnation, offer)
	if err != nil {
		return t.refuseSnapshot(s, err)
	}
	offset := sink.Offset()
	if offset < 0 || offset > offer.Size {
		panic(fmt.Sprintf("tcp: snapshot sink at offset %d of %d", offset, offer.Size))
	}
	if err := s.send(transport.AppendFrame(nil, transport.KindSnapshot, appendAccept(nil, offset))); err != nil {
		sink.Abort(err)
		return err
	}
	stopPings := keepAlive(s, t.config.PingInterval)
	local, err := t.receiveChunks(s, sink, offer, offset)
	stopPings()
	switch {
	case err == nil:
		return s.send(transport.AppendFrame(nil, transport.KindSnapshot, []byte{snapshotDone}))
	case local:
		return t.refuseSnapshot(s, err)
	}
	return err
}

// beginReceiving waits until the same sender's previous transfer has finished. admitSnapshot has closed that
// transfer's connection, but its buffered chunks must not be written concurrently with the new transfer's
// chunks. If the wait times out, for example during a slow Commit, beginReceiving returns ErrBusy.
func (t *Transport) beginReceiving(from raft.NodeID) (end func(), err error) {
	timeout := time.NewTimer(t.config.HandshakeTimeout)
	defer timeout.Stop()
	in := t.inbounds
	for {
		in.mu.Lock()
		earlier := in.receiving[from]
		if earlier == nil {
			done := make(chan struct{})
			in.receiving[from] = done
			in.mu.Unlock()
			return func() { in.endReceiving(from, done) }, nil
		}
		in.mu.Unlock()
		select {
		case <-earlier:
		case <-timeout.C:
			return nil, ErrBusy
		case <-t.ctx.Done():
			return nil, ErrClosed
		}
	}
}

func (in *inbounds) endReceiving(from raft.NodeID, done chan struct{}) {
	in.mu.Lock()
	defer in.mu.Unlock()
	delete(in.receiving, from)
	close(done)
}

// receiveChunks writes all chunks of a snapshot to the sink, and commits the sink. After an error, the
// result local is true if the sink failed, and false if the connection did. The caller must send a
// sink's error to the sender.
func (t *Transport) receiveChunks(s *stream, sink SnapshotSink, offer SnapshotOffer, offset int64) (local bool, err error) {
	defer func() {
		if err != nil {
			sink.Abort(err)
		}
	}()
	for offset < offer.Size {
		f, err := s.reader.NextOf(transport.KindSnapshot)
		if err != nil {
			return false, err
		}
		data, err := decodeChunk(f.Payload, offset, offer.Size)
		if err != nil {
			return false, err
		}
		if err := sink.Write(data); err != nil {
			return true, err
		}
		offset += int64(len(data))
	}
	return true, sink.Commit()
}

func (t *Transport) refuseSnapshot(s *stream, why error) error {
	code := transport.RefusedSnapshot
	if errors.Is(why, ErrBusy) {
		code = transport.RefusedBusy
	}
	err := s.send(refusalFrame(&transport.Refusal{Code: code, Reason: why.Error()}))
	// Closing a connection with unread bytes sends a TCP reset, which may make the sender lose the refusal.
	// Discard incoming bytes until the sender has read the refusal and closed the connection.
	s.timed.until = time.Now().Add(lingerTime)
	_, _ = io.Copy(io.Discard, &s.timed) // the refusal is the error to report
	return errors.Join(why, err)
}
