package rpc

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

const grpcType = "application/grpc"

// grpcSubtype reports whether a content type denotes gRPC, and returns its subtype, such as "proto" for
// application/grpc+proto. application/grpc-web is a different protocol, and does not match.
func grpcSubtype(contentType string) (subtype string, ok bool) {
	rest, ok := strings.CutPrefix(contentType, grpcType)
	switch {
	case !ok || rest == "":
		return "", ok
	case rest[0] == '+' || rest[0] == ';':
		return rest[1:], true
	}
	return "", false
}

// callHeader holds the parsed gRPC headers of a call.
type callHeader struct {
	subtype  string
	encoding string    // compression algorithm
	deadline time.Time // zero if the call has no timeout
	metadata metadata.MD
	ctx      context.Context // the connection's context, with the metadata added
	memo     *any            // see DirectCall.Memo
}

// readCallHeader parses a call's headers. Like grpc-go, it omits the protocol's own headers from the metadata.
func readCallHeader(h *header, subtype string) (k callHeader, err error) {
	k.subtype, k.metadata = subtype, make(metadata.MD, len(h.fields)+1)
	k.metadata[":authority"] = []string{h.authority}
	for _, f := range h.fields {
		switch f.Name {
		case "grpc-timeout":
			if err := k.setTimeout(f.Value); err != nil {
				return k, err
			}
		case "grpc-encoding":
			k.encoding = f.Value
		case "te", "host", "grpc-message-type", "grpc-message", "grpc-status":
		default:
			value, err := decodeField(f)
			if err != nil {
				return k, status.Errorf(codes.Internal, "malformed binary metadata in header %q: %v", f.Name, err)
			}
			k.metadata[f.Name] = append(k.metadata[f.Name], value)
		}
	}
	return k, nil
}

// headerCache holds the parsed headers of the connection's previous call. A client's calls rarely differ in more than
// path and timeout, and HPACK returns the same strings for repeated fields, so the comparison is cheap.
type headerCache struct {
	authority string
	fields    []hpack.HeaderField // without the timeout
	call      callHeader          // without the deadline; its metadata is read-only
}

// find returns the cached metadata if the headers equal those of the previous request, apart from path and timeout.
func (c *headerCache) find(h *header) (k callHeader, ok bool) {
	if c.authority != h.authority {
		return k, false
	}
	timeout, rest := "", c.fields
	for _, f := range h.fields {
		switch {
		case f.Name == "grpc-timeout":
			timeout = f.Value
		case len(rest) == 0 || rest[0].Name != f.Name || rest[0].Value != f.Value:
			return k, false
		default:
			rest = rest[1:]
		}
	}
	k = c.call
	return k, len(rest) == 0 && len(c.fields) > 0 && k.setTimeout(timeout) == nil
}

func (c *headerCache) keep(h *header, k callHeader) {
	c.authority, c.fields, c.call = h.authority, slices.DeleteFunc(slices.Clone(h.fields), func(f hpack.HeaderField) bool { return f.Name == "grpc-timeout" }), k
	c.call.deadline = time.Time{}
}

// setTimeout sets the deadline from a grpc-timeout value. An empty value means no deadline.
func (k *callHeader) setTimeout(text string) error {
	if text == "" {
		return nil
	}
	timeout, err := readTimeout(text)
	if err != nil {
		return status.Errorf(codes.Internal, "malformed grpc-timeout: %v", err)
	}
	k.deadline = time.Now().Add(timeout)
	return nil
}

// timeoutUnits maps the unit suffixes of grpc-timeout to durations: "100m" is 100 milliseconds.
var timeoutUnits = [256]time.Duration{
	'H': time.Hour, 'M': time.Minute, 'S': time.Second, 'm': time.Millisecond, 'u': time.Microsecond, 'n': time.Nanosecond,
}

// readTimeout parses a grpc-timeout value: at most eight digits, followed by a unit.
func readTimeout(text string) (time.Duration, error) {
	if len(text) < 2 || len(text) > 9 {
		return 0, fmt.Errorf("%q must be one to eight digits and a unit", text)
	}
	unit := timeoutUnits[text[len(text)-1]]
	if unit == 0 {
		return 0, fmt.Errorf("%q must end in one of the units H, M, S, m, u and n", text)
	}
	n, err := strconv.ParseUint(text[:len(text)-1], 10, 32)
	if err != nil {
		return 0, errors.New("not a number")
	}
	if n > uint64(math.MaxInt64/unit) {
		return math.MaxInt64, nil
	}
	return time.Duration(n) * unit, nil
}

// binarySuffix marks the names of metadata fields whose values are base64-encoded bytes.
const binarySuffix = "-bin"

func decodeField(f hpack.HeaderField) (string, error) {
	if !strings.HasSuffix(f.Name, binarySuffix) {
		return f.Value, nil
	}
	value, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(f.Value, "=")) // padding is optional
	return string(value), err
}

// appendMetadata appends a handler's metadata to fields. It skips names that the protocol reserves.
func appendMetadata(fields []hpack.HeaderField, md metadata.MD) []hpack.HeaderField {
	if len(md) == 0 {
		return fields
	}
	for name, values := range md {
		if reserved(name) {
			continue
		}
		for _, v := range values {
			if strings.HasSuffix(name, binarySuffix) {
				v = base64.RawStdEncoding.EncodeToString([]byte(v))
			}
			fields = append(fields, hpack.HeaderField{Name: name, Value: v})
		}
	}
	return fields
}

func reserved(name string) bool {
	switch name {
	case "", "content-type", "user-agent", "te", "grpc-message-type", "grpc-encoding", "grpc-message", "grpc-status", "grpc-timeout":
		return true
	}
	return name[0] == ':'
}
