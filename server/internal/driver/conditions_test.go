package driver

import (
	"crypto/tls"
	"crypto/x509"
	"testing"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

func TestLeaderlessCode(t *testing.T) {
	_, _, overHTTP := transport.DecodeFrame([]byte("HTTP/1.1 400 Bad Request\r\n"))
	untrusted := &tls.CertificateVerificationError{Err: x509.UnknownAuthorityError{}}
	down := tcp.PeerStats{LastError: "connection refused"}
	var st raft.Status
	if got := leaderlessCode(st, []tcp.PeerStats{down}); got != reason.AwaitingLeader {
		t.Errorf("without a configuration: %s", got)
	}
	st.Config.Config.Members = make([]raft.Member, 3)
	st.Last = 1
	for want, link := range map[reason.Code]tcp.PeerStats{
		reason.PeersUnreachable: down,
		reason.NoLeader:         {Connected: true, LastError: untrusted.Error()},
		reason.PeerTLS:          {LastError: untrusted.Error()},
		reason.PeersWaiting:     {LastError: overHTTP.Error()},
		reason.OtherCluster:     {Refusal: &transport.Refusal{Code: transport.RefusedCluster}},
		reason.Refused:          {Refusal: &transport.Refusal{Code: transport.RefusedVersion}},
	} {
		if got := leaderlessCode(st, []tcp.PeerStats{down, link}); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
	st.Last = 0
	if got := leaderlessCode(st, []tcp.PeerStats{down}); got != reason.AwaitingFounders {
		t.Errorf("before the first entry: %s", got)
	}
}
