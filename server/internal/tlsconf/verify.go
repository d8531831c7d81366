package tlsconf

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"
)

// lookupTimeout limits the DNS lookups of one handshake.
const lookupTimeout = 5 * time.Second

// errNotAllowed has etcd's text, which operators search for in logs.
var errNotAllowed = errors.New("client certificate authentication failed")

// verify checks a connection's certificates after crypto/tls has built the verified chains, of
// which there are none with self-signed certificates. It also runs for resumed sessions, whose
// chains were verified some time ago.
func (s *Source) verify(g *generation, state *tls.ConnectionState) error {
	if good, err := unrevoked(g.Revoked, chainsOf(state)); err != nil {
		return err
	} else if len(state.VerifiedChains) > 0 {
		state.VerifiedChains = good
	}
	if err := checkValidity(state.VerifiedChains, s.options.Now()); err != nil {
		return err
	}
	if s.options.Verified != nil {
		s.options.Verified(state.VerifiedChains)
	}
	if len(s.options.AllowedCNs)+len(s.options.AllowedHostnames) == 0 {
		return nil
	}
	for _, chain := range state.VerifiedChains {
		if len(chain) > 0 && s.allowed(chain[0]) {
			return nil
		}
	}
	return errNotAllowed
}

// checkValidity returns an error if every chain has a certificate that is not valid at now.
// Certificates that were sent but are in no chain don't matter (RFC 8446 §4.4.2).
func checkValidity(chains [][]*x509.Certificate, now time.Time) (err error) {
	for _, chain := range chains {
		i := slices.IndexFunc(chain, func(c *x509.Certificate) bool { return now.After(c.NotAfter) || now.Before(c.NotBefore) })
		if i < 0 {
			return nil
		}
		err = x509.CertificateInvalidError{Cert: chain[i], Reason: x509.Expired, Detail: fmt.Sprintf(
			"current time %s is outside %s to %s", now.UTC().Format(time.RFC3339),
			chain[i].NotBefore.UTC().Format(time.RFC3339), chain[i].NotAfter.UTC().Format(time.RFC3339))}
	}
	return err
}

// errNoServer is about a user's certificate, which the members' authority may have signed as well.
var errNoServer = errors.New("tls: the peer certificate is valid only for client authentication; a member's certificate also needs ExtKeyUsage serverAuth")

// checkMember refuses a peer that shows a certificate for clients only: it is a user, not a member. It doesn't where
// members show such certificates themselves, or where an operator has listed who may connect.
func (s *Source) checkMember(g *generation, leaf *x509.Certificate) error {
	listed := len(s.options.AllowedCNs)+len(s.options.AllowedHostnames) > 0
	if !s.options.MembersOnly || listed || forServers(leaf) || !forServers(g.Dialing.Leaf) {
		return nil
	}
	return errNoServer
}

// forServers reports whether a server may show the certificate. One that names no use is for all.
func forServers(leaf *x509.Certificate) bool {
	return len(leaf.ExtKeyUsage)+len(leaf.UnknownExtKeyUsage) == 0 ||
		slices.Contains(leaf.ExtKeyUsage, x509.ExtKeyUsageServerAuth) || slices.Contains(leaf.ExtKeyUsage, x509.ExtKeyUsageAny)
}

func (s *Source) allowed(leaf *x509.Certificate) bool {
	return slices.Contains(s.options.AllowedCNs, leaf.Subject.CommonName) ||
		slices.ContainsFunc(s.options.AllowedHostnames, func(name string) bool { return leaf.VerifyHostname(name) == nil })
}

// checkAddress is etcd's rule for peers, with its texts.
func (s *Source) checkAddress(leaf *x509.Certificate, remote net.Addr) error {
	// A relay has checked the address of the member whose connection it forwards (package transport/tcp).
	if remote.Network() == "unix" || remote.Network() == "relay" || len(leaf.IPAddresses) == 0 && len(leaf.DNSNames) == 0 {
		return nil
	}
	host, _, err := net.SplitHostPort(remote.String())
	if err != nil {
		return err
	}
	if len(leaf.IPAddresses) > 0 {
		err := leaf.VerifyHostname(host)
		if err == nil || len(leaf.DNSNames) == 0 {
			return err
		}
	}
	found, err := s.resolves(host, leaf.DNSNames)
	switch {
	case found:
		return nil
	case err != nil:
		return fmt.Errorf("tls: %q does not match any of DNSNames %q (%w)", host, leaf.DNSNames, err)
	default:
		return fmt.Errorf("tls: %q does not match any of DNSNames %q", host, leaf.DNSNames)
	}
}

// resolves reports whether DNS connects an address with one of the names: by
// the names of the address (a reverse lookup), or by the addresses of the
// names. Only the former can confirm wildcards.
func (s *Source) resolves(address string, names []string) (found bool, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	if !s.options.NoReverseDNS {
		var called []string
		called, err = s.options.Resolver.LookupAddr(ctx, address)
		for _, name := range called {
			if matches(strings.TrimSuffix(name, "."), names) {
				return true, nil
			}
		}
	}
	for _, name := range names {
		if strings.HasPrefix(name, "*.") {
			continue
		}
		addresses, lookupErr := s.options.Resolver.LookupHost(ctx, name)
		if lookupErr != nil {
			err = lookupErr
		}
		if slices.Contains(addresses, address) {
			return true, nil
		}
	}
	return false, err
}

func matches(name string, patterns []string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool {
		if suffix, wild := strings.CutPrefix(p, "*"); wild && strings.HasPrefix(suffix, ".") {
			return strings.HasSuffix(name, suffix)
		}
		return p == name
	})
}
