package grpcclient

import (
	"bytes"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// requestHeaders makes the headers of calls. Those of one method are the same bytes each time, as long as nothing new
// entered the table that both sides keep, so they are made once.
type requestHeaders struct {
	encoder *hpack.Encoder
	text    bytes.Buffer
	fields  []hpack.HeaderField // but for the path
	blocks  map[string][]byte
}

func (h *requestHeaders) init(o Options) {
	scheme := "http"
	if o.TLS != nil {
		scheme = "https"
	}
	authority := o.Address
	if o.Network == "unix" {
		authority = "localhost"
	}
	for _, field := range [][2]string{{":method", "POST"}, {":scheme", scheme}, {":authority", authority},
		{"content-type", "application/grpc"}, {"user-agent", "holdfast-bench"}, {"te", "trailers"}, {"token", o.Token}} {
		if field[1] != "" {
			h.fields = append(h.fields, hpack.HeaderField{Name: field[0], Value: field[1]})
		}
	}
	h.encoder = hpack.NewEncoder(&h.text)
	h.blocks = map[string][]byte{}
}

// block returns the compressed headers of a call. They are valid until the next call of block, and must be sent in the
// order of their creation.
func (h *requestHeaders) block(method string) []byte {
	if known, ok := h.blocks[method]; ok {
		return known
	}
	h.text.Reset()
	same := h.write(h.fields[0])
	same = h.write(hpack.HeaderField{Name: ":path", Value: method}) && same
	for _, field := range h.fields[1:] {
		same = h.write(field) && same
	}
	if same {
		h.blocks[method] = bytes.Clone(h.text.Bytes())
	} else {
		clear(h.blocks) // what entered the table has shifted the rest
	}
	return h.text.Bytes()
}

// write reports whether the field stands in the table as a whole: then its first bit is set (RFC 7541 §6.1).
func (h *requestHeaders) write(field hpack.HeaderField) (indexed bool) {
	at := h.text.Len()
	if err := h.encoder.WriteField(field); err != nil {
		panic(err) // a bytes.Buffer takes everything
	}
	return h.text.Bytes()[at]&0x80 != 0
}

// resize follows the server's setting for the table.
func (h *requestHeaders) resize(size uint32) {
	h.encoder.SetMaxDynamicTableSizeLimit(size)
	clear(h.blocks)
}

// headers holds the fields of a response's headers or trailers that the client uses.
type headers struct {
	httpStatus, grpcStatus, message string
}

func (h *headers) field(f hpack.HeaderField) {
	switch f.Name {
	case ":status":
		h.httpStatus = f.Value
	case "grpc-status":
		h.grpcStatus = f.Value
	case "grpc-message":
		h.message = f.Value
	}
}

// refuses reports whether these first headers are of a server that doesn't speak gRPC.
func (h *headers) refuses() bool {
	return h.httpStatus != "200" && !strings.HasPrefix(h.httpStatus, "1")
}

// err is the call's outcome, after its last frame.
func (h *headers) err() error {
	if h.grpcStatus == "0" {
		return nil
	}
	if h.grpcStatus == "" {
		if h.httpStatus != "" && h.refuses() {
			return fmt.Errorf("the server responded with HTTP status %s; it is not a gRPC server", h.httpStatus)
		}
		return errNoStatus
	}
	code, err := strconv.ParseUint(h.grpcStatus, 10, 32)
	if err != nil {
		return fmt.Errorf("invalid gRPC status %q", h.grpcStatus)
	}
	message, err := url.PathUnescape(h.message)
	if err != nil {
		message = h.message
	}
	return status.Error(codes.Code(code), message)
}
