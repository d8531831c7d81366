package tlsconf

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"runtime"
	"slices"
	"sync"
	"weak"

	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
)

// connections closes the open connections that a new revocation list revokes.
//
// No event reports that a connection has ended, and a wrapper would hide the socket from the writers that use it
// directly. The set therefore has weak pointers. The only strong pointer to an entry is in the connection's own
// tls.Config, so the entry lives as long as the connection.
type connections struct {
	log *slog.Logger

	mu      sync.Mutex
	revoked *tlsfiles.Revocations // the newest list
	open    map[weak.Pointer[connection]]struct{}
}

type connection struct {
	conn   net.Conn              // beneath TLS
	chains [][]*x509.Certificate // of the other side
}

// Track makes a later revocation of the other side's certificate close conn. It modifies config, which must be a result
// of Client that only the handshake on conn will use. The connections of Server are always tracked.
func (s *Source) Track(conn net.Conn, config *tls.Config) {
	if s.options.CRL == "" {
		return
	}
	verify, entry := config.VerifyConnection, &connection{conn: conn}
	config.VerifyConnection = func(state tls.ConnectionState) error {
		if err := verify(state); err != nil {
			return err
		}
		return s.connections.add(entry, chainsOf(&state))
	}
}

// add checks the certificates again, because the list may have changed during the handshake.
func (c *connections) add(entry *connection, chains [][]*x509.Certificate) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	entry.chains = chains
	key := weak.Make(entry)
	c.open[key] = struct{}{}
	runtime.AddCleanup(entry, c.remove, key)
	_, err := unrevoked(c.revoked, chains)
	return err
}

func (c *connections) remove(key weak.Pointer[connection]) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.open, key)
}

// enforce closes the connections that a list revokes.
func (c *connections) enforce(revoked *tlsfiles.Revocations) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.revoked = revoked
	for key := range c.open {
		entry := key.Value()
		if entry == nil {
			continue
		}
		if _, reason := unrevoked(revoked, entry.chains); reason != nil {
			delete(c.open, key)
			go c.close(entry.conn, reason) // closing a relayed connection can block
		}
	}
}

func (c *connections) close(conn net.Conn, reason error) {
	if conn.Close() == nil { // otherwise the connection had already ended
		c.log.Warn("closed a connection whose certificate is revoked", "remote-addr", conn.RemoteAddr().String(), "error", reason.Error())
	}
}

// chainsOf returns the verified chains, or the other side's certificates if self-signed certificates are in use.
func chainsOf(state *tls.ConnectionState) [][]*x509.Certificate {
	if len(state.VerifiedChains) == 0 {
		return [][]*x509.Certificate{state.PeerCertificates}
	}
	return state.VerifiedChains
}

// unrevoked returns the chains that have no revoked certificate, or an error with etcd's text if no chain remains. A chain
// includes the CAs from the CA file, so a caller gains nothing by omitting a revoked CA from its handshake.
func unrevoked(revoked *tlsfiles.Revocations, chains [][]*x509.Certificate) (good [][]*x509.Certificate, err error) {
	for _, chain := range chains {
		if i := slices.IndexFunc(withoutRoot(chain), revoked.Has); i >= 0 {
			err = fmt.Errorf("transport: certificate serial %x revoked", chain[i].SerialNumber.Bytes())
		} else {
			good = append(good, chain)
		}
	}
	if len(good) == 0 {
		return nil, err
	}
	return good, nil
}

// withoutRoot omits a chain's root CA, which no list can revoke (RFC 5280 §6.1). A root's serial number is often chosen by
// hand, and may equal that of a certificate which the root has issued and revoked.
func withoutRoot(chain []*x509.Certificate) []*x509.Certificate {
	if last := len(chain) - 1; last > 0 && bytes.Equal(chain[last].RawIssuer, chain[last].RawSubject) {
		return chain[:last]
	}
	return chain
}
