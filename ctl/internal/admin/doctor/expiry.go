package doctor

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/ctl/internal/admin/status"
	"github.com/holdfast-db/holdfast/ctl/internal/advice"
	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
	"github.com/holdfast-db/holdfast/internal/health/certcheck"
	"github.com/holdfast-db/holdfast/internal/health/reason"
)

// bundle is the content of a certificate file.
type bundle struct {
	path   string
	certs  []*x509.Certificate // by expiry, without the certificates that the file has a renewal of
	needed *x509.Certificate   // the leaf, or else the last usable CA
	now    time.Time
}

func (b *bundle) describe(c *x509.Certificate) string {
	return certcheck.Expiry{Path: b.path, Cert: c}.Describe(b.now)
}

func (b *bundle) isDue(c *x509.Certificate) bool { return certcheck.Due(c, b.now) }

// readRegular returns nothing for a pipe, which can be read only once.
func readRegular(file string) []*x509.Certificate {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	certs, _ := tlsfiles.ReadCertificates(file) // loading the file reports any error
	return certs
}

// checkExpiry reports when a file expires. If that depends on which chains are in use, it leaves the file to reportBundles.
func (d *doctor) checkExpiry(file string, certs []*x509.Certificate, now time.Time) {
	b := bundle{path: file, needed: certs[0], now: now}
	if b.needed.IsCA {
		b.needed = slices.MaxFunc(certs, certcheck.ByExpiry)
	}
	b.certs = slices.DeleteFunc(slices.SortedFunc(slices.Values(certs), certcheck.ByExpiry), func(c *x509.Certificate) bool {
		return c != b.needed && slices.ContainsFunc(certs, func(other *x509.Certificate) bool {
			return bytes.Equal(other.RawSubject, c.RawSubject) && certcheck.ByExpiry(other, c) > 0
		})
	})
	switch {
	case now.After(b.needed.NotAfter):
		expired := reason.Condition{Code: reason.CertificateExpired, Text: b.describe(b.needed)}
		d.addCoded(levelProblem, "certificate", expired, advice.For(expired.Code))
	case slices.ContainsFunc(b.certs, func(c *x509.Certificate) bool { return c != b.needed && b.isDue(c) }):
		d.bundles = append(d.bundles, b)
	default:
		d.reportExpiry(b)
	}
}

// reportExpiry warns of each certificate that is due.
func (d *doctor) reportExpiry(b bundle) {
	if !slices.ContainsFunc(b.certs, b.isDue) {
		d.add(levelOK, "certificate", fmt.Sprintf("%s is valid until %s", b.path, b.certs[0].NotAfter.Format(time.DateOnly)), "")
	}
	for _, c := range b.certs {
		if b.isDue(c) {
			d.reportDue(levelWarning, b, c)
		}
	}
}

func (d *doctor) reportDue(level string, b bundle, c *x509.Certificate) {
	found := reason.Condition{Code: reason.CertificateExpires, Text: b.describe(c)}
	do := "renew that certificate if a chain needs it, or remove it from the file; no restart is needed"
	if b.now.After(c.NotAfter) {
		found.Code = reason.CertificateExpired
	} else if level == levelWarning {
		do = advice.For(found.Code)
	}
	d.addCoded(level, "certificate", found, do)
}

// recordChain records the chain with which a connection has verified a member. state is nil without TLS.
func (d *doctor) recordChain(state *tls.ConnectionState) {
	if state != nil && len(state.VerifiedChains) > 0 {
		d.inUse = append(d.inUse, certcheck.LongestLived(state.VerifiedChains)...)
	}
}

// reportBundles judges the files by the certificates in use, because a system's bundle always has expired CAs. If the use is
// unknown, any certificate counts.
func (d *doctor) reportBundles() {
	var own status.Row
	if i := slices.IndexFunc(d.rows, func(r status.Row) bool { return r.Name == d.config.Name }); i >= 0 {
		own = d.rows[i]
	}
	for _, b := range d.bundles {
		firstDue := b.certs[slices.IndexFunc(b.certs, b.isDue)]
		b.certs = slices.DeleteFunc(slices.Clone(b.certs), func(c *x509.Certificate) bool {
			return c != b.needed && !slices.ContainsFunc(d.inUse, c.Equal) && !own.HasNotice(b.describe(c))
		})
		memberTrusts := b.path == d.config.ClientTLS.TrustedCAFile || b.path == d.config.PeerTLS.TrustedCAFile
		switch {
		case slices.ContainsFunc(b.certs, b.isDue):
			d.reportExpiry(b)
		case !slices.ContainsFunc(d.rows, status.Answered), memberTrusts && len(own.Certificates) == 0: // only a member knows its clients' CAs
			d.reportDue(levelWarning, b, firstDue)
		case memberTrusts: // a client may not have connected yet
			d.reportDue(levelNotice, b, firstDue)
		default:
			d.reportExpiry(b)
		}
	}
}
