// Package gateway serves the gRPC services of this process as JSON over HTTP. It uses
// grpc-gateway's translation with etcd's paths and options, and calls the services directly instead
// of over a connection.
//
//	POST /v3/kv/put {"key":"Zm9v","value":"YmFy"}
//	    │  grpc-gateway (routes and messages from go.etcd.io/etcd/api/v3)
//	    ▼
//	[Conn].Invoke("/etcdserverpb.KV/Put", …)
//	    │  interceptors: the same checks, permissions and counters as for gRPC
//	    ▼
//	api.Service
//
// etcd's gateway dials its own gRPC port instead, which costs a second connection and two encodings
// per request.
//
// # Wire format
//
// Field names are the protobuf field names. 64-bit numbers are strings, and zero values are omitted.
// Unknown enum names, and unknown fields that have a value, are refused. Enum names may have any letter case (names.go).
// An error is {"code":C,"message":M}, followed by the fields of etcd 3.5 (errors.go),
// with the HTTP status that corresponds to its gRPC code. A response stream has one JSON object per line, each
// sent in its own chunk as soon as it is ready: {"result":{…}}, or a final {"error":{…}}. A request
// stream (watch, keep-alive) is a sequence of JSON objects. A member serves the same objects over
// WebSocket (server/internal/front/websocket.go).
//
// # Limits
//
// A JSON request may be four times as large as a gRPC message, so a slightly oversized request gets
// gRPC's error, and a far larger request is never buffered. In a request stream the limit applies
// to each object. Messages may be nested [nestingMax] deep. A stream is closed when its client
// disconnects; after an invalid request, the rest of the body is read and discarded (see body.go).
package gateway
