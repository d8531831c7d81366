package cert

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/disk/durable"
)

// certPlan collects the files and the output of one "holdfast cert". Only write changes the disk.
type certPlan struct {
	*certFlags
	dir       string
	now       time.Time
	authority *pki.Authority
	trusted   []*x509.Certificate // DIR/ca.crt, as it will be
	files     []pki.File
	output    strings.Builder
}

// certLeaf is one of the certificates that a CA signs for DIR.
type certLeaf struct {
	pki.Request       // applies if the certificate is new
	certFile, keyFile string
	old               []*x509.Certificate // with its chain; nil if the file doesn't exist
}

func (p *certPlan) path(name string) string { return filepath.Join(p.dir, name) }

func (p *certPlan) printWarning(format string, args ...any) {
	fmt.Fprintf(&p.output, "Warning: "+format+".\n", args...)
}

// report prints the action on a certificate file.
func (p *certPlan) report(action, path string, cert *x509.Certificate) {
	about := cert.Subject.CommonName
	if names := hostsOf(cert); len(names) > 0 {
		about += " for " + strings.Join(names, ", ")
	}
	fmt.Fprintf(&p.output, "%-7s %s: %s, valid until %s\n", action, path, cli.Visible(about), p.date(cert.NotAfter))
}

// date includes the time of day only for a date that is near.
func (p *certPlan) date(t time.Time) string {
	if t.Sub(p.now).Abs() < 48*time.Hour {
		return t.UTC().Format(time.RFC3339)
	}
	return t.UTC().Format(time.DateOnly)
}

// addPair puts the key first, because a change of the certificate makes readers load both files.
func (p *certPlan) addPair(pair *pki.Pair, certFile, keyFile string) {
	p.files = append(p.files, pki.File{Path: keyFile, Content: pair.Key, Mode: 0o600}, pki.File{Path: certFile, Content: pair.Cert, Mode: 0o644})
}

func (p *certPlan) write(out io.Writer) error {
	if err := durable.MkdirAll(p.dir, 0o700); err != nil {
		return err
	}
	if err := pki.WriteAll(p.files); err != nil {
		return err
	}
	if len(p.files) == 0 { // an earlier command may have been killed before its last sync
		_ = durable.SyncName(p.path("ca.crt")) // the directory may be read-only
	}
	_, err := io.WriteString(out, p.output.String())
	return err
}

// addCertificates plans the CA, the certificates and the first revocation list.
func (p *certPlan) addCertificates() error {
	if info, err := os.Stat(p.dir); err == nil && !info.IsDir() {
		return fmt.Errorf("%s is a file: name the directory of the certificates", p.dir)
	}
	leaves, err := p.leaves()
	if err != nil {
		return err
	}
	if len(leaves) == 0 {
		return fmt.Errorf("%s has no certificate to renew (server.crt, peer.crt or client.crt): check the directory's name, or omit --renew to create certificates", p.dir)
	}
	empty := !slices.ContainsFunc(leaves, func(l certLeaf) bool { return l.old != nil })
	if err := p.addAuthority(empty && (!p.renew || p.given("hosts"))); err != nil {
		return err
	}
	for i, leaf := range leaves {
		linked := func(l certLeaf) bool {
			return l.Server == leaf.Server && pki.SamePath(l.certFile, leaf.certFile) && pki.SamePath(l.keyFile, leaf.keyFile)
		}
		switch {
		case leaf.old != nil && !p.renew:
			err = p.keep(leaf)
		case slices.ContainsFunc(leaves[:i], linked):
			fmt.Fprintf(&p.output, "linked  %s: the same file as %s\n", leaf.certFile, leaves[0].certFile)
		default:
			err = p.issue(leaf)
		}
		if err != nil {
			return err
		}
	}
	if p.renew {
		p.warnOfOmissions(leaves, empty)
	}
	if leaves[0].Server && (empty || !p.renew) || fileExists(p.path(revokedList)) {
		return p.beginList()
	}
	return nil
}

// leaves returns the certificates that exist, and those that the flags ask for.
func (p *certPlan) leaves() (leaves []certLeaf, err error) {
	member := fileExists(p.path("server.crt")) || fileExists(p.path("peer.crt"))
	newMember, newClient := p.ca == "" || p.given("hosts") || !p.given("user"), true
	if p.renew {
		newMember = p.given("hosts") && !member
		newClient = p.given("user") || newMember
	}
	for _, l := range []struct {
		name    string
		create  bool
		request pki.Request
	}{
		{"server", newMember, pki.Request{CommonName: "server", Hosts: p.hosts.names, Server: true, Valid: p.valid}},
		{"peer", newMember, pki.Request{CommonName: "peer", Hosts: p.hosts.names, Server: true, Client: true, Valid: p.valid}},
		{"client", newClient, pki.Request{CommonName: p.user, Client: true, Valid: p.valid}},
	} {
		leaf := certLeaf{Request: l.request, certFile: p.path(l.name + ".crt"), keyFile: p.path(l.name + ".key")}
		if fileExists(leaf.certFile) {
			if leaf.old, err = tlsfiles.ReadCertificates(leaf.certFile); err != nil {
				return nil, fmt.Errorf("%w; make the file readable, restore the file, or remove it and create the certificate without --renew", err)
			}
			leaf.old = leafFirst(leaf.old)
		}
		if leaf.old != nil || l.create {
			leaves = append(leaves, leaf)
		}
	}
	return leaves, nil
}

// leafFirst reorders a chain, because exports have no fixed order.
func leafFirst(chain []*x509.Certificate) []*x509.Certificate {
	if i := slices.IndexFunc(chain, func(c *x509.Certificate) bool { return !c.IsCA }); i > 0 {
		return slices.Concat(chain[i:i+1], chain[:i], chain[i+1:])
	}
	return chain
}

// keep refuses flags that contradict an existing certificate. Other faults are only warnings, because
// scripts repeat the command before each start.
func (p *certPlan) keep(leaf certLeaf) error {
	old := leaf.old[0]
	missing := hostsBeyond(leaf.Hosts, hostsOf(old))
	missing = slices.DeleteFunc(missing, func(host string) bool { return old.VerifyHostname(host) == nil })
	switch {
	case p.given("hosts") && len(missing) > 0:
		return fmt.Errorf("%s exists, and doesn't list %s: add --renew to replace the certificate", leaf.certFile, strings.Join(missing, ", "))
	case p.given("user") && !leaf.Server && old.Subject.CommonName != p.user:
		return fmt.Errorf("%s exists, and is for the user %q: add --renew to replace the certificate, or name another directory", leaf.certFile, old.Subject.CommonName)
	case p.ca != "" && !pki.Issued(p.authority.Cert, old):
		return fmt.Errorf("%s exists, and is from another CA than --ca: add --renew to replace the certificate, or name another directory", leaf.certFile)
	}
	p.report("kept", leaf.certFile, old)
	if extra := hostsBeyond(hostsOf(old), leaf.Hosts); leaf.Server && p.given("hosts") && len(extra) > 0 {
		p.printWarning("%s still lists %s: add --renew to apply --hosts", leaf.certFile, cli.Visible(strings.Join(extra, ", ")))
	}
	if (p.given("years") || p.given("valid-for")) && (old.NotAfter.Sub(old.NotBefore)-pki.Backdate-p.valid).Abs() > time.Second {
		p.printWarning("%s keeps its dates: add --renew to apply the requested validity", leaf.certFile)
	}
	if err := p.verify(leaf.old, p.now); err != nil {
		p.printWarning("%s is not valid (%s): add --renew to replace the certificate", leaf.certFile, cli.Visible(err.Error()))
	}
	return nil
}

// issue plans a new or renewed certificate, and verifies it for its first and its last day.
func (p *certPlan) issue(leaf certLeaf) (err error) {
	if err := p.checkAuthorityDates(); err != nil {
		return err
	}
	if pki.SamePath(leaf.keyFile, p.caPath("ca.key")) {
		return fmt.Errorf("%s is the CA's key, which must not be replaced: remove the link", leaf.keyFile)
	}
	if target, err := filepath.EvalSymlinks(leaf.keyFile); err == nil && isLink(leaf.keyFile) && !isLink(leaf.certFile) {
		return fmt.Errorf("%s is a link to %s, which another certificate may need: remove the link, or link %s too", leaf.keyFile, target, leaf.certFile)
	}
	var pair *pki.Pair
	if leaf.old == nil {
		pair, err = p.authority.Issue(leaf.Request, p.now)
	} else {
		pair, err = p.renewed(leaf)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", leaf.certFile, err)
	}
	loaded, err := tls.X509KeyPair(pair.Cert, pair.Key)
	var chain []*x509.Certificate
	if err == nil {
		chain, err = x509.ParseCertificates(slices.Concat(loaded.Certificate...))
	}
	for _, at := range []time.Time{p.now, p.now.Add(p.valid).Truncate(time.Second)} {
		if err == nil {
			err = p.verify(chain, at)
		}
	}
	if err != nil {
		return fmt.Errorf("the new %s would not be valid for its whole term (%w): check the CA, its issuers and the hosts", leaf.certFile, err)
	}
	p.addPair(pair, leaf.certFile, leaf.keyFile)
	p.report("created", leaf.certFile, chain[0])
	if leaf.Server && len(hostsOf(chain[0])) == 0 {
		p.printWarning("%s lists no host, so clients refuse it from a server: renew it with --hosts", leaf.certFile)
	}
	return nil
}

func (p *certPlan) renewed(leaf certLeaf) (*pki.Pair, error) {
	old, r := leaf.old[0], pki.Renewal{Old: leaf.old, Valid: p.valid}
	content, err := tlsfiles.ReadFile(leaf.certFile)
	if err == nil {
		r.OldKey, err = tlsfiles.ReadFile(leaf.keyFile)
	}
	switch issued := pki.Issued(p.authority.Cert, old); {
	case err != nil && !errors.Is(err, fs.ErrNotExist): // a renewal replaces a lost key
		return nil, err
	case bytes.Contains(content, []byte("PRIVATE KEY")):
		return nil, fmt.Errorf("the file also contains a private key: move the key to %s", leaf.keyFile)
	case bytes.Contains(r.OldKey, []byte("ENCRYPTED")):
		return nil, fmt.Errorf("the old key is encrypted, but a new key would not be: remove %s to accept that", leaf.keyFile)
	case !issued && p.ca == "":
		return nil, fmt.Errorf("the CA in %s did not issue this certificate: pass its issuer's directory as --ca. "+
			"To change the CA, which the cluster must trust first, pass the new CA's directory", p.dir)
	case !issued:
		p.printWarning("%s changes its CA: install the certificate only once the cluster trusts the new CA", leaf.certFile)
	}
	if leaf.Server && p.given("hosts") {
		r.Hosts = leaf.Hosts
		if lost := hostsBeyond(hostsOf(old), r.Hosts); len(lost) > 0 {
			p.printWarning("%s no longer lists %s: --hosts must include every host that is still in use", leaf.certFile, cli.Visible(strings.Join(lost, ", ")))
		}
	}
	if !leaf.Server && p.given("user") {
		r.CommonName = &p.user
	}
	return p.authority.Renew(r, p.now)
}

// verify checks a certificate and its chain as a holder of DIR/ca.crt does.
func (p *certPlan) verify(chain []*x509.Certificate, at time.Time) error {
	options := x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), CurrentTime: at, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}}
	options.Roots.AppendCertsFromPEM(pki.Encode(p.trusted))
	// A certificate without a chain works where the other side has the intermediate CA.
	options.Intermediates.AppendCertsFromPEM(pki.Encode(slices.Concat(chain[1:], p.authority.Chain())))
	_, err := chain[0].Verify(options)
	return err
}

// warnOfOmissions names the certificates that a renewal has skipped, such as kubeadm's healthcheck-client.crt.
func (p *certPlan) warnOfOmissions(leaves []certLeaf, empty bool) {
	if empty {
		p.printWarning("%s had no certificate to renew: if you expected one, check the directory's name, and don't install these files", p.dir)
	}
	entries, _ := os.ReadDir(p.dir) // a new directory has none
	for _, entry := range entries {
		path := p.path(entry.Name())
		if filepath.Ext(path) != ".crt" || slices.ContainsFunc(leaves, func(l certLeaf) bool { return pki.SamePath(l.certFile, path) }) {
			continue
		}
		if certs, err := tlsfiles.ReadCertificates(path); err == nil && !certs[0].IsCA {
			p.printWarning("%s was not renewed, and is valid until %s: to renew it, link it and its key into another directory as client.crt and client.key",
				cli.Visible(path), p.date(certs[0].NotAfter))
		}
	}
}

func hostsOf(cert *x509.Certificate) []string {
	names := slices.Clone(cert.DNSNames)
	for _, ip := range cert.IPAddresses {
		names = append(names, ip.String())
	}
	return names
}

// hostsBeyond returns the hosts that others lacks.
func hostsBeyond(hosts, others []string) []string {
	return slices.DeleteFunc(slices.Clone(hosts), func(host string) bool {
		return slices.ContainsFunc(others, func(other string) bool { return strings.EqualFold(host, other) })
	})
}

func isLink(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.Mode()&fs.ModeSymlink != 0
}

// fileExists is also true for a broken link and for a path that this user can't examine, so that reading reports the fault.
func fileExists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}
