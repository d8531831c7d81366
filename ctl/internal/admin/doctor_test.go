package admin

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// What a client has asked for stays out of a support file, in both formats of the log.
func TestLogLinesLoseTheirContent(t *testing.T) {
	log := `{"level":"warn","msg":"request stats","request size":9,"request content":"key:\"secret\""}
warn  request stats request size=9 request content=key:"secret"
info  ready
`
	got := string(readLog("-", strings.NewReader(log)))
	if strings.Contains(got, "secret") || strings.Count(got, "left out\n") != 2 || !strings.HasSuffix(got, "info  ready\n") {
		t.Error(got)
	}
}

func TestExpiredCertificateInBundle(t *testing.T) {
	const year = 365 * 24 * time.Hour
	now := time.Now()
	authority := func(name string, from time.Time) *pki.Authority {
		ca, err := pki.NewAuthority(name, from, year)
		if err != nil {
			t.Fatal(err)
		}
		return ca
	}
	current, previous, unrelated := authority("ca", now), authority("ca", now.Add(-2*year)), authority("other", now.Add(-2*year))
	expiredLeaf := &x509.Certificate{NotAfter: now.Add(-time.Hour)}
	validLeaf := &x509.Certificate{NotAfter: now.Add(year)}
	for name, c := range map[string]struct {
		certs []*x509.Certificate
		level string
	}{
		"renewed CA":        {[]*x509.Certificate{previous.Cert, current.Cert}, levelOK},
		"spare certificate": {[]*x509.Certificate{validLeaf, unrelated.Cert}, levelWarning},
		"one of two CAs":    {[]*x509.Certificate{unrelated.Cert, current.Cert}, levelWarning},
		"all CAs":           {[]*x509.Certificate{unrelated.Cert, previous.Cert}, levelProblem},
		"leaf":              {[]*x509.Certificate{expiredLeaf, current.Cert}, levelProblem},
	} {
		var text bytes.Buffer
		(&doctor{out: &cli.Printer{W: &text}}).checkExpiry("file", c.certs, now)
		if !strings.HasPrefix(text.String(), c.level) {
			t.Errorf("%s: want %s: %s", name, c.level, &text)
		}
	}
}

func TestCertificatesNearTheirEnd(t *testing.T) {
	began := time.Now()
	ca, err := pki.NewAuthority("test", began, 365*24*time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "ca.crt")
	if err := os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Cert.Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	end := began.Add(365 * 24 * time.Hour)
	for level, now := range map[string]time.Time{levelOK: end.AddDate(0, -2, 0), levelWarning: end.AddDate(0, 0, -7), levelProblem: end.AddDate(0, 0, 2)} {
		var text bytes.Buffer
		d := &doctor{out: &cli.Printer{W: &text}}
		d.checkCertificate(file, now)
		if !strings.HasPrefix(text.String(), level) {
			t.Errorf("want %s: %s", level, &text)
		}
	}
}
