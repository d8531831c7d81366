package torture

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/url"
	"path/filepath"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/internal/base/pki/testca"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// The kinds of event that changes of certificates and permissions cause.
const (
	certificatesReplaced = "certificates"
	authorityReplaced    = "authority"
	permissionsChanged   = "permissions"
)

// renewTimeout bounds the wait until a member shows the certificate in its file, and a change of permissions.
const renewTimeout = 20 * time.Second

// rotateCertificates replaces the certificates of each member in turn, then of each client, and revokes the clients'
// old ones, which all members must refuse from then on. It restarts nothing.
func (n *nemesis) rotateCertificates(context.Context) error {
	defer n.journal.begin(certificatesReplaced, "member and client certificates rotated, old client certificates revoked", n.names(n.all()...)...)()
	if err := n.updateMembers(true); err != nil {
		return err
	}
	old, err := n.updateClients()
	if err != nil {
		return err
	}
	for _, cert := range old {
		n.ca.Revoke(cert)
	}
	if err := n.updateMembers(false); err != nil {
		return err
	}
	return n.mustRefuse("a revoked certificate", old)
}

// rotateCA replaces the authority in three steps, each member by member: members trust a new authority besides the old
// one; members and clients get certificates of the new one; members stop trusting the old one.
func (n *nemesis) rotateCA(context.Context) error {
	defer n.journal.begin(authorityReplaced, "CA rotation: trust the new CA, reissue certificates, remove the old CA", n.names(n.all()...)...)()
	if err := n.ca.AddAuthority(); err != nil {
		return err
	}
	for _, newPairs := range []bool{false, true} {
		if err := n.updateMembers(newPairs); err != nil {
			return err
		}
	}
	old, err := n.updateClients()
	if err != nil {
		return err
	}
	n.ca.DropOldAuthorities()
	if err := n.updateMembers(false); err != nil {
		return err
	}
	return n.mustRefuse("a certificate from the old CA", old)
}

// updateMembers writes the files of one member after the other, with new certificates if newPairs. It breaks all
// connections to and from the member, so that they are made again with the new files, and waits until the member shows
// the certificates in its files.
func (n *nemesis) updateMembers(newPairs bool) error {
	for i, m := range n.cluster.Members {
		if err := n.ca.Write(m.Dir, m.Host(), newPairs); err != nil {
			return err
		}
		n.network.HangUp(i)
		n.clients.connections.closeTo(hostOf(m.ClientURL))
		if err := n.checkShownCertificates(m); err != nil {
			return err
		}
	}
	return nil
}

// checkShownCertificates checks that a member shows, at its client port and its peer port, the certificates in its
// files.
func (n *nemesis) checkShownCertificates(m *proc.Member) error {
	peer, err := tls.LoadX509KeyPair(filepath.Join(m.Dir, testca.PeerCert), filepath.Join(m.Dir, testca.PeerKey))
	if err != nil {
		return err
	}
	for _, port := range []struct {
		file, url string
		config    *tls.Config
	}{
		{testca.ServerCert, m.ClientURL, n.ca.Client(unnamedClient)},
		{testca.PeerCert, m.ListenPeerURL, n.ca.ClientWith(&peer)},
	} {
		want, err := pki.LoadCertificate(filepath.Join(m.Dir, port.file))
		if err != nil {
			return err
		}
		if err := n.awaitCertificate(m, hostOf(port.url), port.config, want); err != nil {
			return err
		}
	}
	return nil
}

// awaitCertificate waits until a member answers at an address, for it may be starting, and checks the certificate that
// it shows.
func (n *nemesis) awaitCertificate(m *proc.Member, address string, config *tls.Config, want *x509.Certificate) error {
	ctx, cancel := context.WithTimeout(context.Background(), renewTimeout)
	defer cancel()
	last := fmt.Errorf("no response")
	for ctx.Err() == nil {
		state, err := handshake(ctx, address, config)
		switch {
		case err != nil:
			last = err
		case state.PeerCertificates[0].Equal(want):
			return nil
		default:
			// A member reads its files at each handshake, so waiting would change nothing.
			return &verdictError{Unsafe, fmt.Errorf("%s at %s presents certificate %v, but its file contains %v", m.Name, address,
				state.PeerCertificates[0].SerialNumber, want.SerialNumber)}
		}
		ctxtime.Sleep(ctx, 50*time.Millisecond)
	}
	return &verdictError{NotBack, fmt.Errorf("%s presents no certificate at %s: %w", m.Name, address, last)}
}

// updateClients gives each client a new certificate, breaks its connections and returns the old certificates.
func (n *nemesis) updateClients() (old []*tls.Certificate, err error) {
	for _, user := range []string{unnamedClient, certificateUser} {
		cert, err := n.ca.IssueClient(user)
		if err != nil {
			return nil, err
		}
		old = append(old, cert)
	}
	for _, m := range n.cluster.Members {
		n.clients.connections.closeTo(hostOf(m.ClientURL))
	}
	return old, nil
}

// mustRefuse returns a verdict if any member accepts one of these certificates.
func (n *nemesis) mustRefuse(what string, certs []*tls.Certificate) error {
	for _, m := range n.cluster.Members {
		for _, cert := range certs {
			if err := n.refuses(m, cert); err != nil {
				return &verdictError{Unsafe, fmt.Errorf("%s accepted %s (%s)", m.Name, what, cert.Leaf.Subject.CommonName)}
			}
		}
	}
	return nil
}

// refuses returns an error if the member answers a request. An answer that denies the request counts, too: the member
// accepted the handshake.
func (n *nemesis) refuses(m *proc.Member, cert *tls.Certificate) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	client, err := n.clients.dial(m.ClientURL, clientv3.Config{TLS: n.ca.ClientWith(cert)})
	if err != nil {
		return nil
	}
	defer client.Close()
	if _, err := client.AuthStatus(ctx); err == nil {
		return fmt.Errorf("answered")
	}
	return nil
}

// changePermissions grants a role and takes it back, so that every client that logged in has to do so again.
func (n *nemesis) changePermissions(context.Context) error {
	defer n.journal.begin(permissionsChanged, "a role is granted and revoked")()
	ctx, cancel := context.WithTimeout(context.Background(), renewTimeout)
	defer cancel()
	for member := 0; ctx.Err() == nil; member = (member + 1) % len(n.cluster.Members) {
		admin := n.clients.admin(member)
		one, cancel := context.WithTimeout(ctx, requestTimeout)
		_, err := admin.UserGrantRole(one, passwordUser, spareRole)
		if err == nil {
			_, err = admin.UserRevokeRole(one, passwordUser, spareRole)
		}
		cancel()
		if err == nil {
			return nil
		}
		ctxtime.Sleep(ctx, 100*time.Millisecond)
	}
	return nil // no member serves; the round's verdict covers that
}

func hostOf(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		panic(err) // package proc made the URL
	}
	return u.Host
}
