package cert

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// revokedList is the name of the list of revoked certificates.
const revokedList = "revoked.crl"

// caPath returns the path of a file in the CA's directory.
func (p *certPlan) caPath(name string) string { return filepath.Join(cmp.Or(p.ca, p.dir), name) }

// loadAuthority sets p.authority, and p.trusted to the content of its ca.crt.
func (p *certPlan) loadAuthority() (err error) {
	certFile, keyFile := p.caPath("ca.crt"), p.caPath("ca.key")
	p.trusted, err = tlsfiles.ReadCertificates(certFile)
	key, keyErr := tlsfiles.ReadKey(keyFile)
	if err = cmp.Or(err, keyErr); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("the CA is needed (%w): put ca.crt and ca.key back, or pass their directory as --ca", err)
	} else if err != nil {
		return err
	}
	if p.authority, err = pki.FindAuthority(p.trusted, key); err != nil {
		return fmt.Errorf("%s and %s are not a CA: %w; restore the CA's files, or pass their directory as --ca", certFile, keyFile, err)
	}
	return nil
}

// addAuthority loads or creates the CA, and plans DIR/ca.crt.
func (p *certPlan) addAuthority(mayCreate bool) error {
	if mayCreate && p.ca == "" && !fileExists(p.path("ca.crt")) {
		if !fileExists(p.path("ca.key")) {
			return p.newAuthority()
		}
		if p.resumeAuthority() {
			return nil
		}
	}
	if err := p.loadAuthority(); err != nil {
		return err
	}
	// After a CA rotation through the subdirectory "next", the retired CA can remain in its place.
	next, err := tlsfiles.ReadCertificates(p.caPath("next/ca.crt"))
	if err == nil && !slices.ContainsFunc(next, p.authority.Cert.Equal) && !next[0].NotBefore.Before(p.authority.Cert.NotBefore) {
		newer := fmt.Sprintf("%s has a newer CA than %s: if the cluster has moved to the newer CA, use that directory", p.caPath("next"), p.caPath(""))
		if p.renew && p.ca == "" {
			return fmt.Errorf("%s; otherwise add --ca %s", newer, cli.Quoted(p.dir))
		}
		p.printWarning("%s", newer)
	}
	return p.copyAuthority()
}

func (p *certPlan) newAuthority() (err error) {
	if p.authority, err = pki.NewAuthority("holdfast CA", p.now, max(caYears*oneYear, p.valid+oneYear)); err != nil {
		return err
	}
	pair, err := p.authority.Pair()
	if err != nil {
		return err
	}
	p.trusted = p.authority.Chain()
	p.addPair(pair, p.path("ca.crt"), p.path("ca.key"))
	p.report("created", p.path("ca.crt"), p.authority.Cert)
	return nil
}

// resumeAuthority plans DIR/ca.crt if a command was interrupted between the CA's two files. It reports whether that
// command has left the certificate of DIR/ca.key.
func (p *certPlan) resumeAuthority() bool {
	key, err := tlsfiles.ReadKey(p.path("ca.key"))
	if err != nil {
		return false
	}
	for _, name := range pki.Staged(p.path("ca.crt")) {
		certs, err := tlsfiles.ReadCertificates(name)
		if err != nil {
			continue
		}
		p.authority, err = pki.FindAuthority(certs, key)
		if err != nil {
			continue
		}
		p.trusted = certs
		p.files = append(p.files, pki.File{Path: p.path("ca.crt"), Content: pki.Encode(certs), Mode: 0o644})
		p.report("created", p.path("ca.crt"), p.authority.Cert)
		return true
	}
	return false
}

// copyAuthority makes DIR/ca.crt verify the CA's certificates. A file that does so already keeps its other CAs.
func (p *certPlan) copyAuthority() error {
	path := p.path("ca.crt")
	old, err := tlsfiles.ReadCertificates(path)
	if err != nil && fileExists(path) {
		return fmt.Errorf("%w; remove the file to get a copy of the CA's", err)
	}
	refreshed := p.authority.Refresh(old)
	trusts := func(ca *x509.Certificate) bool {
		return slices.ContainsFunc(p.authority.Chain(), func(c *x509.Certificate) bool { return c.Equal(ca) || pki.Issued(ca, c) })
	}
	if slices.ContainsFunc(refreshed, trusts) {
		p.trusted = refreshed
		if slices.Equal(refreshed, old) {
			p.report("kept", path, old[slices.IndexFunc(old, trusts)])
			return nil
		}
	} else if old != nil {
		target, _ := filepath.EvalSymlinks(path) // the file was just read
		if fileExists(filepath.Join(filepath.Dir(target), "ca.key")) {
			return fmt.Errorf("%s has its own CA, %s, which differs from --ca: omit --ca, or name another directory", p.dir, target)
		}
		if isLink(path) {
			return fmt.Errorf("%s is a link to another CA's certificate, %s, which others may use: remove the link", path, target)
		}
		p.printWarning("%s was the certificate of another CA: install new certificates only once the cluster trusts their CA", path)
	}
	p.files = append(p.files, pki.File{Path: path, Content: pki.Encode(p.trusted), Mode: 0o644})
	p.report("copied", path, p.authority.Cert)
	return nil
}

// checkAuthorityDates refuses a CA that is not valid, and ends the validity of new certificates with the CA's.
func (p *certPlan) checkAuthorityDates() error {
	for _, c := range p.authority.Chain() {
		name := fmt.Sprintf("the CA %q in %s", c.Subject.CommonName, p.caPath("ca.crt"))
		switch left := c.NotAfter.Sub(p.now); {
		case left < time.Second:
			return fmt.Errorf("%s expired on %s: rotate the CA (docs/tls.md)", name, p.date(c.NotAfter))
		case p.now.Before(c.NotBefore):
			return fmt.Errorf("%s is not valid before %s: check this machine's clock", name, p.date(c.NotBefore))
		case left < p.valid:
			p.valid = left
			p.printWarning("%s expires on %s, and new certificates expire with it: rotate the CA before then (docs/tls.md)", name, p.date(c.NotAfter))
		}
	}
	return nil
}

// beginList plans DIR's list of revoked certificates, so that members can start with its flags before a key is stolen.
// It also replaces an outdated copy of the CA's list, whose installation would admit revoked certificates again.
func (p *certPlan) beginList() error {
	path := p.path(revokedList)
	if fileExists(path) && !p.copiesList() {
		return nil
	}
	files, err := readLists(p.authority.Cert, p.caPath(revokedList), path)
	if err != nil || fileExists(path) && files[1].Includes(&files[0].Revocations) {
		return err
	}
	list, count, err := p.signList(files, nil, path)
	if err != nil { // kubeadm's CAs, for example, sign no lists
		p.printWarning("%s", err)
		return nil
	}
	p.addList("created", path, tlsfiles.ReplaceList(p.authority.Cert, list, files...), count)
	return nil
}

// copiesList reports whether DIR's list is a copy of the list in the CA's directory.
func (p *certPlan) copiesList() bool {
	return p.ca != "" && !fileExists(p.path("ca.key")) && !pki.SamePath(p.path(revokedList), p.caPath(revokedList))
}

// addRevoked adds the certificates of --revoke to the CA's list. A CA has one list, because a member loads one file.
func (p *certPlan) addRevoked() error {
	if err := p.loadAuthority(); err != nil {
		return err
	}
	paths := []string{p.caPath(revokedList)}
	if p.copiesList() {
		paths = append(paths, p.path(revokedList))
	}
	files, err := readLists(p.authority.Cert, paths...)
	if err != nil {
		return err
	}
	var revoked []*x509.Certificate
	for _, file := range p.revoke {
		certs, err := tlsfiles.ReadCertificates(file)
		if err != nil {
			return err
		}
		if certs = leafFirst(certs); !pki.Issued(p.authority.Cert, certs[0]) {
			return fmt.Errorf("%s was not signed by %s: pass its issuer's directory as --ca", file, p.caPath("ca.crt"))
		}
		revoked = append(revoked, certs[0])
	}
	list, count, err := p.signList(files, revoked, paths[0])
	if err != nil {
		return err
	}
	p.addList("created", paths[0], tlsfiles.ReplaceList(p.authority.Cert, list, files[0]), count)
	if p.copiesList() { // members load the copy, so the copy gets the other CAs' lists of both files
		p.addList("copied", paths[1], tlsfiles.ReplaceList(p.authority.Cert, list, files...), count)
	}
	p.output.WriteString("next: copy the list to each member's --client-crl-file and --peer-crl-file; no restart is needed\n")
	return nil
}

// signList returns a list with the CA's revocations from the files and with more, and the number of its entries. path
// is for the error.
func (p *certPlan) signList(files []*tlsfiles.RevocationFile, more []*x509.Certificate, path string) (list []byte, count int, err error) {
	var revoked []*x509.Certificate
	for _, file := range files {
		for _, serial := range file.Serials(p.authority.Cert) {
			revoked = append(revoked, &x509.Certificate{SerialNumber: serial})
		}
	}
	revoked = distinct(append(revoked, more...))
	if list, err = p.authority.Revoke(revoked, p.now, caYears*oneYear); err != nil {
		return nil, 0, fmt.Errorf("the CA cannot sign %s (%w): revocation needs a CA with the key usage cRLSign and a key identifier", path, err)
	}
	return list, len(revoked), nil
}

// addList plans a file of revocation lists, in which the CA's list has count entries.
func (p *certPlan) addList(action, path string, content []byte, count int) {
	p.files = append(p.files, pki.File{Path: path, Content: content, Mode: 0o644})
	fmt.Fprintf(&p.output, "%-7s %s: %d revoked\n", action, path, count)
}

// readLists returns the revocation lists at each path. A missing file has no list.
func readLists(ca *x509.Certificate, paths ...string) (files []*tlsfiles.RevocationFile, err error) {
	for _, path := range paths {
		file := new(tlsfiles.RevocationFile)
		if fileExists(path) {
			if file, err = tlsfiles.ReadRevocations(path, ca); err != nil {
				return nil, err
			}
		}
		files = append(files, file)
	}
	return files, nil
}

// distinct keeps the first certificate with each serial number.
func distinct(certs []*x509.Certificate) []*x509.Certificate {
	seen := map[string]bool{}
	return slices.DeleteFunc(certs, func(c *x509.Certificate) (repeated bool) {
		repeated, seen[c.SerialNumber.String()] = seen[c.SerialNumber.String()], true
		return repeated
	})
}
