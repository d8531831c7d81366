package rpc

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// shortHeader decodes headers that arrive in one short frame, as nearly all do once the HPACK table has the client's
// fields. It accepts the same requests as the framer, but reuses its memory, and validates only the fields that differ
// from the previous header: typically the path and the timeout.
type shortHeader struct {
	// block is the encoding of fields if each of its bytes is an index (RFC 7541 §6.1), and otherwise empty. Such a block
	// changes no table, so the same bytes mean the same fields until another block arrives.
	block []byte
	// fields holds the previous header's fields, which are all valid. The next header overwrites them one by one.
	fields []hpack.HeaderField

	// The state while a block is decoded.
	emit              func(hpack.HeaderField) // allocated once
	room, trailerRoom int64                   // bytes left until the limit; negative if it is exceeded
	invalid           bool

	frame   http2.MetaHeadersFrame // the result of readFrame
	headers http2.HeadersFrame
}

// shortBytesMax is the largest block that shortHeader decodes.
const shortBytesMax = 64

// readFrame reads the next frame. The frame is valid until the next call.
func (c *conn) readFrame() (http2.Frame, error) {
	h, err := c.frames.ReadFrameHeader()
	if err != nil {
		return nil, err
	}
	if h.Type != http2.FrameHeaders {
		return c.frames.ReadFrameForHeader(h)
	}
	if !h.Flags.Has(http2.FlagHeadersEndHeaders) || c.in.Buffered() < int(h.Length) {
		// No other frame can pass an unfinished header (§4.3), and its fragments hold memory.
		defer time.AfterFunc(c.server.HandshakeTimeout, c.dropUnfinished).Stop()
	}
	s := &c.short
	if h.StreamID == 0 || h.Flags&^http2.FlagHeadersEndStream != http2.FlagHeadersEndHeaders || h.Length == 0 || h.Length > shortBytesMax {
		s.block = s.block[:0]
		return c.frames.ReadFrameForHeader(h)
	}
	block, err := c.in.Peek(int(h.Length))
	if err != nil {
		return nil, err
	}
	if !bytes.Equal(block, s.block) && s.decode(block, c.frames) != nil {
		return nil, http2.ConnectionError(http2.ErrCodeCompression)
	}
	_, _ = c.in.Discard(len(block)) // the bytes are buffered
	if s.invalid {
		return nil, streamError(h.StreamID, http2.ErrCodeProtocol)
	}
	s.headers.FrameHeader = h
	s.frame = http2.MetaHeadersFrame{HeadersFrame: &s.headers, Fields: s.fields, Truncated: s.truncated()}
	return &s.frame, nil
}

// decode decodes a block with the framer's HPACK table and size limit.
func (s *shortHeader) decode(block []byte, framer *http2.Framer) error {
	decoder := framer.ReadMetaHeaders
	if s.emit == nil {
		s.emit = func(f hpack.HeaderField) {
			s.add(f)
			decoder.SetEmitEnabled(!s.invalid && !s.truncated())
		}
	}
	s.block, s.fields, s.invalid = s.block[:0], s.fields[:0], false
	s.room, s.trailerRoom = int64(framer.MaxHeaderListSize), int64(framer.MaxHeaderListSize)
	if !slices.ContainsFunc(block, func(b byte) bool { return b <= 0x80 || b == 0xff }) {
		s.block = append(s.block, block...)
	}
	decoder.SetEmitEnabled(true)
	decoder.SetMaxStringLength(int(framer.MaxHeaderListSize))
	decoder.SetEmitFunc(s.emit)
	if _, err := decoder.Write(block); err != nil {
		return err
	}
	clear(s.fields[len(s.fields):cap(s.fields)])
	return decoder.Close()
}

func (s *shortHeader) truncated() bool { return s.room < 0 || s.trailerRoom < 0 }

// add validates the next field (RFC 9113 §8.2.1, §8.3) and counts its size (§6.5.2).
func (s *shortHeader) add(f hpack.HeaderField) {
	n := len(s.fields)
	repeated := n < cap(s.fields) && f.Name != "" && s.fields[:n+1][n] == f
	misplaced := f.IsPseudo() && slices.ContainsFunc(s.fields, func(g hpack.HeaderField) bool { return !g.IsPseudo() || g.Name == f.Name })
	if s.invalid = misplaced || !repeated && !validField(f); s.invalid {
		return
	}
	if f.Name == "trailer" { // the framer counts each announced trailer as a field, against a separate limit
		commas := strings.Count(f.Value, ",")
		s.trailerRoom -= int64(len(f.Value)-commas) + int64(commas+1)*int64(hpack.HeaderField{}.Size())
	} else {
		s.room -= int64(f.Size())
	}
	if !s.truncated() {
		s.fields = append(s.fields, f)
	}
}

// validField reports whether a request may have the field.
func validField(f hpack.HeaderField) bool {
	switch f.Name {
	case ":method", ":scheme", ":authority", ":path", ":protocol":
	default:
		if !httpguts.ValidHeaderFieldName(f.Name) || f.Name != strings.ToLower(f.Name) {
			return false
		}
	}
	return httpguts.ValidHeaderFieldValue(f.Value)
}
