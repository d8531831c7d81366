package cert

import (
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// TestCert: a member and a client talk over TLS with the files of one command, also
// after they are renewed.
func TestCert(t *testing.T) {
	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, "tls", name) }
	out, err := holdfast(t, "cert", filepath.Join(dir, "tls"))
	if err != nil || strings.Count(out, "created ") != 5 {
		t.Fatalf("%s, %v", out, err)
	}
	address := servertest.Start(t, 1, func(c *server.Config) {
		c.ClientTLS = server.TLS{CertFile: in("server.crt"), KeyFile: in("server.key"), TrustedCAFile: in("ca.crt"), ClientCertAuth: true}
		c.PeerTLS = server.TLS{CertFile: in("peer.crt"), KeyFile: in("peer.key"), TrustedCAFile: in("ca.crt"), ClientCertAuth: true}
		for _, u := range []*string{&c.ListenClientURLs, &c.AdvertiseClientURLs, &c.ListenPeerURLs, &c.InitialAdvertisePeerURLs} {
			*u = strings.Replace(*u, "http:", "https:", 1)
		}
	}).Addr(0)
	flags := []string{"--endpoints", address, "--cacert", in("ca.crt"), "--cert", in("client.crt"), "--key", in("client.key")}
	if out, err := holdfast(t, append([]string{"put", "a", "1"}, flags...)...); err != nil {
		t.Fatalf("put over TLS: %s, %v", out, err)
	}
	if _, err := holdfast(t, "get", "a", "--endpoints", address, "--cacert", in("ca.crt"), "--timeout", "500ms"); err == nil {
		t.Error("get without a certificate")
	}

	before, err := os.ReadFile(in("server.crt"))
	if err != nil {
		t.Fatal(err)
	}
	if out, err := holdfast(t, "cert", filepath.Join(dir, "tls")); err != nil || strings.Count(out, "kept ") != 4 {
		t.Fatalf("again: %s, %v", out, err)
	}
	if out, err := holdfast(t, "cert", filepath.Join(dir, "tls"), "--renew", "--hosts", "127.0.0.1"); err != nil || strings.Count(out, "created ") != 3 {
		t.Fatalf("renew: %s, %v", out, err)
	}
	if after, _ := os.ReadFile(in("server.crt")); string(after) == string(before) {
		t.Error("--renew kept the certificate")
	}
	if out, err := holdfast(t, append([]string{"get", "a"}, flags...)...); err != nil || out != "1\n" {
		t.Errorf("with the renewed certificate: %q, %v", out, err)
	}
}

// TestCertForUser: with --ca and --user there is a certificate that proves a user, and no member; --hosts, or files of an
// earlier release, add the others.
func TestCertForUser(t *testing.T) {
	dir := t.TempDir()
	tls, app := filepath.Join(dir, "tls"), filepath.Join(dir, "app")
	make := func(args ...string) string {
		t.Helper()
		if out, err := holdfast(t, append([]string{"cert"}, args...)...); err != nil {
			t.Fatalf("%v: %s, %v", args, out, err)
		}
		made, err := filepath.Glob(filepath.Join(args[0], "*.crt"))
		if err != nil {
			t.Fatal(err)
		}
		for i := range made {
			made[i] = filepath.Base(made[i])
		}
		return strings.Join(made, " ")
	}
	if got := make(tls, "--user", "admin"); got != "ca.crt client.crt peer.crt server.crt" {
		t.Errorf("with an authority of its own: %s", got)
	}
	if got := make(app, "--ca", tls, "--user", "app"); got != "ca.crt client.crt" {
		t.Errorf("for a user: %s", got)
	}
	cert, err := pki.LoadCertificate(filepath.Join(app, "client.crt"))
	if err != nil || !slices.Equal(cert.ExtKeyUsage, []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}) {
		t.Errorf("%v, %v", cert.ExtKeyUsage, err)
	}
	if got := make(app, "--ca", tls, "--renew"); got != "ca.crt client.crt" {
		t.Errorf("renewed for a user: %s", got)
	}
	if again, err := pki.LoadCertificate(filepath.Join(app, "client.crt")); err != nil || again.Equal(cert) || again.Subject.CommonName != "app" {
		t.Errorf("renewed for %v, %v", again.Subject, err)
	}
	if got := make(app, "--ca", tls, "--user", "app", "--hosts", "10.0.0.1"); got != "ca.crt client.crt peer.crt server.crt" {
		t.Errorf("with --hosts: %s", got)
	}
	before, err := pki.LoadCertificate(filepath.Join(app, "peer.crt"))
	if err != nil {
		t.Fatal(err)
	}
	make(app, "--ca", tls, "--user", "app", "--renew")
	if after, err := pki.LoadCertificate(filepath.Join(app, "peer.crt")); err != nil || after.Equal(before) {
		t.Errorf("an existing certificate wasn't renewed (%v)", err)
	}
}

// TestRenewedCertificateIsForTheSame: who renews certificates needn't remember how they were made.
func TestRenewedCertificateIsForTheSame(t *testing.T) {
	dir := t.TempDir()
	renew := func(args ...string) (hosts, user string) {
		t.Helper()
		if out, err := holdfast(t, append([]string{"cert", dir}, args...)...); err != nil {
			t.Fatalf("%s, %v", out, err)
		}
		peer, err1 := pki.LoadCertificate(filepath.Join(dir, "peer.crt"))
		client, err2 := pki.LoadCertificate(filepath.Join(dir, "client.crt"))
		if err := errors.Join(err1, err2); err != nil {
			t.Fatal(err)
		}
		return strings.Join(hostsOf(peer), " "), client.Subject.CommonName
	}
	for _, c := range []struct{ args, hosts, user string }{
		{"--hosts n1.example,10.0.0.1 --user alice", "n1.example 10.0.0.1", "alice"},
		{"--renew", "n1.example 10.0.0.1", "alice"},
		{"--renew --hosts 10.0.0.2", "10.0.0.2", "alice"},
		{"--renew --user bob", "10.0.0.2", "bob"},
	} {
		if hosts, user := renew(strings.Fields(c.args)...); hosts != c.hosts || user != c.user {
			t.Errorf("%s: for %s, %s", c.args, hosts, user)
		}
	}
}

// A renewal must not replace a cluster's CA, or issue default certificates into a mistyped directory.
func TestRenewalNeedsTheOldFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	expectRun(t, "cert tls --renew --hosts 10.0.0.1", 0, "created tls/ca.crt")
	for _, command := range []string{"cert typo --renew", "cert typo --renew --ca tls"} {
		expectRun(t, command, cli.ExitNo, "no certificate to renew")
		if _, err := os.Stat("typo"); err == nil {
			t.Fatalf("%s created the directory", command)
		}
	}
	for _, file := range []string{"tls/ca.key", "tls/ca.crt"} {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
		expectRun(t, "cert tls --renew", cli.ExitNo, "--ca")
	}
}

// --ca may replace a directory's copy of a CA certificate, as in a CA rotation, but not the directory's own CA.
func TestRenewalWithAnotherCA(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, command := range []string{"cert tls", "cert next", "cert app --ca tls --user app", "cert tls --ca ./tls --renew"} {
		if out := expectRun(t, command, 0); strings.Contains(out, "Warning") {
			t.Errorf("%s: %s", command, out)
		}
	}
	expectRun(t, "cert tls --ca next --renew", cli.ExitNo, "has its own CA")
	expectRun(t, "cert tls --renew", 0, "kept    tls/ca.crt")
	expectRun(t, "cert app --ca next --renew", 0, "was the certificate of another CA")
}

// TestCertRevoke: the list of revoked certificates grows, and accepts only those that
// its authority signed.
func TestCertRevoke(t *testing.T) {
	dir := t.TempDir()
	tls, alice, other := filepath.Join(dir, "tls"), filepath.Join(dir, "alice"), filepath.Join(dir, "other")
	for _, args := range [][]string{
		{"cert", tls}, {"cert", alice, "--ca", tls, "--user", "alice"}, {"cert", other},
		{"cert", tls, "--revoke", filepath.Join(alice, "client.crt")},
		{"cert", tls, "--revoke", filepath.Join(tls, "client.crt")},
	} {
		if out, err := holdfast(t, args...); err != nil {
			t.Fatalf("%v: %s, %v", args, out, err)
		}
	}
	cert, err := pki.LoadCertificate(filepath.Join(alice, "client.crt"))
	if err != nil || cert.Subject.CommonName != "alice" {
		t.Fatalf("%v, %v", cert, err)
	}
	content, err := os.ReadFile(filepath.Join(tls, "revoked.crl"))
	if err != nil {
		t.Fatal(err)
	}
	list, err := x509.ParseRevocationList(content)
	if err != nil || len(list.RevokedCertificateEntries) != 2 || list.RevokedCertificateEntries[0].SerialNumber.Cmp(cert.SerialNumber) != 0 {
		t.Errorf("%+v, %v", list, err)
	}
	if _, err := holdfast(t, "cert", tls, "--revoke", filepath.Join(other, "client.crt")); err == nil {
		t.Error("another authority's certificate was revoked")
	}
	if err := os.Remove(filepath.Join(tls, "ca.key")); err != nil {
		t.Fatal(err)
	}
	if _, err := holdfast(t, "cert", tls); err == nil {
		t.Error("half an authority was overwritten")
	}
}
