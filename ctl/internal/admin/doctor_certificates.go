package admin

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/ctl/internal/advice"
	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/member/certcheck"
	"github.com/holdfast-db/holdfast/internal/member/reason"
	"github.com/holdfast-db/holdfast/server"
)

// checkCertificates checks the TLS files that the member's settings name, and this command's own certificates.
func (d *doctor) checkCertificates() {
	now, clients, peers := time.Now(), d.config.ClientTLS, d.config.PeerTLS
	d.checkTLSFiles(clients, certcheck.Plane{URLs: urlsOf(d.config.AdvertiseClientURLs)}, now)
	d.checkTLSFiles(peers, certcheck.Plane{Peer: true, URLs: urlsOf(d.config.InitialAdvertisePeerURLs)}, now)
	files := []string{
		clients.CertFile, clients.ClientCertFile, clients.TrustedCAFile, peers.CertFile, peers.ClientCertFile, peers.TrustedCAFile,
		d.flags.TLS.Cert, d.flags.TLS.CACert,
	}
	for i, file := range files {
		if info, err := os.Stat(file); err == nil && info.Mode().IsRegular() && !slices.Contains(files[:i], file) { // a pipe can be read only once
			d.checkCertificate(file, now)
		}
	}
}

// checkTLSFiles loads the files as a start does, and reports why new connections would fail.
func (d *doctor) checkTLSFiles(t server.TLS, plane certcheck.Plane, now time.Time) {
	plane.Files = tlsfiles.Files{Cert: t.CertFile, Key: t.KeyFile, ClientCert: t.ClientCertFile, ClientKey: t.ClientKeyFile, CA: t.TrustedCAFile, CRL: t.CRLFile}
	plane.Mutual, plane.SelfMade = t.ClientCertAuth || t.TrustedCAFile != "", t.CertFile == ""
	if t.CertFile == "" && !t.Auto {
		return
	}
	report := func(level string, code reason.Code, text, do string) {
		if !d.hasReported(text) {
			d.addCoded(level, "certificate", reason.Condition{Code: code, Text: text}, do)
		}
	}
	loader, err := tlsfiles.New(plane.Files, tlsfiles.Options{})
	if errors.Is(err, os.ErrPermission) {
		report(levelProblem, reason.TLSReloadFailed, err.Error(), "run doctor as the member's user. If you already do, the member can't start: correct the file's owner")
		return
	} else if err != nil {
		report(levelProblem, reason.TLSReloadFailed, err.Error(), "correct the file: the member can't start with it")
		return
	}
	for _, w := range loader.Current().Warnings {
		report(levelWarning, reason.TLSReloadFailed, w.Err.Error(), "correct the file; no restart is needed")
	}
	for _, c := range plane.Checks(loader.Current(), now) {
		switch {
		case c.Failure == "":
		case c.Certain:
			report(levelWarning, reason.CertificateUnusable, c.Failure, advice.For(reason.CertificateUnusable))
		case plane.Peer: // clients often have other CAs and names
			d.doubts = append(d.doubts, c.Failure)
		}
	}
}

// reportDoubts reports the failed checks of peer certificates that may not matter, unless the member has warned of them.
func (d *doctor) reportDoubts() {
	for _, text := range d.doubts {
		if !slices.ContainsFunc(d.found, func(f finding) bool { return strings.HasPrefix(f.Found, cli.Visible(text)) }) {
			d.addCoded(levelNotice, "certificate", reason.Condition{Code: reason.CertificateUnusable, Text: text},
				"correct the files, unless the peers trust other CAs than this member, or connect through a proxy")
		}
	}
}

// hasReported reports whether a finding about a certificate already has the beginning of text. A member's own
// report adds the consequences to the same words.
func (d *doctor) hasReported(text string) bool {
	return slices.ContainsFunc(d.found, func(f finding) bool {
		return f.About == "certificate" && strings.HasPrefix(cli.Visible(text), f.Found)
	})
}

func (d *doctor) checkCertificate(file string, now time.Time) {
	if certs, _ := tlsfiles.ReadCertificates(file); len(certs) > 0 { // loading the file reports any error
		d.checkExpiry(file, certs, now)
	}
}

// checkExpiry reports the first certificate that is due, among those that the file has no renewal of.
func (d *doctor) checkExpiry(file string, certs []*x509.Certificate, now time.Time) {
	needed := certs[0] // a leaf, or else the last usable CA
	if needed.IsCA {
		needed = slices.MaxFunc(certs, certcheck.ByExpiry)
	}
	current := slices.DeleteFunc(slices.SortedFunc(slices.Values(certs), certcheck.ByExpiry), func(c *x509.Certificate) bool {
		return c != needed && slices.ContainsFunc(certs, func(other *x509.Certificate) bool {
			return bytes.Equal(other.RawSubject, c.RawSubject) && certcheck.ByExpiry(other, c) > 0
		})
	})
	report := func(level string, code reason.Code, c *x509.Certificate, do string) {
		d.addCoded(level, "certificate", reason.Condition{Code: code, Text: certcheck.Expiry{Path: file, Cert: c}.Describe(now)}, do)
	}
	switch due := slices.IndexFunc(current, func(c *x509.Certificate) bool { return certcheck.Due(c, now) }); {
	case now.After(needed.NotAfter):
		report(levelProblem, reason.CertificateExpired, needed, advice.For(reason.CertificateExpired))
	case due < 0:
		d.add(levelOK, "certificate", fmt.Sprintf("%s is valid until %s", file, current[0].NotAfter.Format(time.DateOnly)), "")
	case now.After(current[due].NotAfter):
		report(levelWarning, reason.CertificateExpired, current[due], "renew that certificate if a chain needs it, or remove it from the file; no restart is needed")
	default:
		report(levelWarning, reason.CertificateExpires, current[due], advice.For(reason.CertificateExpires))
	}
}
