package front

import (
	"net"
	"slices"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/server/internal/detour"
	"github.com/holdfast-db/holdfast/server/settings"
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
	required := requiresCertificates(f.set)
	return &detour.Receiver{Log: f.log, NeedsCertificate: func() bool { return required && !f.member.Auth().Enabled() }}
}

// requiresCertificates reports whether the client port keeps out other machines' clients that have no certificate. A
// plain URL on loopback beside the https URLs admits no such client. Any other plain URL admits them all, so a refused
// detour would protect nothing.
func requiresCertificates(set *settings.Settings) bool {
	verifies := set.ClientTLS.ClientCertAuth || set.ClientTLS.TrustedCAFile != ""
	secured := slices.ContainsFunc(slices.Concat(set.ListenClient, set.ListenHTTP), settings.IsTLS)
	open := reason.OpenPeerURLs(settings.URLStrings(set.ListenClient), verifies)
	return verifies && secured && len(open) == 0
}
