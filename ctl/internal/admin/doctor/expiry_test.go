package doctor

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/ctl/internal/admin/status"
	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/certcheck"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// serveFrom returns the URL of a server with a certificate from the CA.
func serveFrom(t *testing.T, ca *pki.Authority) string {
	pair, err := ca.Issue(pki.Request{Hosts: []string{"127.0.0.1"}, Server: true, Valid: 24 * time.Hour}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	cert, err := tls.X509KeyPair(pair.Cert, pair.Key)
	if err != nil {
		t.Fatal(err)
	}
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header()["Date"] = nil }))
	s.TLS = &tls.Config{Certificates: []tls.Certificate{cert}}
	s.StartTLS()
	t.Cleanup(s.Close)
	return s.URL
}

func TestDoctorJudgesTheChainInUse(t *testing.T) {
	const year = 365 * 24 * time.Hour
	now, file := time.Now(), filepath.Join(t.TempDir(), "bundle.crt")
	expired, err1 := pki.NewAuthority("expired", now.Add(-2*year), year)
	ending, err2 := pki.NewAuthority("ending", now.AddDate(0, 0, -360), year)
	fresh, err3 := pki.NewAuthority("fresh", now, year)
	content := pki.Encode([]*x509.Certificate{expired.Cert, ending.Cert, fresh.Cert})
	if err := errors.Join(err1, err2, err3, os.WriteFile(file, content, 0o600)); err != nil {
		t.Fatal(err)
	}
	reports := []reason.Certificate{{}}
	warns := []status.Notice{{Condition: reason.Condition{Text: certcheck.Expiry{Path: file, Cert: ending.Cert}.Describe(now)}}}
	for name, c := range map[string]struct {
		issuer  *pki.Authority
		trusted string
		member  status.Row
		want    string
	}{
		"unused CAs":            {fresh, "", status.Row{}, "ok .*valid until"},
		"the server's CA":       {ending, "", status.Row{}, "warning .*CN=ending"},
		"no connection":         {expired, "", status.Row{Role: status.UnreachableRole}, "warning .*CN=expired"},
		"the member's bundle":   {fresh, file, status.Row{Certificates: reports}, "notice .*CN=expired"},
		"a CA of other clients": {fresh, file, status.Row{Certificates: reports, Notices: warns}, "warning .*CN=ending"},
		"an older member":       {fresh, file, status.Row{}, "warning .*CN=expired"},
	} {
		var text bytes.Buffer
		c.member.Endpoint = serveFrom(t, c.issuer)
		d := &doctor{out: &cli.Printer{W: &text}, flags: &conn.ClientFlags{}, rows: []status.Row{c.member}}
		d.flags.Timeout = poll.Limit
		d.flags.TLS.CACert = file
		d.config.ClientTLS.TrustedCAFile = c.trusted
		secure, err := d.flags.TLS.Config()
		if err != nil {
			t.Fatal(err)
		}
		d.checkCertificates()
		d.checkMember(&c.member)
		d.askMember(t.Context(), secure, &c.member)
		d.reportBundles()
		if len(d.found) != 1 || !regexp.MustCompile("^"+c.want).Match(text.Bytes()) {
			t.Errorf("%s: want only %s: %s", name, c.want, &text)
		}
	}
}
