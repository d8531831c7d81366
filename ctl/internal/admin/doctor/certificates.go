package doctor

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/ctl/internal/admin/status"
	"github.com/holdfast-db/holdfast/ctl/internal/advice"
	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/certcheck"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/server"
)

// checkCertificates checks the TLS files that the member's settings name, and this command's own certificates.
func (d *doctor) checkCertificates() {
	now, clients, peers := time.Now(), d.config.ClientTLS, d.config.PeerTLS
	d.checkTLSFiles(clients, certcheck.Plane{URLs: urlsOf(d.config.AdvertiseClientURLs)}, now)
	d.checkTLSFiles(peers, certcheck.Plane{Peer: true, URLs: urlsOf(d.config.InitialAdvertisePeerURLs)}, now)
	var checked []string
	check := func(ca string, leaves ...string) {
		for _, file := range append(leaves, ca) {
			certs := readRegular(file)
			if len(certs) > 0 && file != ca {
				d.inUse = append(d.inUse, certcheck.Chain(certs, readRegular(ca))...)
			}
			if len(certs) > 0 && !slices.Contains(checked, file) {
				checked = append(checked, file)
				d.checkExpiry(file, certs, now)
			}
		}
	}
	check(clients.TrustedCAFile, clients.CertFile, clients.ClientCertFile)
	check(peers.TrustedCAFile, peers.CertFile, peers.ClientCertFile)
	check(d.flags.TLS.CACert, d.flags.TLS.Cert)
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
		default:
			d.doubts = append(d.doubts, doubt{c.Failure, plane.Peer})
		}
	}
}

// doubt is a failed check that doesn't matter if the other side trusts other CAs than the member, or uses a proxy.
type doubt struct {
	text string
	peer bool
}

// reportDoubts reports the doubts as far as the member's state confirms them. Clients often have other CAs and names, so a
// doubt about the server certificate counts only if this command's own handshake fails.
func (d *doctor) reportDoubts() {
	refused := slices.ContainsFunc(d.rows, func(r status.Row) bool { return errors.As(r.Problem, &conn.AnswerError{}) })
	linked := slices.ContainsFunc(d.rows, func(r status.Row) bool {
		indirect := func(l reason.Link) bool { return l.Path != "direct" }
		return r.Name == d.config.Name && r.State == "ok" && len(r.Certificates) > 0 && !slices.ContainsFunc(r.Links, indirect)
	})
	for _, doubt := range d.doubts {
		level := levelWarning
		if doubt.peer && linked { // the member would warn if its files had become worse
			level = levelNotice
		}
		known := slices.ContainsFunc(d.found, func(f finding) bool { return strings.HasPrefix(f.Found, cli.Visible(doubt.text)) })
		if !known && (doubt.peer || refused) {
			d.addCoded(level, "certificate", reason.Condition{Code: reason.CertificateUnusable, Text: doubt.text},
				"correct the files before the member's next start, unless the other side trusts other CAs than this member, or connects through a proxy")
		}
	}
	if own := d.flags.TLS; refused && own.System { // see status.MemberFlags
		d.add(levelNotice, "certificate", fmt.Sprintf("doctor connected with the member's own files: the CAs in %s, and the certificate %s", own.CACert, cmp.Or(own.Cert, "(none)")),
			"a fault of these files also fails that connection; pass --cacert, --cert and --key to connect with other files")
	}
}

// hasReported reports whether a finding about a certificate already has the beginning of text. A member's own
// report adds the consequences to the same words.
func (d *doctor) hasReported(text string) bool {
	for _, b := range d.bundles { // reportBundles follows
		if slices.ContainsFunc(b.certs, func(c *x509.Certificate) bool { return strings.HasPrefix(text, b.describe(c)) }) {
			return true
		}
	}
	return slices.ContainsFunc(d.found, func(f finding) bool {
		return f.About == "certificate" && strings.HasPrefix(cli.Visible(text), f.Found)
	})
}
