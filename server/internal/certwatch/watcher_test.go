package certwatch

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
	"github.com/holdfast-db/holdfast/internal/health/certcheck"
	"github.com/holdfast-db/holdfast/internal/health/reason"
)

const (
	day  = 24 * time.Hour
	year = 365 * day
)

// member has the files of one plane, and a clock that the test sets.
type member struct {
	t       *testing.T
	now     time.Time
	ca      *pki.Authority
	files   tlsfiles.Files
	log     bytes.Buffer
	watcher *Watcher
	plane   *Plane
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func usual() pki.Request {
	return pki.Request{CommonName: "member", Hosts: []string{"10.0.0.1"}, Server: true, Client: true, Valid: year}
}

func newMember(t *testing.T) *member {
	dir := t.TempDir()
	m := &member{t: t, now: time.Now(), files: tlsfiles.Files{Cert: filepath.Join(dir, "own.crt"), Key: filepath.Join(dir, "own.key"), CA: filepath.Join(dir, "ca.crt")}}
	m.ca = m.authority("ca", 10*year)
	m.trust(m.ca)
	m.issue(m.ca, usual())
	return m
}

func (m *member) authority(name string, valid time.Duration) *pki.Authority {
	ca, err := pki.NewAuthority(name, m.now, valid)
	must(m.t, err)
	return ca
}

func (m *member) trust(cas ...*pki.Authority) {
	var bundle []byte
	for _, ca := range cas {
		bundle = append(bundle, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Cert.Raw})...)
	}
	must(m.t, os.WriteFile(m.files.CA, bundle, 0o600))
}

func (m *member) issue(ca *pki.Authority, r pki.Request) {
	pair, err := ca.Issue(r, m.now)
	must(m.t, err)
	must(m.t, pair.Write(m.files.Cert, m.files.Key))
}

func (m *member) start(p certcheck.Plane) {
	p.Files, p.Mutual, p.URLs = m.files, true, append(p.URLs, "https://10.0.0.1:2380")
	loader, err := tlsfiles.New(m.files, tlsfiles.Options{})
	must(m.t, err)
	m.watcher = New(slog.New(slog.NewTextHandler(&m.log, nil)))
	m.watcher.now = func() time.Time { return m.now }
	m.plane = m.watcher.NewPlane(p)
	m.plane.Follow(loader.Current)
}

// want checks that the member has exactly one warning, with this code and text, or no warning if code is "".
func (m *member) want(code reason.Code, text string) {
	m.t.Helper()
	<-m.watcher.start()
	switch got := m.watcher.latest.Load().conditions; {
	case code == "" && len(got) == 0:
	case len(got) != 1 || got[0].Code != code || !strings.Contains(got[0].Text, text):
		m.t.Errorf("got %v, want [%s] %s", got, code, text)
	}
}

func TestBrokenRenewals(t *testing.T) {
	with := func(edit func(*pki.Request)) func(*member) {
		return func(m *member) {
			r := usual()
			edit(&r)
			m.issue(m.ca, r)
		}
	}
	for text, c := range map[string]struct {
		code    reason.Code
		install func(*member)
	}{
		"clientAuth":     {reason.CertificateUnusable, with(func(r *pki.Request) { r.Client = false })},
		"serverAuth":     {reason.CertificateUnusable, with(func(r *pki.Request) { r.Server = false })},
		"advertised URL": {reason.CertificateUnusable, with(func(r *pki.Request) { r.Hosts = []string{"10.0.0.9"} })},
		"no valid chain": {reason.CertificateUnusable, func(m *member) { m.issue(m.authority("ca", year), usual()) }},
		"to a CA in":     {reason.CertificateUnusable, func(m *member) { m.trust(m.authority("next", year)) }},
		"not valid before": {reason.CertificateUnusable, func(m *member) {
			m.now = m.now.Add(day)
			m.issue(m.ca, usual())
			m.now = m.now.Add(-day)
		}},
		"does not match": {reason.TLSReloadFailed, func(m *member) { must(m.t, os.Rename(newMember(m.t).files.Key, m.files.Key)) }},
		"ca.crt":         {reason.TLSReloadFailed, func(m *member) { must(m.t, os.Remove(m.files.CA)) }},
	} {
		t.Run(text, func(t *testing.T) {
			m := newMember(t)
			m.start(certcheck.Plane{Peer: true})
			m.want("", "")
			c.install(m)
			m.want(c.code, text)
			m.trust(m.ca)
			m.issue(m.ca, usual())
			m.want("", "")
		})
	}
}

func TestOrdinarySetUpsHaveNoWarning(t *testing.T) {
	serverOnly := usual()
	serverOnly.Client = false
	for name, c := range map[string]struct {
		plane   certcheck.Plane
		install func(*member)
	}{
		"kubeadm":                   {certcheck.Plane{Peer: true}, func(m *member) { m.issue(m.ca, usual()) }},
		"a certificate for servers": {certcheck.Plane{}, func(m *member) { m.issue(m.ca, serverOnly) }},
		"separate CAs":              {certcheck.Plane{}, func(m *member) { m.issue(m.authority("public", year), serverOnly) }},
		"a load balancer":           {certcheck.Plane{URLs: []string{"https://balancer.example:443"}}, func(m *member) { m.issue(m.ca, usual()) }},
		"an unused CA that expires": {certcheck.Plane{}, func(m *member) { m.trust(m.authority("unused", day), m.ca); m.issue(m.ca, usual()) }},
		"auto TLS": {certcheck.Plane{Peer: true, SelfMade: true}, func(m *member) {
			m.issue(m.authority("self", time.Hour), pki.Request{Server: true, Valid: time.Hour})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMember(t)
			c.install(m)
			m.start(c.plane)
			for range 2 {
				m.now = m.now.Add(300 * day)
				m.want("", "")
				c.install(m)
				m.want("", "")
			}
		})
	}
}

func TestExpiry(t *testing.T) {
	for valid, notice := range map[time.Duration]time.Duration{2 * year: 30 * day, 90 * day: 180 * time.Hour, day: 2 * time.Hour} {
		m, r := newMember(t), usual()
		r.Valid = valid
		m.issue(m.ca, r)
		m.start(certcheck.Plane{})
		end := m.now.Add(valid)
		m.now = end.Add(-notice - time.Minute)
		m.want("", "")
		m.now = end.Add(-notice + time.Minute)
		m.want(reason.CertificateExpires, "own.crt expires at "+certcheck.Date(end))
		m.want(reason.CertificateExpires, "own.crt")
		if lines := strings.Count(m.log.String(), "\n"); lines != 1 {
			t.Errorf("the log has %d lines:\n%s", lines, &m.log)
		}
		m.now = end.Add(time.Minute)
		m.want(reason.CertificateExpired, "own.crt expired")
		m.issue(m.ca, r)
		m.want("", "")
	}
}

func TestCAOfClientsExpires(t *testing.T) {
	m := newMember(t)
	clients := m.authority("clients", 120*day)
	m.trust(clients, m.ca)
	m.start(certcheck.Plane{})
	m.now = m.now.Add(115 * day)
	m.want("", "")
	leaf := &x509.Certificate{NotBefore: clients.Cert.NotBefore, NotAfter: clients.Cert.NotAfter}
	m.plane.Verified([][]*x509.Certificate{{leaf, clients.Cert}})
	m.want(reason.CertificateExpires, "CN=clients")
	if !strings.Contains(m.log.String(), "a client connected with a certificate that expires soon") {
		t.Errorf("the log doesn't mention the client:\n%s", &m.log)
	}
	m.trust(m.ca)
	m.want("", "")
}
