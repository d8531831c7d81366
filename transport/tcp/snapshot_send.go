package tcp

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// SendSnapshot streams a file to a member over a separate connection, and returns nil once the member has
// verified the file and made it durable. If the connection breaks, or stalls while frames take a new path,
// SendSnapshot reconnects and resumes at the offset that the receiver reports. It gives up after SnapshotTriesMax
// consecutive attempts without progress, or when ctx is canceled. The transfer is not rate-limited; heartbeats use
// a different connection.
//
// The error wraps a *transport.Refusal if the receiver refuses the snapshot. Otherwise it is ErrClosed, the
// context's error, an error from reading the file, or the error of the last connection.
func (t *Transport) SendSnapshot(ctx context.Context, to raft.NodeID, offer SnapshotOffer, file io.ReaderAt) error {
	if err := t.begin(); err != nil {
		return err
	}
	defer t.work.Done()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()

	transfer := &transfer{t: t, to: to, offer: offer, file: file, reached: -1}
	pause := newBackoff(&t.config)
	for tries := 0; ; {
		progress, err := transfer.try(ctx)
		if progress {
			tries = 0
			pause.reset()
		}
		tries++
		switch {
		case err == nil:
			return nil
		case t.ctx.Err() != nil:
			return ErrClosed
		case ctx.Err() != nil:
			return ctx.Err()
		case permanent(err) || tries >= t.config.SnapshotTriesMax:
			return fmt.Errorf("tcp: snapshot %v to member %v: %w", offer.Meta.Last, to, err)
		}
		pause.wait(ctx, nil)
	}
}

// transfer is the state of one call of SendSnapshot, which may use several connections in turn.
type transfer struct {
	t       *Transport
	to      raft.NodeID
	offer   SnapshotOffer
	file    io.ReaderAt
	reached int64        // the highest offset that the receiver has reported; initially -1
	silence atomic.Int64 // ping intervals since the receiver's last frame
}

// errFile wraps an error from reading the snapshot file.
type errFile struct{ error }

func (e errFile) Unwrap() error { return e.error }

// permanent reports whether an error would persist on a new connection.
func permanent(err error) bool {
	if refusal, ok := errors.AsType[*transport.Refusal](err); ok {
		return refusal.Code != transport.RefusedBusy
	}
	return errors.As(err, new(errFile))
}

// try opens one connection, and sends the bytes that the receiver lacks. progress is true if the receiver
// reports a higher offset than in any earlier attempt.
func (x *transfer) try(ctx context.Context) (progress bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	x.watchPath(ctx, cancel)
	c, err := x.connect(ctx)
	if err != nil {
		return false, err
	}
	defer c.stream.hangUp()
	defer context.AfterFunc(ctx, func() { c.stream.hangUp() })()
	if err := c.stream.send(transport.AppendFrame(nil, transport.KindSnapshot, appendOffer(nil, x.offer))); err != nil {
		return false, err
	}
	response, err := x.nextResponse(c.stream)
	if err != nil {
		return false, err
	}
	offset, err := decodeAccept(response, x.offer.Size)
	if err != nil {
		return false, err
	}
	progress = offset > x.reached
	x.reached = max(x.reached, offset)
	return progress, x.stream(c.stream, offset)
}

// watchPath calls abandon if the current attempt is stalled, and frames to the receiver have moved to another
// connection since the attempt began. Neither condition suffices: a receiver is silent while it verifies a partial
// file, and a link that keeps reconnecting must not keep interrupting a transfer that works.
func (x *transfer) watchPath(ctx context.Context, abandon func()) {
	l := x.t.link(x.to)
	if l == nil {
		return
	}
	began := l.send.Load()
	stalledPings := int64(x.t.config.ReadTimeout / 2 / x.t.config.PingInterval) // half of the silence that ends other connections
	x.silence.Store(0)
	x.t.work.Go(func() {
		for ticks := time.Tick(x.t.config.PingInterval); ; {
			select {
			case <-ctx.Done():
				return
			case <-ticks:
			}
			if now := l.send.Load(); x.silence.Add(1) > stalledPings && now != nil && now != began {
				abandon()
			}
		}
	})
}

func (x *transfer) connect(ctx context.Context) (*connection, error) {
	if c := x.t.indirect(x.to); c != nil {
		exposed := x.t.exposed(&c.Conn)
		conn, err := x.t.openSideStream(ctx, c)
		if err != nil {
			return nil, err
		}
		return x.t.dialerHandshake(ctx, conn, x.to, "", forSnapshot, exposed)
	}
	failure := fmt.Errorf("tcp: member %v has no address", x.to)
	for _, u := range x.t.route(x.to).Addresses() {
		c, err := x.t.open(ctx, x.to, u, forSnapshot)
		if err == nil {
			return c, nil
		}
		failure = err
	}
	return nil, failure
}

// stream sends the file starting at offset, and waits for the receiver's result. It reads the result
// concurrently, because a refusal can arrive before all chunks are sent.
func (x *transfer) stream(s *stream, offset int64) error {
	result := make(chan error, 1)
	go func() {
		err := x.readResult(s)
		if err != nil {
			s.hangUp() // stop sending chunks
		}
		result <- err
	}()
	err := x.sendChunks(s, offset)
	if err != nil && !errors.Is(err, net.ErrClosed) {
		s.hangUp() // unblock readResult
	}
	resultErr := <-result
	if err == nil || errors.Is(err, net.ErrClosed) || errors.As(resultErr, new(*transport.Refusal)) {
		return resultErr
	}
	return err
}

func (x *transfer) sendChunks(s *stream, offset int64) error {
	data := make([]byte, chunkBytesMax)
	var header, frame []byte
	for offset < x.offer.Size {
		part := data[:min(chunkBytesMax, x.offer.Size-offset)]
		if n, err := x.file.ReadAt(part, offset); n < len(part) {
			return errFile{fmt.Errorf("read at %d: %w", offset, err)}
		}
		header = appendChunkHeader(header[:0], offset)
		frame = transport.AppendFrame(frame[:0], transport.KindSnapshot, header, part)
		if err := s.send(frame); err != nil {
			return err
		}
		offset += int64(len(part))
	}
	return nil
}

// nextResponse returns the payload of the receiver's next frame, skipping pings. It returns a refusal as an
// error.
func (x *transfer) nextResponse(s *stream) ([]byte, error) {
	for {
		f, err := s.reader.NextOf(transport.KindSnapshot, transport.KindPing, transport.KindRefusal)
		x.silence.Store(0)
		switch {
		case err != nil:
			return nil, err
		case f.Kind == transport.KindSnapshot:
			return f.Payload, nil
		case f.Kind == transport.KindRefusal:
			return nil, refusalIn(f)
		}
	}
}

func (x *transfer) readResult(s *stream) error {
	response, err := x.nextResponse(s)
	if err == nil && (len(response) != 1 || response[0] != snapshotDone) {
		err = fmt.Errorf("snapshot result: %w: %d bytes", transport.ErrMalformed, len(response))
	}
	return err
}
