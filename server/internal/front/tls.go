package front

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/internal/base/socket"
	"github.com/holdfast-db/holdfast/internal/health/certcheck"
	"github.com/holdfast-db/holdfast/server/internal/certwatch"
	"github.com/holdfast-db/holdfast/server/internal/logging"
	"github.com/holdfast-db/holdfast/server/internal/tlsconf"
	"github.com/holdfast-db/holdfast/server/settings"
)

// TLS holds the certificates for client and peer connections.
type TLS struct {
	Client, Peer *tlsconf.Source // nil if TLS is not configured for these connections
	Watcher      *certwatch.Watcher
}

// OpenTLS loads the configured certificates, or generates self-signed certificates.
func OpenTLS(set *settings.Settings, log *slog.Logger) (t TLS, err error) {
	t.Watcher = certwatch.New(log)
	o := &tlsOpener{set: set, log: log, watcher: t.Watcher}
	if t.Client, err = o.newSource("client", set.ClientTLS, slices.Concat(set.ListenClient, set.ListenHTTP), set.AdvertiseClient); err != nil {
		return t, err
	}
	t.Peer, err = o.newSource("peer", set.PeerTLS, set.ListenPeer, set.AdvertisePeer)
	return t, err
}

type tlsOpener struct {
	set     *settings.Settings
	log     *slog.Logger
	watcher *certwatch.Watcher
}

// newSource returns the certificates of one plane, "client" or "peer".
func (o *tlsOpener) newSource(plane string, t settings.TLS, listen, advertised []*url.URL) (*tlsconf.Source, error) {
	if !t.Given() {
		return nil, nil
	}
	o.warnTLS(plane, &t, listen)
	selfMade := t.CertFile == "" && t.KeyFile == ""
	if selfMade {
		var err error
		if t.CertFile, t.KeyFile, err = o.selfSign(plane, listen); err != nil {
			return nil, fmt.Errorf("%s auto TLS: %w", plane, err)
		}
	}
	options := tlsconf.Options{
		Files: tlsconf.Files{
			Cert: t.CertFile, Key: t.KeyFile, ClientCert: t.ClientCertFile, ClientKey: t.ClientKeyFile, CA: t.TrustedCAFile, CRL: t.CRLFile,
		},
		DemandCertificate: t.ClientCertAuth, SelfMade: selfMade,
		AllowedCNs: splitList(t.AllowedCN), AllowedHostnames: splitList(t.AllowedHostname),
		MinVersion: o.set.TLS.Oldest, MaxVersion: o.set.TLS.Newest, CipherSuites: o.set.TLS.Suites,
		MembersOnly: plane == "peer", CheckAddress: plane == "peer" && !t.SkipSANVerification, NoReverseDNS: o.set.Limits.NoReverseDNS,
		Logger: o.log,
	}
	if plane == "client" {
		options.Protocols = []string{"h2", "http/1.1"} // see protocol.go
	}
	watched := o.watcher.NewPlane(certcheck.Plane{
		Peer: plane == "peer", Files: options.Files, URLs: settings.URLStrings(advertised), Mutual: t.ClientCertAuth || t.TrustedCAFile != "", SelfMade: selfMade,
	})
	options.Verified = watched.Verified
	source, err := tlsconf.New(options)
	if err != nil {
		return nil, fmt.Errorf("%s TLS: %w", plane, err)
	}
	watched.Follow(source.Files)
	o.log.Info("starting with "+plane+" TLS", "cert-file", t.CertFile, "key-file", t.KeyFile, "trusted-ca-file", t.TrustedCAFile,
		"client-cert-auth", t.ClientCertAuth, "crl-file", t.CRLFile, "cipher-suites", splitList(o.set.CipherSuites))
	return source, nil
}

// warnTLS logs TLS settings that have no effect.
func (o *tlsOpener) warnTLS(plane string, t *settings.TLS, listen []*url.URL) {
	if t.Auto && t.CertFile != "" {
		o.log.Warn("ignoring " + plane + " auto TLS since certs given")
	}
	for _, u := range listen {
		if settings.IsTLS(u) {
			continue
		}
		o.log.Warn("scheme is http or unix while key and cert files are present; ignoring key and cert files", plane+"-url", u.String())
		if t.ClientCertAuth {
			o.log.Warn("scheme is http or unix while client cert auth is enabled; ignoring client cert auth for this URL", plane+"-url", u.String())
		}
	}
}

// selfSign returns the certificate and key files for auto TLS. It generates them at the paths that etcd uses, unless
// they exist from an earlier start.
func (o *tlsOpener) selfSign(plane string, listen []*url.URL) (certFile, keyFile string, err error) {
	if o.set.SelfSignedCertYears == 0 {
		return "", "", errors.New("--self-signed-cert-validity must be >0")
	}
	request := pki.Request{Server: true, Client: true, Valid: time.Duration(o.set.SelfSignedCertYears) * 365 * 24 * time.Hour}
	for _, u := range listen {
		request.Hosts = append(request.Hosts, u.Hostname())
	}
	certFile, keyFile, made, err := pki.KeepSelfSigned(filepath.Join(o.set.DataDir, "fixtures", plane), request, time.Now())
	if made {
		o.log.Warn("automatically generate certificates", "certificate-validity-bound-not-after", time.Now().Add(request.Valid))
	}
	return certFile, keyFile, err
}

// secure wraps a listener in TLS if the URL's scheme requires it.
func secure(l net.Listener, u *url.URL, source *tlsconf.Source) net.Listener {
	if !settings.IsTLS(u) {
		return l
	}
	return tls.NewListener(socket.Listener{Listener: l}, source.Server())
}

// DialPeer returns the TLS configuration for dialing a peer. If this member has no peer certificates, the system's root
// CAs verify the peer.
func (t TLS) DialPeer(host string) (*tls.Config, error) {
	if t.Peer == nil {
		return &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12}, nil
	}
	return t.Peer.Client(host), nil
}

// TrackPeer makes a revocation of the peer's certificate close a dialed connection. config is the result of DialPeer.
func (t TLS) TrackPeer(conn net.Conn, config *tls.Config) {
	if t.Peer != nil {
		t.Peer.Track(conn, config)
	}
}

// LogRejected logs a failed TLS handshake with etcd's message. Clients and peers retry continually, so the log is
// rate-limited per host and error. A connection that the other side simply closed was probably a port probe, and is
// logged at debug level.
func LogRejected(log *slog.Logger, message string, conn *tls.Conn, err error, lines *logging.Repeats) {
	if errors.Is(err, io.EOF) {
		log.Debug(message, "remote-addr", conn.RemoteAddr().String())
		return
	}
	host, _, bad := net.SplitHostPort(conn.RemoteAddr().String())
	if bad != nil {
		host = "" // a unix socket
	}
	cause := err
	if op := (*net.OpError)(nil); errors.As(err, &op) {
		cause = op.Err // without the port
	}
	attempts, due := lines.Due(host+" "+cause.Error(), time.Now())
	if !due {
		return
	}
	state := conn.ConnectionState()
	fields := []any{"remote-addr", conn.RemoteAddr().String(), "server-name", state.ServerName}
	if len(state.PeerCertificates) > 0 {
		leaf := state.PeerCertificates[0]
		fields = append(fields, "ip-addresses", fmt.Sprint(leaf.IPAddresses), "dns-names", leaf.DNSNames)
	}
	log.Warn(message, append(fields, "attempts", attempts, "error", err.Error())...)
}

// splitList splits a comma-separated flag value. It returns nil for "".
func splitList(list string) []string {
	if list == "" {
		return nil
	}
	return strings.Split(list, ",")
}
