package rpc

import (
	"net/http"
	"strconv"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// headerFieldsMax limits the fields of a request. A gRPC client sends about ten, and a browser one more for each cookie.
const headerFieldsMax = 500

// header holds a request's headers.
type header struct {
	method, scheme, authority, path string
	length                          int64 // content-length, or -1 if absent
	fields                          []hpack.HeaderField
}

// perConnection reports whether a field belongs to HTTP/1.1 and is forbidden in HTTP/2 (§8.2.2).
func perConnection(name string) bool {
	return name == "connection" || name == "proxy-connection" || name == "keep-alive" || name == "transfer-encoding" || name == "upgrade"
}

// readHeader extracts the pseudo-headers, and applies the rules for requests that the framer does not check. A
// malformed request is a stream error (§8.1.1).
func readHeader(f *http2.MetaHeadersFrame) (h header, err error) {
	malformed := func() (header, error) { return h, streamError(f.StreamID, http2.ErrCodeProtocol) }
	for _, field := range f.PseudoFields() {
		switch field.Name {
		case ":method":
			h.method = field.Value
		case ":scheme":
			h.scheme = field.Value
		case ":authority":
			h.authority = field.Value
		case ":path":
			h.path = field.Value
		default:
			return malformed() // :protocol requires extended CONNECT, which is not offered (RFC 8441)
		}
	}
	if h.method == "" || h.scheme == "" || h.path == "" { // §8.3.1; CONNECT, which has no path, isn't served
		return malformed()
	}
	h.length, h.fields = -1, f.RegularFields()
	for _, field := range h.fields {
		switch field.Name {
		case "te":
			if field.Value != "trailers" { // §8.2.2
				return malformed()
			}
		case "host":
			if h.authority == "" {
				h.authority = field.Value
			}
		case "content-length":
			if h.length, err = strconv.ParseInt(field.Value, 10, 64); err != nil || h.length < 0 {
				return malformed()
			}
		default:
			if perConnection(field.Name) {
				return malformed()
			}
		}
	}
	return h, nil
}

// open starts a stream as a gRPC call or as a plain HTTP request, according to its content type.
func (c *conn) open(f *http2.MetaHeadersFrame) error {
	if f.Truncated || len(f.Fields) > headerFieldsMax {
		c.refuse(f, http.StatusRequestHeaderFieldsTooLarge,
			status.Newf(codes.ResourceExhausted, "holdfast: the request's header exceeds the limit of %d bytes or %d fields", c.server.HeaderBytesMax, headerFieldsMax))
		return nil
	}
	h, err := readHeader(f)
	if err != nil {
		return err
	}
	for _, field := range h.fields {
		if field.Name == "content-type" {
			if subtype, ok := grpcSubtype(field.Value); ok {
				return c.openCall(f, &h, subtype)
			}
		}
	}
	if c.client.Web == nil {
		c.refuse(f, http.StatusUnsupportedMediaType, status.New(codes.InvalidArgument, "this address serves only gRPC: the content type must be application/grpc"))
		return nil
	}
	return c.openWeb(f, &h)
}

// refuse rejects a request with an HTTP status and a gRPC status, without calling a handler.
func (c *conn) refuse(f *http2.MetaHeadersFrame, httpStatus int, st *status.Status) {
	s := &stream{ended: f.StreamEnded()}
	c.add(s, f)
	s.respond(append([]hpack.HeaderField{
		{Name: ":status", Value: strconv.Itoa(httpStatus)}, {Name: "content-type", Value: grpcType},
	}, statusFields(st)...), true)
}
