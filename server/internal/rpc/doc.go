// Package rpc is a gRPC server over HTTP/2. It replaces grpc-go's server for this project's
// services, which register unchanged, and is small enough to read in full.
//
// # Why not grpc-go?
//
// With grpc-go, the RPC layer dominates a loaded leader's CPU time: grpc-go starts a goroutine for each call, and
// passes each message through several queues. This server submits a short request to the core directly from the
// connection's goroutine, and the completion writes the response. It also accounts response memory by connection, and
// encodes a large list while sending it. bench/README.md has the measurement.
//
// A short request reuses the memory of earlier requests, and its response is encoded directly into the outgoing frame.
// Only the completion releases that memory. A reset, a deadline or a closed connection merely marks the call, so a late
// result can't reach another caller.
//
// A grpc-go client probes the bandwidth with a ping after a response. After little data, the server acknowledges that
// ping with its next write, which saves a write per request. On a distant link, the client's window can therefore take
// longer to grow after an idle period.
//
// The cost is a custom HTTP/2 implementation. make grpc-check runs h2spec and gRPC's interoperability tests against it.
// --rpc-server=grpc-go is a permanent alternative, and the tests of RPC behavior run under both.
//
// # gRPC on the wire
//
// A connection is a sequence of frames. Each frame has a nine-byte header with length, type, flags
// and stream ID, followed by a payload (RFC 9113 §4). Each call has its own stream, so many calls
// share a connection without waiting for each other. This is a put:
//
//	client ──▶ HEADERS 1   :method POST  :path /etcdserverpb.KV/Put  content-type application/grpc
//	client ──▶ DATA    1   0 | length | PutRequest                    END_STREAM: end of request
//	server ──▶ HEADERS 1   :status 200  content-type application/grpc
//	server ──▶ DATA    1   0 | length | PutResponse
//	server ──▶ HEADERS 1   grpc-status 0                              END_STREAM: end of response
//
// Headers are compressed with HPACK: a field that both sides have seen before takes one byte. A
// streaming call has more DATA frames, in either direction. Flow control keeps a sender from
// exhausting the receiver's memory: DATA consumes both the stream's and the connection's window,
// and WINDOW_UPDATE replenishes them (§5.2).
//
// # Files
//
//	conn.go         connection lifecycle: the handling of each frame, with its RFC section
//	stream.go       one request and its response, and their windows
//	sender.go       the queue of outgoing frames, and which goroutine writes them
//	header.go       request validation and routing: gRPC to call.go, other requests to web.go
//	short.go        cheap decoding of short headers, which mostly repeat the previous header
//	call.go         a call, as its handler sees it
//	direct_call.go  short calls without a handler goroutine; direct_stream.go does this for streams
//	message.go      messages in DATA frames: length prefix, buffers and compression
//	metadata.go     gRPC metadata in headers; status.go has the trailers
//	pieces.go       a large response that is encoded while it is sent
//	timeouts.go     call deadlines, and streams whose client has stopped reading
//	pings.go        keepalive pings, bandwidth probes, and the limit on a client's ping rate
//	goodbye.go      graceful shutdown of a connection without losing a request
//	methods.go      service registration; server.go has the settings
//
// # Resource limits
//
// Each connection has one reader goroutine, and each running handler has one goroutine. A direct
// call has none: the goroutine that writes to the socket builds the response. Buffering per client
// is bounded: outgoing frames by readyMax (or by one of a few bulk buffers, see bulk.go), and a
// stream's messages by queuedMax plus the message that its handler is sending.
//
// An incomplete request holds memory in proportion to the bytes received, or a reused buffer of at most 1 KiB. The server
// stops reading from a client that doesn't read its responses, or that resets streams faster than
// their handlers return, until the client has caught up. A stream is canceled at its deadline, or
// when its client has read none of its data for StallTimeout, unless KeepStalled objects. DropSlow decides on a client
// that reads, but needs longer than that for a message. Headers are limited in size, in fields and in time, and SETTINGS
// in entries.
//
// # Not implemented
//
//   - Priorities (deprecated by RFC 9113), server push, CONNECT and upgrades from HTTP/1.1.
//   - Trailers for plain HTTP, in both directions.
//   - Compressing a response with an encoding that the client hasn't used itself. This costs
//     bandwidth, but never fails a call.
//   - A maximum connection age or idle time. etcd has neither.
//
// Sources: RFC 9113 (HTTP/2), RFC 7541 (HPACK, implemented by golang.org/x/net), and gRPC's
// PROTOCOL-HTTP2. Where they allow a choice, this package follows grpc-go, because etcd's clients
// expect its behavior.
package rpc
