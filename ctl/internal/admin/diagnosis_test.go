package admin

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// startPair runs a member without and one with TLS, which demands certificates, and returns their addresses.
func startPair(t *testing.T) (plain, plainPeer, secure, securePeer string, in func(string) string) {
	t.Helper()
	dir := t.TempDir()
	in = func(name string) string { return filepath.Join(dir, name) }
	for _, name := range []string{"tls", "other"} {
		if _, err := holdfast(t, "cert", in(name)); err != nil {
			t.Fatal(err)
		}
	}
	plain = servertest.Start(t, 1, func(c *server.Config) { plainPeer = strings.TrimPrefix(c.ListenPeerURLs, "http://") }).Addr(0)
	secure = servertest.Start(t, 1, func(c *server.Config) {
		c.ClientTLS = server.TLS{CertFile: in("tls/server.crt"), KeyFile: in("tls/server.key"), TrustedCAFile: in("tls/ca.crt"), ClientCertAuth: true, CRLFile: in("tls/revoked.crl")}
		c.PeerTLS = server.TLS{CertFile: in("tls/peer.crt"), KeyFile: in("tls/peer.key"), TrustedCAFile: in("tls/ca.crt"), ClientCertAuth: true, CRLFile: in("tls/revoked.crl")}
		securePeer = strings.TrimPrefix(c.ListenPeerURLs, "http://")
		for _, u := range []*string{&c.ListenClientURLs, &c.AdvertiseClientURLs, &c.ListenPeerURLs, &c.InitialAdvertisePeerURLs} {
			*u = strings.Replace(*u, "http:", "https:", 1)
		}
	}).Addr(0)
	return plain, plainPeer, secure, securePeer, in
}

// TestFaultsAreNamed: a command says what is wrong with the endpoints long before its timeout, also with several.
func TestFaultsAreNamed(t *testing.T) {
	plain, plainPeer, secure, securePeer, in := startPair(t)
	closed := proc.UnusedAddress(t)
	ca, pair := " --cacert "+in("tls/ca.crt"), " --cert "+in("tls/client.crt")+" --key "+in("tls/client.key")
	for _, c := range []struct{ flags, says string }{
		{closed, "connection refused by"},
		{plainPeer, "peer URL"},
		{closed + "," + plainPeer, "connection refused by"},
		{closed + "," + plainPeer, "peer URL"},
		{"https://" + plain, "serves without TLS"},
		{"https://" + plainPeer, "peer URL"},
		{secure, "serves with TLS"},
		{"http://" + secure + ca + pair, "serves with TLS"},
		{"https://" + secure, "pass its CA"},
		{secure + " --cacert " + in("other/ca.crt") + pair, "pass its CA"},
		{secure + ca, "requires a client certificate"},
		{secure + ca + " --cert " + in("other/client.crt") + " --key " + in("other/client.key"), "refuses the certificate"},
		{securePeer + ca + " --cert " + in("tls/peer.crt") + " --key " + in("tls/peer.key"), "peer URL"},
		{closed + "," + secure + ca, "requires a client certificate"},
		{"unix://" + in("none.sock"), "no socket"},
		{plain, ""},
		{closed + "," + plainPeer + "," + plain, ""},
		{"http://" + plain + ca, ""},
		{secure + ca + pair, ""},
	} {
		for _, command := range []string{"put a 1", "watch a", "health"} {
			if c.says == "" && command == "watch a" || command == "health" && !strings.Contains(c.says, "TLS") {
				continue
			}
			// The timeout is longer than the test, so the diagnosis can't have waited for it.
			_, err := holdfast(t, strings.Fields(command+" --timeout 1h --endpoints "+c.flags)...)
			if c.says == "" && err != nil || c.says != "" && (err == nil || cli.ExitCode(err) != cli.ExitUnavailable || !strings.Contains(err.Error(), c.says)) {
				t.Errorf("%s %s: %v; want %q", command, c.flags, err, c.says)
			}
		}
	}
}

// TestDoctorBorrowsCertificates: the member's settings are enough to ask a cluster that wants certificates.
func TestDoctorBorrowsCertificates(t *testing.T) {
	_, _, secure, securePeer, in := startPair(t)
	out, err := holdfast(t, "doctor", "--", "--data-dir", in("data"), "--advertise-client-urls", "https://"+secure, "--listen-client-urls", "https://"+secure,
		"--initial-advertise-peer-urls", "https://"+securePeer, "--listen-peer-urls", "https://"+securePeer,
		"--cert-file", in("tls/server.crt"), "--key-file", in("tls/server.key"), "--trusted-ca-file", in("tls/ca.crt"), "--client-cert-auth",
		"--peer-cert-file", in("tls/peer.crt"), "--peer-key-file", in("tls/peer.key"), "--peer-trusted-ca-file", in("tls/ca.crt"), "--peer-client-cert-auth")
	if !strings.Contains(out, "leader at revision") {
		t.Errorf("%s%v", out, err)
	}
}

// TestRevokedWhileItRuns: a member starts with the empty list that "cert" makes, and follows it.
func TestRevokedWhileItRuns(t *testing.T) {
	_, _, secure, _, in := startPair(t)
	put := func() error {
		_, err := holdfast(t, "put", "a", "1", "--endpoints", secure, "--cacert", in("tls/ca.crt"), "--cert", in("tls/client.crt"), "--key", in("tls/client.key"))
		return err
	}
	if err := put(); err != nil {
		t.Fatal(err)
	}
	if out, err := holdfast(t, "cert", in("tls"), "--revoke", in("tls/client.crt")); err != nil || !strings.Contains(out, "1 revoked") {
		t.Fatalf("%s%v", out, err)
	}
	poll.Within(t, poll.Limit, func() error {
		if err := put(); err == nil || !strings.Contains(err.Error(), "refuses the certificate") {
			return fmt.Errorf("a put after the revocation: %v", err)
		}
		return nil
	})
}

// TestEndedCertificate: it is the member that needs a new one, whatever a command's flags are.
func TestEndedCertificate(t *testing.T) {
	_, _, _, _, in := startPair(t)
	ca, err := pki.LoadAuthority(in("tls/ca.crt"), in("tls/ca.key"))
	if err != nil {
		t.Fatal(err)
	}
	pair, err := ca.Issue(pki.Request{CommonName: "server", Hosts: []string{"127.0.0.1"}, Server: true, Valid: time.Hour}, time.Now().Add(-48*time.Hour))
	if err == nil {
		err = pair.Write(in("old.crt"), in("old.key"))
	}
	if err != nil {
		t.Fatal(err)
	}
	member := servertest.Start(t, 1, func(c *server.Config) {
		c.ClientTLS = server.TLS{CertFile: in("old.crt"), KeyFile: in("old.key")}
		c.ListenClientURLs = strings.Replace(c.ListenClientURLs, "http:", "https:", 1)
		c.AdvertiseClientURLs = strings.Replace(c.AdvertiseClientURLs, "http:", "https:", 1)
	}).Addr(0)
	for _, command := range []string{"status", "health", "put a 1"} {
		out, err := holdfast(t, strings.Fields(command+" --cacert "+in("tls/ca.crt")+" --endpoints https://"+member)...)
		if err == nil || cli.ExitCode(err) != cli.ExitUnavailable || !strings.Contains(out+err.Error(), "has expired") {
			t.Errorf("%s: %s%v", command, out, err)
		}
		if command == "status" && !strings.Contains(out, "--renew") {
			t.Errorf("no next step: %s", out)
		}
	}
}

// TestVariablesOfEtcdctl: each does what it does there, and one that can't be read is named.
func TestVariablesOfEtcdctl(t *testing.T) {
	_, _, secure, _, in := startPair(t)
	for name, value := range map[string]string{
		"HOLDFAST_ENDPOINTS": "", "ETCDCTL_ENDPOINTS": secure, "ETCDCTL_CACERT": in("tls/ca.crt"), "ETCDCTL_CERT": in("tls/client.crt"),
		"ETCDCTL_KEY": in("tls/client.key"), "ETCDCTL_DIAL_TIMEOUT": "9s", "ETCDCTL_COMMAND_TIMEOUT": "10s", "HOLDFAST_COMMAND_TIMEOUT": "",
	} {
		t.Setenv(name, value)
	}
	get := func(args ...string) error {
		_, err := holdfast(t, append([]string{"get", "a", "--prefix"}, args...)...)
		return err
	}
	if _, err := holdfast(t, "put", "a", "1"); err != nil {
		t.Error(err)
	}
	t.Setenv("ETCDCTL_CACERT", "")
	t.Setenv("ETCDCTL_INSECURE_SKIP_TLS_VERIFY", "true")
	if err := get(); err != nil {
		t.Errorf("without verification: %v", err)
	}
	if err := get("--insecure-skip-tls-verify=false"); err == nil {
		t.Error("the variable won over the flag")
	}
	t.Setenv("HOLDFAST_INSECURE_SKIP_TLS_VERIFY", "false")
	if err := get(); err == nil {
		t.Error("etcdctl's variable won over Holdfast's")
	}
	t.Setenv("ETCDCTL_KEEPALIVE_TIME", "3s")
	t.Setenv("ETCDCTL_KEEPALIVE_TIMEOUT", "2s")
	var f conn.Flags
	f.Bind(&cobra.Command{})
	if c, err := f.Config(t.Context()); err != nil || c.DialKeepAliveTime != 3*time.Second || c.DialKeepAliveTimeout != 2*time.Second {
		t.Errorf("%v, %v, %v", c.DialKeepAliveTime, c.DialKeepAliveTimeout, err)
	}
	t.Setenv("HOLDFAST_INSECURE_SKIP_TLS_VERIFY", "")
	for _, c := range []struct{ format, begins string }{{"json", "{"}, {"simple", "1\n"}, {"table", "1\n"}, {"protobuf", ""}} {
		t.Setenv("ETCDCTL_WRITE_OUT", c.format)
		out, err := holdfast(t, "get", "a")
		if (err == nil) != (c.begins != "") || !strings.HasPrefix(out, c.begins) || err != nil && !strings.Contains(err.Error(), "WRITE_OUT") {
			t.Errorf("%s: %q, %v", c.format, out, err)
		}
	}
	t.Setenv("ETCDCTL_WRITE_OUT", "")
	t.Setenv("ETCDCTL_COMMAND_TIMEOUT", "soon")
	if err := get(); err == nil || cli.ExitCode(err) != cli.ExitConfig || !strings.Contains(err.Error(), "COMMAND_TIMEOUT") {
		t.Errorf("%v", err)
	}
}
