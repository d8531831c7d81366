// Package portmux multiplexes several protocols on one port. [Sniff] reads a connection's first
// bytes, [Conn] replays them, and [Handoff] is the listener that receives the connections of one
// protocol. [Conns] is a set of connections that are closed together.
//
// The alternative, serving grpc-go through net/http, is much slower.
package portmux
