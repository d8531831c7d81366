package front

import (
	"net"

	"github.com/holdfast-db/holdfast/server/internal/detour"
)

// ServeDetour serves gRPC on a connection from the peer port, on which a stranded member sends its clients' writes
// (package detour). verified is true if the peer port has verified the sender's certificate. ServeDetour may block
// until the connection ends.
func (f *Front) ServeDetour(conn net.Conn, verified bool) {
	unlimited := newConnectionLimit(0, f.set.Limits.WriteStall, f.log) // the peer port has its own limit
	client := newClientConn(conn, unlimited)
	client.sender = &detour.Sender{Verified: verified}
	f.addresses.splitter.route(client, &endpoint{plain: true, only: "grpc"})
}

func (f *Front) newReceiver() *detour.Receiver {
	required := f.set.RequiresCertificates()
	return &detour.Receiver{Log: f.log, NeedsCertificate: func() bool { return required && !f.member.Auth().Enabled() }}
}
