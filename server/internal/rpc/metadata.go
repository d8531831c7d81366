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

// grpcSubtype reports whether a content type is gRPC's, and returns what follows in it:
// "proto" of application/grpc+proto. (application/grpc-web is another protocol.)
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

// callHeader is what gRPC's fields say about a call.
type callHeader struct {
	subtype  string
	encoding string    // of compressed messages
	deadline time.Time // zero: none
	metadata metadata.MD
	ctx      context.Context // the connection's, with the metadata
	memo     *any            // see DirectCall.Memo
}

// readCallHeader reads the fields of a call. Those that no handler needs are left out of
// its metadata, by grpc-go's rules.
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

// headerCache has what the last call's header meant. A client's calls rarely differ in more than
// path and timeout, and header compression gives them the same strings.
type headerCache struct {
	authority string
	fields    []hpack.HeaderField // without the timeout
	call      callHeader          // without the deadline; nobody changes its metadata
}

// find returns what a header means, if the last one was the same.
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

// setTimeout sets the deadline; "": none.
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

// timeoutUnits are those of grpc-timeout: "100m" is a tenth of a second.
var timeoutUnits = [256]time.Duration{
	'H': time.Hour, 'M': time.Minute, 'S': time.Second, 'm': time.Millisecond, 'u': time.Microsecond, 'n': time.Nanosecond,
}

// readTimeout reads at most eight digits and a unit.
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

// binarySuffix is the end of the names of fields whose values are bytes, in base64.
const binarySuffix = "-bin"

func decodeField(f hpack.HeaderField) (string, error) {
	if !strings.HasSuffix(f.Name, binarySuffix) {
		return f.Value, nil
	}
	value, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(f.Value, "=")) // padding is optional
	return string(value), err
}

// appendMetadata adds a handler's metadata to a header. Fields of the protocol itself are
// left out.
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
