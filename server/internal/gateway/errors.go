package gateway

import (
	"bytes"
	"encoding/json"
	"net/http"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"
)

// errorMarshaler adds to each error the fields that etcd 3.5 had and 3.6 dropped. Without those fields, Patroni up to
// 4.1.0 doesn't recognize a lost lease or token, and APISIX's client fails on the error that ends a watch.
type errorMarshaler struct{ runtime.Marshaler }

// statusMessage is google.rpc.Status. No response of etcd's API has both of its fields.
type statusMessage interface {
	GetCode() int32
	GetMessage() string
}

type oldCallError struct {
	Error string `json:"error"`
}

type oldStreamError struct {
	GRPCCode   int32  `json:"grpc_code"`
	HTTPCode   int    `json:"http_code"`
	HTTPStatus string `json:"http_status"`
}

// Marshal implements runtime.Marshaler.
func (m errorMarshaler) Marshal(v any) ([]byte, error) {
	if s, ok := v.(statusMessage); ok {
		return m.join(s, oldCallError{s.GetMessage()})
	}
	chunk, _ := v.(map[string]proto.Message) // the last line of a failed stream
	s, ok := chunk["error"].(statusMessage)
	if !ok {
		return m.Marshaler.Marshal(v)
	}
	httpCode := runtime.HTTPStatusFromCode(codes.Code(s.GetCode()))
	text, err := m.join(s, oldStreamError{s.GetCode(), httpCode, http.StatusText(httpCode)})
	return append(append([]byte(`{"error":`), text...), '}'), err
}

// join returns one JSON object with the fields of s, followed by those of old. An error's code isn't 0, so s has a field.
func (m errorMarshaler) join(s statusMessage, old any) ([]byte, error) {
	first, err := m.Marshaler.Marshal(s)
	if err != nil {
		return nil, err
	}
	second, err := json.Marshal(old)
	if err != nil {
		return nil, err
	}
	return append(append(bytes.TrimSuffix(first, []byte("}")), ','), second[1:]...), nil
}
