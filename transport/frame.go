package transport

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
)

// Errors that the decoders return. After either error the connection must be closed, because the
// start of the next frame is unknown.
var (
	// ErrMalformed means that the input is not a valid encoding in this protocol version.
	ErrMalformed = errors.New("transport: malformed")
	// ErrTruncated means that the input ends in the middle of a frame.
	ErrTruncated = errors.New("transport: truncated frame")
)

// FrameHeaderBytes is the size of the header that precedes each payload. All integers are
// little-endian.
//
//	0         4      5       6          8         12
//	├─────────┼──────┼───────┼──────────┼─────────┼───────────┐
//	│ length  │ kind │ flags │ reserved │  CRC    │ payload   │
//	│ u32     │ u8   │ u8    │ u16      │  u32    │ length B  │
//	└─────────┴──────┴───────┴──────────┴─────────┴───────────┘
//
// length is the size of the payload alone. flags and reserved are zero in version 1. CRC is the
// CRC-32C of the first eight header bytes and the payload, so it also detects a corrupt kind or
// length.
const FrameHeaderBytes = 12

// crcOffset is the offset of the CRC in the header, and the number of header bytes that the CRC
// covers.
const crcOffset = 8

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// AppendFrame appends one frame whose payload is the concatenation of parts. It panics if the kind
// is unknown or the payload exceeds kind.PayloadMax(). Callers must have limited the size of client
// requests beforehand.
func AppendFrame(dst []byte, kind Kind, parts ...[]byte) []byte {
	dst, start := beginFrame(dst, kind)
	for _, part := range parts {
		dst = append(dst, part...)
	}
	return endFrame(dst, start)
}

// beginFrame appends a placeholder header, and returns the header's offset. The caller appends the
// payload and then calls endFrame, which completes the header. A payload can thus be encoded in
// place, without a copy.
func beginFrame(dst []byte, kind Kind) (frame []byte, start int) {
	if kind == 0 || kind >= kindEnd {
		panic(fmt.Sprintf("transport: frame of unknown kind %d", kind))
	}
	return append(dst, 0, 0, 0, 0, byte(kind), 0, 0, 0, 0, 0, 0, 0), len(dst)
}

// endFrame completes the header at dst[start:]. The payload consists of the remainder of dst, followed by rest.
func endFrame(dst []byte, start int, rest ...[]byte) []byte {
	header, payload := dst[start:start+FrameHeaderBytes], dst[start+FrameHeaderBytes:]
	kind, length := Kind(header[4]), len(payload)
	for _, part := range rest {
		length += len(part)
	}
	if length > kind.PayloadMax() {
		panic(fmt.Sprintf("transport: %v frame of %d bytes, at most %d fit", kind, length, kind.PayloadMax()))
	}
	binary.LittleEndian.PutUint32(header, uint32(length))
	crc := frameCRC(header, payload)
	for _, part := range rest {
		crc = crc32.Update(crc, castagnoli, part)
	}
	binary.LittleEndian.PutUint32(header[crcOffset:], crc)
	return dst
}

func frameCRC(header, payload []byte) uint32 {
	return crc32.Update(crc32.Checksum(header[:crcOffset], castagnoli), castagnoli, payload)
}

// DecodeFrame decodes the first frame in b, and returns the remaining bytes. The payload aliases b.
// The error is ErrTruncated if b ends within the frame, and wraps ErrMalformed if the frame is
// invalid.
func DecodeFrame(b []byte) (f Frame, rest []byte, err error) {
	if len(b) < FrameHeaderBytes {
		return Frame{}, nil, ErrTruncated
	}
	kind, length, err := parseHeader(b[:FrameHeaderBytes])
	if err != nil {
		return Frame{}, nil, err
	}
	if len(b)-FrameHeaderBytes < length {
		return Frame{}, nil, ErrTruncated
	}
	end := FrameHeaderBytes + length
	payload := b[FrameHeaderBytes:end:end]
	if err := checkCRC(b[:FrameHeaderBytes], payload); err != nil {
		return Frame{}, nil, err
	}
	return Frame{Kind: kind, Payload: payload}, b[end:], nil
}

// KindOf returns the kind of an encoded frame without validating it. The frame must come from
// AppendFrame or AppendMessageFrame.
func KindOf(frame []byte) Kind { return Kind(frame[4]) }

// The first two bytes of a TLS handshake. They could also begin a valid frame length, so
// parseHeader uses them only to explain a header that is invalid for another reason.
const (
	tlsHandshake = 0x16
	tlsMajor     = 3
)

// parseHeader decodes a frame header, and validates every field except the CRC.
func parseHeader(header []byte) (kind Kind, length int, err error) {
	kind = Kind(header[4])
	flags := header[5] != 0 || header[6] != 0 || header[7] != 0
	n := binary.LittleEndian.Uint32(header)
	switch {
	case string(header[:5]) == "HTTP/":
		return 0, 0, fmt.Errorf("%w: received a response over HTTP, from a member that doesn't take part yet or from another program; a proxy between peers must forward TCP, not HTTP", ErrMalformed)
	case header[0] == tlsHandshake && header[1] == tlsMajor && (kind == 0 || kind >= kindEnd || flags):
		return 0, 0, fmt.Errorf("%w: received a TLS handshake: this member's peer URLs use http, but the peer dialed https", ErrMalformed)
	case kind == 0 || kind >= kindEnd:
		return 0, 0, fmt.Errorf("%w: frame kind %d", ErrMalformed, kind)
	case flags:
		return 0, 0, fmt.Errorf("%w: frame flags %x", ErrMalformed, header[5:8])
	case n > math.MaxInt32 || int(n) > kind.PayloadMax():
		return 0, 0, fmt.Errorf("%w: %v frame of %d bytes, at most %d allowed", ErrMalformed, kind, n, kind.PayloadMax())
	}
	return kind, int(n), nil
}

func checkCRC(header, payload []byte) error {
	stored, computed := binary.LittleEndian.Uint32(header[crcOffset:]), frameCRC(header, payload)
	if stored != computed {
		return fmt.Errorf("%w: frame CRC %08x, computed %08x", ErrMalformed, stored, computed)
	}
	return nil
}
