package grpcproxy

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// testCerts is a certificate authority and the certificates that it has issued, in a directory.
type testCerts struct {
	t   *testing.T
	dir string
	ca  *pki.Authority
}

func newTestCerts(t *testing.T) *testCerts {
	t.Helper()
	certs := &testCerts{t, t.TempDir(), must(pki.NewAuthority("test", time.Now(), time.Hour))(t)}
	pair := must(certs.ca.Pair())(t)
	if err := os.WriteFile(certs.path("ca.crt"), pair.Cert, 0o600); err != nil {
		t.Fatal(err)
	}
	return certs
}

func (certs *testCerts) path(name string) string { return filepath.Join(certs.dir, name) }

func (certs *testCerts) issue(name, user string) (certFile, keyFile string) {
	certs.t.Helper()
	pair := must(certs.ca.Issue(pki.Request{CommonName: user, Hosts: []string{"127.0.0.1"}, Server: true, Client: true, Valid: time.Hour}, time.Now()))(certs.t)
	certFile, keyFile = certs.path(name+".crt"), certs.path(name+".key")
	if err := pair.Write(certFile, keyFile); err != nil {
		certs.t.Fatal(err)
	}
	return certFile, keyFile
}

// client is the TLS configuration of a client that shows a certificate; without a name it shows none.
func (certs *testCerts) client(name, user string) *tls.Config {
	certs.t.Helper()
	pool := x509.NewCertPool()
	pool.AddCert(certs.ca.Cert)
	c := &tls.Config{RootCAs: pool}
	if name != "" {
		certFile, keyFile := certs.issue(name, user)
		c.Certificates = []tls.Certificate{must(tls.LoadX509KeyPair(certFile, keyFile))(certs.t)}
	}
	return c
}

// TestTLS: clients and members use certificates; a client without one is refused, over gRPC and HTTP.
func TestTLS(t *testing.T) {
	certs := newTestCerts(t)
	cert, key := certs.issue("server", "server")
	member := servertest.Start(t, 1, func(c *server.Config) {
		c.ListenClientURLs = strings.Replace(c.ListenClientURLs, "http://", "https://", 1)
		c.AdvertiseClientURLs = c.ListenClientURLs
		c.ClientTLS = server.TLS{CertFile: cert, KeyFile: key, TrustedCAFile: certs.path("ca.crt"), ClientCertAuth: true}
	}).Addr(0)
	proxy := startProxy(t, member, func(c *Config) {
		c.MembersTLS = certs.client("proxy", "")
		c.ClientTLS = ClientTLS{CertFile: cert, KeyFile: key, TrustedCAFile: certs.path("ca.crt"), MinVersion: "TLS1.3"}
		c.MetricsAddr = "https://" + proc.UnusedAddress(t)
	})
	secured := certs.client("alice", "alice")
	c := connect(t, "https://"+proxy.Addr(), func(c *clientv3.Config) { c.TLS = secured })
	must(c.Put(testContext(t), "a", "1"))(t)
	watch(t, c, "a")
	for _, url := range []string{"https://" + proxy.Addr(), proxy.config.MetricsAddr} {
		for path, want := range map[string]string{"/proxy/health": `"true"`, "/health": `"true"`, "/metrics": "etcd_server_has_leader 1"} {
			poll.Within(t, poll.Limit, func() error { // the proxy's health check times out after a second
				if body := fetch(t, url+path, secured); !strings.Contains(body, want) {
					return fmt.Errorf("%s%s: %.100s", url, path, body)
				}
				return nil
			})
		}
	}
	// The refusal follows the client's handshake. A request that crosses it could end with another error.
	stranger := must(tls.Dial("tcp", proxy.Addr(), certs.client("", "")))(t)
	defer stranger.Close()
	if _, err := stranger.Read(make([]byte, 1)); err == nil || !strings.Contains(err.Error(), "certificate required") {
		t.Errorf("without a certificate: %v", err)
	}
}

// fetch returns the body, or the error as text.
func fetch(t *testing.T, url string, config *tls.Config) string {
	t.Helper()
	transport := &http.Transport{TLSClientConfig: config.Clone()}
	defer transport.CloseIdleConnections()
	resp, err := (&http.Client{Transport: transport, Timeout: poll.Limit}).Get(url)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	return string(must(io.ReadAll(resp.Body))(t))
}

// TestAutoTLS: the proxy makes a certificate once and keeps it. The log of calls has no keys or values.
func TestAutoTLS(t *testing.T) {
	member := servertest.Start(t, 1).Addr(0)
	dir, log := t.TempDir(), &proc.Output{}
	var before []byte
	for i := range 2 {
		proxy := startProxy(t, member, func(c *Config) {
			c.AutoTLS, c.DataDir, c.LogCalls, c.Log = true, dir, true, slog.New(slog.NewTextHandler(log, nil))
		})
		c := connect(t, "https://"+proxy.Addr(), func(c *clientv3.Config) { c.TLS = &tls.Config{InsecureSkipVerify: true} })
		must(c.Put(testContext(t), "a", "secret"))(t)
		c.Close()
		proxy.Stop()
		cert := must(os.ReadFile(filepath.Join(dir, "fixtures", "proxy", "cert.pem")))(t)
		if i > 0 && string(before) != string(cert) {
			t.Error("another certificate at the second start")
		}
		before = cert
	}
	if text := log.String(); strings.Count(text, "method=/etcdserverpb.KV/Put") != 2 || strings.Contains(text, "secret") || strings.Count(text, "automatically generate") != 1 {
		t.Error(text)
	}
}

// TestInvalidConfigIsRefused: settings that can't work are refused before the proxy listens.
func TestInvalidConfigIsRefused(t *testing.T) {
	named := newTestCerts(t).client("proxy", "root")
	for want, change := range map[string]func(*Config){
		"no endpoints found":                        func(c *Config) { c.Endpoints = nil },
		"invalid resolver-ttl 0":                    func(c *Config) { c.ResolverPrefix = "p" },
		`invalid resolver-prefix ""`:                func(c *Config) { c.ResolverTTL = 5 },
		`invalid advertise-client-url ""`:           func(c *Config) { c.ResolverPrefix, c.ResolverTTL, c.AdvertiseURL = "p", 5, "" },
		"selfSignedCertValidity is invalid":         func(c *Config) { c.AutoTLS, c.SelfSignedYears = true, 0 },
		`unexpected TLS version "TLS1.1"`:           func(c *Config) { c.ClientTLS.MinVersion = "TLS1.1" },
		"min version (TLS1.3) is greater":           func(c *Config) { c.ClientTLS.MinVersion, c.ClientTLS.MaxVersion = "TLS1.3", "TLS1.2" },
		"cipher suites cannot be configured":        func(c *Config) { c.ClientTLS.MinVersion, c.ClientTLS.CipherSuites = "TLS1.3", "x" },
		"cert has non empty Common Name (root)":     func(c *Config) { c.MembersTLS = named },
		"cannot parse --metrics-addr":               func(c *Config) { c.MetricsAddr = "127.0.0.1:1" },
		"https needs --cert-file":                   func(c *Config) { c.MetricsAddr = "https://127.0.0.1:1" },
		"KeyFile and CertFile must both be present": func(c *Config) { c.ClientTLS.CertFile = "x" },
	} {
		c := DefaultConfig()
		c.ListenAddr = "127.0.0.1:0"
		change(&c)
		p, err := Start(t.Context(), c)
		if err == nil {
			p.Stop()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

// TestAutoSync: the cluster's list of members replaces the given endpoints.
func TestAutoSync(t *testing.T) {
	member := servertest.Start(t, 1).Addr(0)
	log := &proc.Output{}
	startProxy(t, member, func(c *Config) {
		c.AutoSync, c.Log = 10*time.Millisecond, slog.New(slog.NewTextHandler(log, nil))
	})
	poll.Until(t, "the new endpoints", func() bool {
		return strings.Contains(log.String(), "set etcd endpoints by autoSync") && strings.Contains(log.String(), "http://"+member)
	})
}

// A renewal must not turn every client of the proxy into a user.
func TestRenewalWithCommonNameIsRefused(t *testing.T) {
	certs, c := newTestCerts(t), DefaultConfig()
	c.MembersFiles.CertFile, c.MembersFiles.KeyFile = certs.issue("proxy", "")
	current := must(c.membersTLS())(t)
	first := current().Certificates[0].Leaf
	certs.issue("proxy", "root")
	if !current().Certificates[0].Leaf.Equal(first) {
		t.Error("the certificate with a common name is in use")
	}
	if _, err := c.membersTLS(); err == nil || !strings.Contains(err.Error(), "non empty Common Name (root)") {
		t.Errorf("at the start: %v", err)
	}
	certs.issue("proxy", "")
	if current().Certificates[0].Leaf.Equal(first) {
		t.Error("the renewal without a common name is not in use")
	}
}
