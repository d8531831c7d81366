package tlsconf

import (
	"crypto/tls"
	"log/slog"
	"net"
	"sync"
	"time"
	"weak"

	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
)

// Source makes the TLS configurations for clients or for peers, always from the
// files' present content. It is safe for concurrent use.
type Source struct {
	options Options
	log     *slog.Logger

	loader      *tlsfiles.Loader
	connections *connections

	mu     sync.Mutex
	loaded *generation
	warned struct { // what the log says of the present files
		list, ended bool // the revocation list is out of date; the certificate has ended
	}
}

// generation is a set of files with its listeners' configuration. It never changes.
type generation struct {
	*tlsfiles.Set
	server *tls.Config
}

// New reads all files once. Any problem with them is an error at this point.
func New(options Options) (*Source, error) {
	if err := options.check(); err != nil {
		return nil, err
	}
	if options.Now == nil {
		options.Now = time.Now
	}
	if options.Resolver == nil {
		options.Resolver = net.DefaultResolver
	}
	if options.Logger == nil {
		options.Logger = slog.New(slog.DiscardHandler)
	}
	loader, err := tlsfiles.New(options.Files, tlsfiles.Options{Log: options.Logger, Now: options.Now})
	if err != nil {
		return nil, err
	}
	tracked := &connections{log: options.Logger, open: map[weak.Pointer[connection]]struct{}{}}
	return &Source{options: options, log: options.Logger, loader: loader, connections: tracked}, nil
}

// Files checks the files, and returns the content in use.
func (s *Source) Files() *tlsfiles.Set { return s.current().Set }

// current checks the files, and returns the generation in use.
func (s *Source) current() *generation {
	s.mu.Lock()
	defer s.mu.Unlock()
	if set := s.loader.Current(); s.loaded == nil || set != s.loaded.Set {
		s.loaded = &generation{Set: set}
		s.loaded.server = s.newServer(s.loaded)
		s.warned.list, s.warned.ended = false, false
		s.connections.enforce(set.Revoked)
	}
	if list := s.loaded.Revoked; !s.warned.list && list != nil && !list.NextUpdate.IsZero() && s.options.Now().After(list.NextUpdate) {
		s.warned.list = true
		s.log.Warn("the certificate revocation list is past its next update time; it is still enforced", "crl-file", s.options.CRL, "next-update", list.NextUpdate)
	}
	if ends := s.loaded.Pair.Leaf.NotAfter; !s.warned.ended && s.options.Now().After(ends) {
		s.warned.ended = true
		s.log.Warn("this member's TLS certificate has expired; replace the file (no restart needed)", "cert-file", s.options.Cert, "not-after", ends)
	}
	return s.loaded
}

// newServer makes the listeners' configuration for a generation. All
// connections share it, so that sessions can be resumed until the files change.
func (s *Source) newServer(g *generation) *tls.Config {
	c := &tls.Config{
		Certificates: []tls.Certificate{*g.Pair},
		ClientCAs:    g.Pool,
		MinVersion:   max(s.options.MinVersion, tls.VersionTLS12),
		MaxVersion:   s.options.MaxVersion,
		CipherSuites: s.options.CipherSuites,
		NextProtos:   s.options.Protocols,
		Time:         s.options.Now,
	}
	if s.requiresCertificate() {
		c.ClientAuth = tls.RequireAndVerifyClientCert
		c.VerifyConnection = func(state tls.ConnectionState) error {
			if err := s.verify(g, &state); err != nil {
				return err
			}
			return s.checkMember(g, state.PeerCertificates[0])
		}
	}
	return c
}

func (s *Source) requiresCertificate() bool {
	return s.options.CA != "" || s.options.DemandCertificate
}

// Server returns a configuration for listeners. It follows changes of the
// files.
//
// With CheckAddress, a client's certificate that names addresses or hosts must
// name the address that the client connects from: literally, or by a host name
// that DNS connects with it. A certificate that names none may be used from
// anywhere.
func (s *Source) Server() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			g := s.current()
			if !s.requiresCertificate() || !s.options.CheckAddress && s.options.CRL == "" {
				return g.server, nil
			}
			c := g.server.Clone()
			remote := hello.Conn.RemoteAddr()
			c.VerifyConnection = func(state tls.ConnectionState) error {
				if err := g.server.VerifyConnection(state); err != nil || !s.options.CheckAddress {
					return err
				}
				return s.checkAddress(state.PeerCertificates[0], remote)
			}
			s.Track(hello.Conn, c)
			return c, nil
		},
	}
}

// Client returns a configuration for one connection to a host, whose
// certificate must name it.
func (s *Source) Client(host string) *tls.Config {
	g := s.current()
	c := &tls.Config{
		ServerName:         host,
		RootCAs:            g.Pool,
		MinVersion:         max(s.options.MinVersion, tls.VersionTLS12),
		MaxVersion:         s.options.MaxVersion,
		CipherSuites:       s.options.CipherSuites,
		InsecureSkipVerify: s.options.SelfMade,
		Time:               s.options.Now,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return g.Dialing, nil
		},
	}
	c.VerifyConnection = func(state tls.ConnectionState) error { return s.verify(g, &state) }
	return c
}
