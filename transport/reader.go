package transport

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"slices"
)

const (
	// readBufferBytes lets one system call fetch many small frames.
	readBufferBytes = 64 << 10
	// trustedBytes is the initial limit on what the Reader allocates on the basis of a length field
	// alone. The buffer for a longer payload grows as data arrives, so that a 12-byte header from an
	// untrusted sender cannot cause a 64 MiB allocation. Once a stream has delivered more than
	// trustedBytes in valid frames, the limit is the number of bytes delivered so far.
	trustedBytes = 1 << 20
)

// Reader reads frames from a byte stream. It is not safe for concurrent use.
type Reader struct {
	buffered *bufio.Reader
	header   [FrameHeaderBytes]byte
	received uint64
}

// NewReader returns a Reader of the stream.
func NewReader(stream io.Reader) *Reader {
	return &Reader{buffered: bufio.NewReaderSize(stream, readBufferBytes)}
}

// Next returns the next frame, whatever its kind.
func (r *Reader) Next() (Frame, error) { return r.NextOf() }

// NextOf returns the next frame, which must have one of the given kinds. Without arguments, it
// accepts any kind. A frame of another kind fails with ErrMalformed before its payload is read, so
// an unknown sender cannot send 64 MiB ahead of its Hello. The payload is newly allocated, and the
// caller owns it.
//
// The error is io.EOF if the stream ends between frames, ErrTruncated if it ends within a frame,
// and ErrMalformed if the frame is invalid. Any other error comes from the stream. The Reader must
// not be used after an error.
func (r *Reader) NextOf(kinds ...Kind) (Frame, error) {
	if _, err := io.ReadFull(r.buffered, r.header[:]); err != nil {
		return Frame{}, truncated(err)
	}
	kind, length, err := parseHeader(r.header[:])
	if err != nil {
		return Frame{}, err
	}
	if len(kinds) != 0 && !slices.Contains(kinds, kind) {
		return Frame{}, fmt.Errorf("%w: unexpected %v frame", ErrMalformed, kind)
	}
	payload, err := r.readPayload(length)
	if err != nil {
		return Frame{}, err
	}
	if err := checkCRC(r.header[:], payload); err != nil {
		return Frame{}, err
	}
	r.received += uint64(FrameHeaderBytes + length)
	return Frame{Kind: kind, Payload: payload}, nil
}

// Buffered returns the number of bytes that have been read from the stream but not yet returned in
// a frame.
func (r *Reader) Buffered() int { return r.buffered.Buffered() }

// Received returns the total size of the frames returned so far.
func (r *Reader) Received() uint64 { return r.received }

func (r *Reader) readPayload(length int) ([]byte, error) {
	if length == 0 {
		return nil, nil
	}
	payload := make([]byte, min(uint64(length), max(trustedBytes, r.received)))
	for filled := 0; ; {
		n, err := io.ReadFull(r.buffered, payload[filled:])
		if err != nil {
			return nil, insideFrame(err)
		}
		if filled += n; filled == length {
			return payload, nil
		}
		grown := make([]byte, min(length, 2*filled))
		copy(grown, payload)
		payload = grown
	}
}

func truncated(err error) error {
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return ErrTruncated
	}
	return err
}

// insideFrame converts any end of stream into ErrTruncated. It is used after a header has been
// read, when even a clean io.EOF means that the payload is missing.
func insideFrame(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return ErrTruncated
	}
	return err
}
