package setup

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
)

// The holder of a certificate is a member, an application, the backup follower or the administrator.
const (
	adminHolder = "admin"
	backupUser  = "backup"
	rootUser    = "root"
)

// authority is the content of ca/, in the layout of "holdfast cert".
type authority struct {
	*pki.Authority
	trusted []*x509.Certificate     // several during a rotation
	stored  tlsfiles.RevocationFile // revoked.crl as it was read, which may have other CAs' lists
	list    []byte                  // revoked.crl as it will be; nil if the CA's list must be signed again
	revoked []*x509.Certificate     // the entries of the CA's list; only their serial numbers count
}

// newAuthority uses the name of the CAs of "holdfast cert". Revocations apply to all CAs of one name, and so outlast a rotation.
func newAuthority(now time.Time) (*authority, error) {
	ca, err := pki.NewAuthority("holdfast CA", now, caLifetime)
	if err != nil {
		return nil, err
	}
	return &authority{Authority: ca, trusted: ca.Chain()}, nil
}

func loadAuthority(dir string) (a *authority, err error) {
	a = new(authority)
	a.trusted, err = tlsfiles.ReadCertificates(filepath.Join(dir, "ca.crt"))
	key, keyErr := tlsfiles.ReadKey(filepath.Join(dir, "ca.key"))
	if err = cmp.Or(err, keyErr); err == nil {
		a.Authority, err = pki.FindAuthority(a.trusted, key)
	}
	if err != nil {
		return nil, fmt.Errorf("the CA in %s is not usable (%w): put its ca.crt and ca.key back", dir, err)
	}
	if err := a.loadList(filepath.Join(dir, "revoked.crl")); err != nil {
		return nil, fmt.Errorf("%w; put the revocation list back, for example from a member's machine", err)
	}
	return a, nil
}

// loadList refuses a missing list, because a new list would readmit the revoked certificates.
func (a *authority) loadList(file string) error {
	stored, err := tlsfiles.ReadRevocations(file, a.trusted...)
	if err != nil {
		return err
	}
	a.stored = *stored
	for _, serial := range stored.Serials(a.Cert) {
		a.revoked = append(a.revoked, &x509.Certificate{SerialNumber: serial})
	}
	if slices.ContainsFunc(a.trusted, stored.HasListOf) {
		a.list = stored.Encode()
	}
	return nil
}

func (a *authority) isRevoked(cert *x509.Certificate) bool {
	return a.stored.Has(cert) || slices.ContainsFunc(a.revoked, func(c *x509.Certificate) bool { return c.SerialNumber.Cmp(cert.SerialNumber) == 0 })
}

// checkRevocable refuses a certificate that members would accept despite an entry in the CA's list, as during a rotation
// to a CA with another name.
func (a *authority) checkRevocable(cert *x509.Certificate) error {
	trusted := slices.ContainsFunc(a.trusted, func(ca *x509.Certificate) bool { return pki.Issued(ca, cert) })
	if trusted && cert.Issuer.String() != a.Cert.Subject.String() {
		return fmt.Errorf("its issuer %q is still trusted, and the list of %q can't revoke that CA's certificates: "+
			`finish the rotation of the CA (docs/tls.md), or run "holdfast cert" with --revoke and that CA's key, and join that list to ca/revoked.crl`,
			cert.Issuer, a.Cert.Subject)
	}
	return nil
}

// issuedCopy returns the name of the CA's copy of a certificate.
func issuedCopy(holder string, cert *x509.Certificate) string {
	return path.Join("ca/issued", holder, fmt.Sprintf("%x.crt", cert.SerialNumber))
}

// validIssued returns a holder's certificates that are neither expired nor revoked.
func (p *plan) validIssued(holder string) (valid []*x509.Certificate, err error) {
	dir := p.path("ca", "issued", holder)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) != ".crt" {
			continue
		}
		cert, err := pki.LoadCertificate(filepath.Join(dir, entry.Name()))
		if err != nil {
			return nil, fmt.Errorf("%w; restore or remove that copy of a certificate", err)
		}
		if p.now.Before(cert.NotAfter) && !p.ca.isRevoked(cert) {
			valid = append(valid, cert)
		}
	}
	return valid, nil
}

// revokeIssued revokes a holder's unexpired certificates for which lost is true, and reports whether there were any.
func (p *plan) revokeIssued(holder string, lost func(*x509.Certificate) bool) (found bool, err error) {
	valid, err := p.validIssued(holder)
	for _, cert := range valid {
		if !lost(cert) {
			continue
		}
		if err := p.ca.checkRevocable(cert); err != nil {
			return false, fmt.Errorf("cannot revoke %s: %w", p.path(issuedCopy(holder, cert)), err)
		}
		p.ca.revoked = append(p.ca.revoked, cert)
		p.ca.list = nil
		found = true
	}
	return found, err
}

// planRevocations revokes the certificates of the named holders, and of each machine that the description has dropped.
func (p *plan) planRevocations(named []string) error {
	holders, err := subfolders(p.path("ca", "issued"))
	if err != nil {
		return err
	}
	for _, name := range named {
		if !slices.Contains(holders, name) {
			return fmt.Errorf("%s has issued no certificate to %q: pass one of %q to --revoke", p.dir, name, holders)
		}
	}
	for _, holder := range holders {
		m, listed := memberNamed(p.members, holder)
		found, err := p.revokeIssued(holder, func(cert *x509.Certificate) bool {
			ofMachine := slices.Contains(cert.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
			return slices.Contains(named, holder) || ofMachine && (!listed || cert.VerifyHostname(m.Host) != nil)
		})
		if err != nil {
			return err
		}
		if found {
			p.revoked = append(p.revoked, holder)
		}
	}
	if p.ca.list == nil {
		own, err := p.ca.Revoke(p.ca.revoked, p.now, caLifetime)
		if err != nil {
			return fmt.Errorf("the CA cannot sign a revocation list (%w): use a CA with the key usage cRLSign and a key identifier", err)
		}
		p.ca.list = tlsfiles.ReplaceList(p.ca.Cert, own, &p.ca.stored)
	}
	p.add("ca/revoked.crl", p.ca.list)
	return nil
}

// subfolders returns the names of the folders in dir, which may be missing.
func subfolders(dir string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, entry := range entries {
		if entry.IsDir() {
			names = append(names, entry.Name())
		}
	}
	return names, err
}

// memberRequests returns the requests for a member's server and peer certificates. A peer certificate also opens the
// client port, so its common name has a colon, which the name of no admitted user has.
func (d *description) memberRequests(m member) (server, peer pki.Request) {
	own := append([]string{m.Host}, m.names...)
	server = pki.Request{CommonName: "server:" + m.Name, Hosts: slices.Concat(own, d.names), Server: true}
	if ip, err := netip.ParseAddr(m.Host); err == nil && ip.Is4() && ip.IsLoopback() {
		own = append(own, "127.0.0.1") // the source address of all connections within 127.0.0.0/8
	}
	return server, pki.Request{CommonName: "peer:" + m.Name, Hosts: own, Server: true, Client: true}
}

// addPair plans NAME.key and NAME.crt. It keeps the existing files if they are still good.
func (p *plan) addPair(holder, name string, r pki.Request) error {
	pair := p.goodPair(name, r)
	if pair == nil {
		r.Valid = min(p.lifetime, p.ca.Cert.NotAfter.Sub(p.now))
		var err error
		if pair, err = p.ca.Issue(r, p.now); err != nil {
			return err
		}
	}
	loaded, err := tls.X509KeyPair(pair.Cert, pair.Key)
	if err != nil {
		return err
	}
	// The copy precedes the certificate, so that no certificate can be installed that init can't revoke.
	p.add(issuedCopy(holder, loaded.Leaf), pair.Cert)
	p.add(name+".key", pair.Key)
	p.files = append(p.files, file{name: name + ".crt", content: pair.Cert, holder: holder, issued: loaded.Leaf.NotBefore})
	return nil
}

// goodPair returns nil if a certificate is missing, damaged, revoked, from another CA, for another request, or in the
// last third of its life.
func (p *plan) goodPair(name string, r pki.Request) *pki.Pair {
	certPEM, certErr := os.ReadFile(p.path(name + ".crt"))
	keyPEM, keyErr := os.ReadFile(p.path(name + ".key"))
	loaded, err := tls.X509KeyPair(certPEM, keyPEM)
	if cmp.Or(certErr, keyErr, err) != nil || p.renew {
		return nil
	}
	cert := loaded.Leaf
	hosts := slices.Clone(cert.DNSNames)
	for _, ip := range cert.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	matches := cert.Subject.CommonName == r.CommonName && slices.Equal(sortedSet(hosts), sortedSet(r.Hosts))
	due := cert.NotAfter.Sub(p.now) < (cert.NotAfter.Sub(cert.NotBefore)-pki.Backdate)/3
	if !matches || due || !pki.Issued(p.ca.Cert, cert) || p.ca.isRevoked(cert) {
		return nil
	}
	return &pki.Pair{Cert: certPEM, Key: keyPEM}
}

func sortedSet(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }
