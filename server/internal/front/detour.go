package front

import "net"

// ServeDetour serves gRPC on a connection from the peer port, on which a stranded member sends its clients' writes
// (package detour). ServeDetour may block until the connection ends.
//
// The clientConn hides the TLS of the peer port from authInfo, so the peer's certificate gives a request no rights.
func (f *Front) ServeDetour(conn net.Conn) {
	unlimited := newConnectionLimit(0, f.set.Limits.WriteStall, f.log) // the peer port has its own limit
	f.addresses.splitter.route(newClientConn(conn, unlimited), &endpoint{plain: true, only: "grpc"})
}
