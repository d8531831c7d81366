package certwatch

import (
	"crypto/x509"
	"fmt"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
	"github.com/holdfast-db/holdfast/internal/health/certcheck"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/server/internal/logging"
)

// Plane is the state of the files for connections with clients, or with peers.
type Plane struct {
	certcheck.Plane
	watcher *Watcher
	load    func() *tlsfiles.Set
	first   *tlsfiles.Set // the files with which the member started

	roots   sync.Map // the DER of each CA that has verified a connection
	clients logging.Repeats

	// Only the check in progress uses these fields.
	passed map[string]bool  // the names of the checks that have passed since the start
	probes map[string]probe // by peer URL
}

// NewPlane returns a plane, which w checks after [Plane.Follow].
func (w *Watcher) NewPlane(p certcheck.Plane) *Plane {
	return &Plane{Plane: p, watcher: w, passed: map[string]bool{}}
}

// Follow adds the plane to its Watcher. load returns the current files.
func (p *Plane) Follow(load func() *tlsfiles.Set) {
	p.load, p.first = load, load()
	p.failedChecks(p.first, p.watcher.now())
	p.watcher.planes = append(p.watcher.planes, p)
}

// Verified records the verified chains of a handshake. It logs a client whose certificate is about to expire, because
// nothing else shows that certificate to an operator.
func (p *Plane) Verified(chains [][]*x509.Certificate) {
	if len(chains) == 0 {
		return
	}
	chain := certcheck.LongestLived(chains)
	p.roots.LoadOrStore(string(chain[len(chain)-1].Raw), nil)
	if leaf, now := chain[0], p.watcher.now(); !p.Peer && certcheck.Due(leaf, now) {
		if _, due := p.clients.Due(leaf.Subject.String(), now); due {
			p.watcher.log.Warn("a client connected with a certificate that expires soon", "subject", leaf.Subject.String(), "not-after", leaf.NotAfter)
		}
	}
}

func (p *Plane) hasVerified(ca *x509.Certificate) bool {
	_, found := p.roots.Load(string(ca.Raw))
	return found
}

// examine returns the plane's warnings, and the earliest expiry of each file.
func (p *Plane) examine(now time.Time) (warnings []reason.Condition, files []reason.Certificate) {
	warn := func(code reason.Code, format string, args ...any) {
		warnings = append(warnings, reason.Condition{Code: code, Text: fmt.Sprintf(format, args...)})
	}
	set := p.load()
	for _, f := range set.Failures {
		if !p.SelfMade || f.Path == p.Files.CA || f.Path == p.Files.CRL { // a start generates missing auto TLS files
			warn(reason.TLSReloadFailed, "%v; the previous content stays in use, but a restart would fail", f.Err)
		}
	}
	for _, f := range set.Warnings {
		warn(reason.TLSReloadFailed, "%v", f.Err)
	}
	failures := p.failedChecks(set, now)
	if len(failures) == 0 {
		failures = p.refusals(set)
	}
	for _, failure := range failures {
		warn(reason.CertificateUnusable, "%s; open connections continue, but new connections may fail, as after a restart", failure)
	}
	for _, e := range p.Expiries(set, p.hasVerified) {
		if now.After(e.Cert.NotAfter) {
			warn(reason.CertificateExpired, "%s; open connections continue, but new connections fail", e.Describe(now))
		} else if certcheck.Due(e.Cert, now) {
			warn(reason.CertificateExpires, "%s", e.Describe(now))
		}
		if n := len(files) - 1; n < 0 || files[n].Flag != e.Flag {
			files = append(files, reason.Certificate{Flag: e.Flag, NotAfter: e.Cert.NotAfter})
		} else if e.Cert.NotAfter.Before(files[n].NotAfter) {
			files[n].NotAfter = e.Cert.NotAfter
		}
	}
	return warnings, files
}

// failedChecks describes the checks that set fails, except uncertain checks that have never passed.
func (p *Plane) failedChecks(set *tlsfiles.Set, now time.Time) (failures []string) {
	for _, c := range p.Checks(set, now) {
		if c.Failure == "" {
			p.passed[c.Name] = true
		} else if c.Certain {
			failures = append(failures, c.Failure)
		} else if p.passed[c.Name] {
			failures = append(failures, c.Failure+", unlike earlier files")
		}
	}
	return failures
}
