// Package tcpproxy implements `holdfast gateway start`, which forwards TCP connections to the
// members of a cluster. The proxy is unaware of gRPC and TLS and forwards all bytes unchanged, so
// clients and members verify each other's certificates end to end.
//
//	client ──▶ gateway ──▶ n1
//	client ──▶         ──▶ n2      each connection gets an endpoint, in turn
//	                       n3      failed: inactive, probed every RetryDelay
//
// # Endpoint selection
//
// Endpoints from DNS SRV records have a priority and a weight (RFC 2782). The active endpoints with
// the lowest priority value are selected by weighted round robin, or by plain round robin if they
// have no weights. An endpoint that refuses a connection or doesn't respond within five seconds is
// deactivated, and the next endpoint is tried. If all endpoints are inactive, each is tried once
// more before the client's connection is closed, because an endpoint may have recovered and the
// next probe may be a minute away.
//
// # Unhealthy members
//
// The proxy requests each member's /readyz over a separate connection, and package steering compares
// the results. Health takes precedence over priority. The proxy closes the connections of an evicted
// member, so that its clients reconnect as they do after a crash. A member that has responded as etcd
// keeps its connections. A connection's meter ([traffic]) tells a slow link from a hung member. While
// no client is connected, healthy members are not checked, and the next connection waits for the
// check of the member whose turn it is.
//
// # Other clusters
//
// Before the proxy forwards a connection, package clusterpin asks the endpoint for its cluster ID. A member of
// another cluster counts as an endpoint that refuses connections, and as unhealthy.
//
// # Closing connections
//
// The two directions close independently: a half-close by one side is forwarded to the other side,
// which may continue to send. An error closes both directions.
//
// # Differences from etcd's gateway
//
// etcd selects weighted endpoints at random, closes both directions when either closes, uses the
// kernel's connect timeout, and refuses clients until the next probe once all endpoints are
// inactive. It checks neither the members' health nor their cluster.
//
// # Limitations
//
//   - Requests are not load-balanced: HTTP/2 keeps one connection open, so a client stays with its
//     member until that connection closes. `holdfast grpc-proxy` balances requests.
//   - The proxy has no certificate, so it can check a member that requires client certificates only
//     at HealthPort.
//   - DNS records are looked up only at startup; a change needs a restart.
package tcpproxy
