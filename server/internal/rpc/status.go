package rpc

import (
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"

	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// A call's status is sent in the trailers, after the last message:
//
//	grpc-status: 5
//	grpc-message: etcdserver: requested lease not found
//	grpc-status-details-bin: the status as a protobuf, if it has details

// succeeded holds the trailers of a successful call.
var succeeded = []hpack.HeaderField{{Name: "grpc-status", Value: "0"}}

// statusOf converts a handler's error to a gRPC status.
func statusOf(err error) *status.Status {
	if st, ok := status.FromError(err); ok {
		return st
	}
	return status.FromContextError(err) // Unknown for all other errors
}

func statusFields(st *status.Status) []hpack.HeaderField {
	fields := []hpack.HeaderField{{Name: "grpc-status", Value: strconv.Itoa(int(st.Code()))}}
	if st.Message() != "" {
		fields = append(fields, hpack.HeaderField{Name: "grpc-message", Value: percentEncode(st.Message())})
	}
	if p := st.Proto(); len(p.GetDetails()) > 0 {
		if encoded, err := proto.Marshal(p); err == nil { // otherwise the client still gets the code and the message
			fields = append(fields, hpack.HeaderField{Name: "grpc-status-details-bin", Value: base64.RawStdEncoding.EncodeToString(encoded)})
		}
	}
	return fields
}

// percentEncode encodes text for grpc-message. Each byte of its UTF-8 encoding that is not printable ASCII, and the
// percent sign, becomes %XX.
func percentEncode(text string) string {
	plain := func(b byte) bool { return b >= ' ' && b <= '~' && b != '%' }
	text = strings.ToValidUTF8(text, "\uFFFD")
	var out strings.Builder
	for i := range len(text) {
		if plain(text[i]) {
			out.WriteByte(text[i])
		} else {
			fmt.Fprintf(&out, "%%%02X", text[i])
		}
	}
	return out.String()
}
