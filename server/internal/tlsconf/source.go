package tlsconf

import (
	"crypto/tls"
	"log/slog"
	"net"
	"sync"
	"time"
)

// Source makes the TLS configurations for clients or for peers, always from the
// files' present content. It is safe for concurrent use.
type Source struct {
	options Options
	log     *slog.Logger

	mu      sync.Mutex
	loaded  *generation // the last valid one
	read    contents    // of the files when they were last read, valid or not
	seen    stamps      // of the files then
	recheck bool        // a file changed so recently that its next change may not show in its stamp
	failure string      // why the files' present content is not in use
	warned  struct {    // what the log says of the present files
		list, ended bool // the revocation list is out of date; the certificate has ended
	}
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
	s := &Source{options: options, log: options.Logger}
	s.noteStamps(options.stamps())
	var err error
	if s.read, err = options.read(); err != nil {
		return nil, err
	}
	g, err := options.parse(&s.read)
	if err != nil {
		return nil, err
	}
	s.use(g)
	return s, nil
}

// use makes a generation the present one. The caller holds mu, except in New.
func (s *Source) use(g *generation) {
	g.server = s.newServer(g)
	s.loaded, s.failure = g, ""
	s.warned.list, s.warned.ended = false, false
}

// current reads the files again if they changed, and returns the last valid
// generation.
func (s *Source) current() *generation {
	now := s.options.stamps()
	s.mu.Lock()
	defer s.mu.Unlock()
	if now != s.seen || s.recheck {
		s.noteStamps(now)
		s.reload()
	}
	if ends := s.loaded.listEnds; !s.warned.list && !ends.IsZero() && s.options.Now().After(ends) {
		s.warned.list = true
		s.log.Warn("the certificate revocation list is past its next update time; it is still enforced", "crl-file", s.options.CRL, "next-update", ends)
	}
	if ends := s.loaded.pair.Leaf.NotAfter; !s.warned.ended && s.options.Now().After(ends) {
		s.warned.ended = true
		s.log.Warn("this member's TLS certificate has expired; replace the file (no restart needed)", "cert-file", s.options.Cert, "not-after", ends)
	}
	return s.loaded
}

// noteStamps remembers the files' stamps. Their times are imprecise (by some
// milliseconds), so two changes in quick succession may look like one.
func (s *Source) noteStamps(now stamps) {
	s.seen, s.recheck = now, false
	for i := range now {
		if time.Since(now[i].changed) < stampCoarse {
			s.recheck = true
		}
	}
}

// reload reads the files and uses their content if it is valid and new. Invalid
// content is looked at again when it changes, not at each handshake.
func (s *Source) reload() {
	read, err := s.options.read()
	if err == nil && read.equal(&s.read) {
		return
	}
	var g *generation
	if err == nil {
		s.read = read
		g, err = s.options.parse(&read)
	}
	if err != nil {
		if s.failure != err.Error() {
			s.failure = err.Error()
			s.log.Warn("cannot reload the changed TLS files; still using the previous files", "error", s.failure)
		}
		return
	}
	s.use(g)
	s.log.Info("reloaded the changed TLS files", "cert-file", s.options.Cert, "trusted-ca-file", s.options.CA,
		"crl-file", s.options.CRL, "not-after", g.pair.Leaf.NotAfter)
}

// newServer makes the listeners' configuration for a generation. All
// connections share it, so that sessions can be resumed until the files change.
func (s *Source) newServer(g *generation) *tls.Config {
	c := &tls.Config{
		Certificates: []tls.Certificate{*g.pair},
		ClientCAs:    g.ca,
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
			if !s.options.CheckAddress || !s.requiresCertificate() {
				return g.server, nil
			}
			c := g.server.Clone()
			remote := hello.Conn.RemoteAddr()
			c.VerifyConnection = func(state tls.ConnectionState) error {
				if err := g.server.VerifyConnection(state); err != nil {
					return err
				}
				return s.checkAddress(state.PeerCertificates[0], remote)
			}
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
		RootCAs:            g.ca,
		MinVersion:         max(s.options.MinVersion, tls.VersionTLS12),
		MaxVersion:         s.options.MaxVersion,
		CipherSuites:       s.options.CipherSuites,
		InsecureSkipVerify: s.options.SelfMade,
		Time:               s.options.Now,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return g.dialing, nil
		},
	}
	c.VerifyConnection = func(state tls.ConnectionState) error { return s.verify(g, &state) }
	return c
}
