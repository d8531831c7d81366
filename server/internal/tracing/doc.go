// Package tracing sends traces of clients' requests to an OpenTelemetry
// collector, as etcd does with --enable-distributed-tracing.
//
// A trace follows one request through many programs. Each program adds spans,
// which say when an operation began and ended. A member adds two for a request:
//
//	etcdserverpb.KV/Put     the RPC, from its first byte to its last (otelgrpc)
//	└─ put                  the operation, with the request's parameters as attributes
//	   · Send raft proposal    events of a write
//	   · Receive raft result
//
// The inner spans have etcd's names and attributes (range, range_streaming, put, delete_range, txn,
// compact, lease_grant, lease_revoke, lease_renew, watch), so that existing queries and dashboards
// work. Attributes include keys, but never values. Invalid UTF-8 in a key is replaced, because the
// collector's protocol would reject the whole batch, and long keys are truncated.
//
// If a request carries a W3C trace context, the caller's sampling decision applies. Other requests
// are sampled at the configured rate per million. Spans wait in a queue of 2,048 and are exported
// every five seconds, without TLS. If the collector doesn't respond, spans are dropped and one
// warning is logged; requests are not delayed.
//
// A request over the JSON gateway belongs to its caller's trace if it has the
// header Grpc-Metadata-Traceparent, as with etcd's gateway.
//
// While tracing is disabled, this package adds no handler or interceptor to the request path.
//
// Source: etcd 3.7.5, server/embed and server/etcdserver/v3_server.go, for
// names, attributes and defaults.
package tracing
