package doctor

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/server"
)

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
		d := &doctor{out: &cli.Printer{W: &text}}
		d.checkExpiry("file", c.certs, now)
		d.reportBundles()
		if !strings.HasPrefix(text.String(), c.level) {
			t.Errorf("%s: want %s: %s", name, c.level, &text)
		}
	}
}

// Doctor needs no running member to find TLS files with which a start would fail.
func TestDoctorChecksTLSFiles(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	ca, err := pki.NewAuthority("ca", now, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	issue := func(name, host string, client bool) server.TLS {
		files := server.TLS{CertFile: filepath.Join(dir, name+".crt"), KeyFile: filepath.Join(dir, name+".key"), ClientCertAuth: true}
		pair, err := ca.Issue(pki.Request{Hosts: []string{host}, Server: true, Client: client, Valid: time.Hour}, now)
		if err != nil || pair.Write(files.CertFile, files.KeyFile) != nil {
			t.Fatal("can't issue", name, err)
		}
		return files
	}
	good, otherKey := issue("good", "10.0.0.1", true), issue("key", "10.0.0.1", true)
	otherKey.KeyFile = good.KeyFile
	for want, files := range map[string]server.TLS{
		`\Aok .*\n\z`:                 good,
		`^problem .*does not match`:   otherKey,
		`^warning .*clientAuth`:       issue("usage", "10.0.0.1", false),
		`^warning .*https://10.0.0.1`: issue("address", "10.0.0.9", true),
	} {
		var text bytes.Buffer
		d := &doctor{out: &cli.Printer{W: &text}, flags: &conn.ClientFlags{}}
		d.config.PeerTLS, d.config.InitialAdvertisePeerURLs = files, "https://10.0.0.1:2380"
		d.checkCertificates()
		d.reportDoubts()
		if !regexp.MustCompile("(?m)" + want).Match(text.Bytes()) {
			t.Errorf("want %s: %s", want, &text)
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
		d.checkExpiry(file, readRegular(file), now)
		if !strings.HasPrefix(text.String(), level) {
			t.Errorf("want %s: %s", level, &text)
		}
	}
}
