package server

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// testCerts is a certificate authority and the files of the certificates it signed.
type testCerts struct {
	t   *testing.T
	dir string
	ca  *pki.Authority
}

func newTestCerts(t *testing.T) *testCerts {
	t.Helper()
	ca, err := pki.NewAuthority("CA", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	p := &testCerts{t: t, dir: t.TempDir(), ca: ca}
	pair, err := ca.Pair()
	if err != nil {
		t.Fatal(err)
	}
	if err := pair.Write(p.path("ca.crt"), p.path("ca.key")); err != nil {
		t.Fatal(err)
	}
	return p
}

func (p *testCerts) path(name string) string { return filepath.Join(p.dir, name) }

// issue makes a pair for a name and returns a listener's configuration with it.
func (p *testCerts) issue(name string, hosts ...string) TLS {
	p.t.Helper()
	pair, err := p.ca.Issue(pki.Request{CommonName: name, Hosts: hosts, Server: true, Client: true, Valid: time.Hour}, time.Now())
	if err != nil {
		p.t.Fatal(err)
	}
	f := TLS{CertFile: p.path(name + ".crt"), KeyFile: p.path(name + ".key"), TrustedCAFile: p.path("ca.crt"), ClientCertAuth: true}
	if err := pair.Write(f.CertFile, f.KeyFile); err != nil {
		p.t.Fatal(err)
	}
	return f
}

// config returns a client's configuration with the certificate of a name, ""
// for none.
func (p *testCerts) config(name string) *tls.Config {
	p.t.Helper()
	roots := x509.NewCertPool()
	roots.AddCert(p.ca.Cert)
	c := &tls.Config{RootCAs: roots}
	if name != "" {
		pair, err := tls.LoadX509KeyPair(p.path(name+".crt"), p.path(name+".key"))
		if err != nil {
			p.t.Fatal(err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c
}

func https(url string) string { return strings.Replace(url, "http://", "https://", 1) }

// overTLS changes all URLs of a member to https.
func overTLS(client, peer TLS) func(*Config) {
	return func(c *Config) {
		c.ClientTLS, c.PeerTLS = client, peer
		for _, urls := range []*string{&c.ListenClientURLs, &c.AdvertiseClientURLs, &c.ListenPeerURLs, &c.InitialAdvertisePeerURLs} {
			*urls = https(*urls)
		}
	}
}

func clientOverTLS(t *testing.T, url string, config *tls.Config) *clientv3.Client {
	t.Helper()
	cli, err := clientv3.New(clientv3.Config{Endpoints: []string{url}, TLS: config, DialTimeout: poll.Limit, Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cli.Close() })
	return cli
}

func get(config *tls.Config, url string) (string, error) {
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}, Timeout: poll.Limit}
	resp, err := client.Get(url)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return string(body), err
}

// Three members with certificates serve gRPC and HTTP only to clients that have
// one, too.
func TestMutualTLS(t *testing.T) {
	t.Parallel()
	p := newTestCerts(t)
	member := p.issue("member", "127.0.0.1", "localhost")
	p.issue("client")
	var log syncBuffer
	c := newCluster(t, 3, overTLS(member, member), func(cfg *Config) { cfg.Logger = NewLogger(&log, slog.LevelInfo) })
	url := c.configs[0].AdvertiseClientURLs

	cli := clientOverTLS(t, url, p.config("client"))
	if _, err := cli.Put(within(t, poll.Limit), "a", "1"); err != nil {
		t.Fatal(err)
	}
	if body, err := get(p.config("client"), url+"/health"); err != nil || !strings.Contains(body, "true") {
		t.Errorf("%q, %v", body, err)
	}
	for name, try := range map[string]func() error{
		"HTTP without a certificate": func() error { _, err := get(p.config(""), url+"/health"); return err },
		"HTTP in the clear":          func() error { _, err := get(nil, strings.Replace(url, "https", "http", 1)+"/health"); return err },
		"gRPC without a certificate": func() error {
			_, err := clientOverTLS(t, url, p.config("")).Get(within(t, time.Second), "a")
			return err
		},
		"another's CA": func() error { _, err := get(newTestCerts(t).config(""), url+"/health"); return err },
		"TLS 1.1": func() error {
			old := p.config("client")
			old.MaxVersion = tls.VersionTLS11
			_, err := get(old, url+"/health")
			return err
		},
	} {
		if try() == nil {
			t.Errorf("%s was served", name)
		}
	}
	for _, want := range []string{"starting with client TLS", "starting with peer TLS", "serving client traffic securely", "rejected connection on client endpoint"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("no line %q", want)
		}
	}
	if strings.Contains(log.String(), `"level":"error"`) {
		t.Errorf("a line at level error:\n%s", log.String())
	}
}

// A connection to the peer port without a valid certificate is logged and gets
// no answer.
func TestPeerWithoutCertificateIsRejected(t *testing.T) {
	t.Parallel()
	p := newTestCerts(t)
	member := p.issue("member", "127.0.0.1")
	var log syncBuffer
	c := newCluster(t, 1, overTLS(member, member), func(cfg *Config) { cfg.Logger = NewLogger(&log, slog.LevelInfo) })
	address := strings.TrimPrefix(c.configs[0].ListenPeerURLs, "https://")
	conn, err := tls.Dial("tcp", address, p.config(""))
	if err == nil { // TLS 1.3: the refusal comes with the first read
		_, err = conn.Read(make([]byte, 1))
		conn.Close()
	}
	if err == nil || !strings.Contains(err.Error(), "certificate required") {
		t.Errorf("%v", err)
	}
	plain, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer plain.Close()
	fmt.Fprint(plain, "GET / HTTP/1.0\r\n\r\n")
	plain.SetDeadline(time.Now().Add(poll.Limit))
	if answer, _ := io.ReadAll(plain); bytes.Contains(answer, []byte("HTTP/1")) {
		t.Errorf("the peer port answered %q", answer)
	}
	poll.Within(t, poll.Limit, func() error {
		if n := strings.Count(log.String(), "rejected connection on peer endpoint"); n < 2 {
			return fmt.Errorf("%d of 2 rejections are logged:\n%s", n, log.String())
		}
		return nil
	})
}

// http and https on one port share a listener.
func TestHTTPAndHTTPSShareListener(t *testing.T) {
	p := newTestCerts(t)
	member := p.issue("member", "127.0.0.1")
	c := newCluster(t, 1, func(cfg *Config) {
		cfg.ClientTLS = member
		cfg.ListenClientURLs += "," + https(cfg.ListenClientURLs)
		cfg.AdvertiseClientURLs = cfg.ListenClientURLs
	})
	plain, _, _ := strings.Cut(c.configs[0].ListenClientURLs, ",")
	for url, config := range map[string]*tls.Config{plain: nil, https(plain): p.config("member")} {
		if _, err := clientOverTLS(t, url, config).Put(within(t, poll.Limit), "a", "1"); err != nil {
			t.Errorf("%s: %v", url, err)
		}
		if _, err := get(config, url+"/health"); err != nil {
			t.Errorf("%s: %v", url, err)
		}
	}
	if len(c.members[0].ClientAddrs()) != 1 {
		t.Errorf("%d listeners for one address", len(c.members[0].ClientAddrs()))
	}
}

// With auto TLS, members make their certificates once. Only the owner can read
// the keys.
func TestAutoTLS(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, overTLS(TLS{Auto: true}, TLS{Auto: true}))
	cli := clientOverTLS(t, c.configs[0].AdvertiseClientURLs, &tls.Config{InsecureSkipVerify: true})
	if _, err := cli.Put(within(t, poll.Limit), "a", "1"); err != nil {
		t.Fatal(err)
	}
	made := filepath.Join(c.configs[0].DataDir, "fixtures", "client")
	before, err := os.ReadFile(filepath.Join(made, "cert.pem"))
	if err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(filepath.Join(made, "key.pem")); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("key: %v, %v", info, err)
	}
	if err := c.members[0].Stop(); err != nil {
		t.Fatal(err)
	}
	c.start(0)
	c.ready(0)
	if after, _ := os.ReadFile(filepath.Join(made, "cert.pem")); !bytes.Equal(before, after) {
		t.Error("another certificate after a restart")
	}
}

// Over TLS, a client that also offers HTTP/1.1 gets gRPC and all pages on one
// HTTP/2 connection, as reverse proxies need it; one that offers only h2 gets the
// pages as well.
func TestBothProtocolsOverTLS(t *testing.T) {
	p := newTestCerts(t)
	c := newCluster(t, 1, overTLS(p.issue("member", "127.0.0.1"), TLS{Auto: true}))
	address := c.configs[0].AdvertiseClientURLs
	backend, err := url.Parse(address)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httptest.NewUnstartedServer(&httputil.ReverseProxy{
		Rewrite:       func(r *httputil.ProxyRequest) { r.SetURL(backend) },
		Transport:     &http.Transport{TLSClientConfig: p.config("member"), ForceAttemptHTTP2: true},
		FlushInterval: -1,
	})
	proxy.EnableHTTP2 = true
	proxy.StartTLS()
	defer proxy.Close()
	cli := clientOverTLS(t, proxy.URL, &tls.Config{InsecureSkipVerify: true})
	if _, err := cli.Put(within(t, poll.Limit), "a", "1"); err != nil {
		t.Errorf("gRPC through a reverse proxy: %v", err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), poll.Limit)
	if got := <-cli.Watch(ctx, "a", clientv3.WithRev(1)); got.Err() != nil || len(got.Events) != 1 {
		t.Errorf("a watch through a reverse proxy: %+v", got)
	}
	cancel() // the proxy waits for its streams
	if body, err := get(&tls.Config{InsecureSkipVerify: true}, proxy.URL+"/version"); err != nil || !strings.Contains(body, "etcdserver") {
		t.Errorf("/version through a reverse proxy: %q, %v", body, err)
	}
	config := p.config("member")
	config.NextProtos = []string{"h2"}
	conn, err := tls.Dial("tcp", strings.TrimPrefix(address, "https://"), config)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if got := firstPage(t, conn, "/version"); !strings.Contains(got, "etcdserver") {
		t.Errorf("/version for a client that offers only h2: %q", got)
	}
}

// firstPage asks for a page in the first flight of an HTTP/2 connection, as curl
// does, and returns the body.
func firstPage(t *testing.T, conn net.Conn, path string) string {
	t.Helper()
	var flight, header bytes.Buffer
	flight.WriteString(http2.ClientPreface)
	framer, coder := http2.NewFramer(&flight, conn), hpack.NewEncoder(&header)
	for _, field := range [][2]string{{":method", "GET"}, {":scheme", "https"}, {":authority", "127.0.0.1"}, {":path", path}} {
		if err := coder.WriteField(hpack.HeaderField{Name: field[0], Value: field[1]}); err != nil {
			t.Fatal(err)
		}
	}
	err := errors.Join(framer.WriteSettings(), framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: header.Bytes(), EndHeaders: true, EndStream: true}))
	if err == nil {
		_, err = conn.Write(flight.Bytes())
	}
	_ = conn.SetReadDeadline(time.Now().Add(poll.Limit))
	for err == nil {
		var frame http2.Frame
		if frame, err = framer.ReadFrame(); err != nil {
			break
		}
		if data, ok := frame.(*http2.DataFrame); ok {
			return string(data.Data())
		}
	}
	t.Fatal(err)
	return ""
}

// unixs URLs are TLS over a socket file.
func TestUnixSocketTLS(t *testing.T) {
	p := newTestCerts(t)
	member := p.issue("member", "localhost")
	dir := t.TempDir()
	c := newCluster(t, 1, func(cfg *Config) {
		cfg.ClientTLS, cfg.PeerTLS = member, member
		cfg.ListenClientURLs = "unixs://" + filepath.Join(dir, "client.sock")
		cfg.AdvertiseClientURLs = cfg.ListenClientURLs
	})
	conn, err := net.Dial("unix", filepath.Join(dir, "client.sock"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	config := p.config("member")
	config.ServerName = "localhost"
	secured := tls.Client(conn, config)
	fmt.Fprint(secured, "GET /version HTTP/1.0\r\n\r\n")
	if answer, err := io.ReadAll(secured); err != nil || !bytes.Contains(answer, []byte("200 OK")) {
		t.Errorf("%q, %v", answer, err)
	}
	_ = c
}

// New connections use a new certificate from a new authority without a restart.
func TestCertificateRotation(t *testing.T) {
	t.Parallel()
	p := newTestCerts(t)
	member := p.issue("member", "127.0.0.1")
	c := newCluster(t, 3, overTLS(member, member))
	url := c.configs[0].AdvertiseClientURLs
	cli := clientOverTLS(t, url, p.config("member"))
	if _, err := cli.Put(within(t, poll.Limit), "a", "1"); err != nil {
		t.Fatal(err)
	}

	next := newTestCerts(t)
	old, _ := os.ReadFile(p.path("ca.crt"))
	fresh, _ := os.ReadFile(next.path("ca.crt"))
	if err := pki.Replace(p.path("ca.crt"), append(old, fresh...), 0o644); err != nil { // trust both first
		t.Fatal(err)
	}
	next.issue("member", "127.0.0.1")
	for _, file := range []string{"member.key", "member.crt"} {
		content, err := os.ReadFile(next.path(file))
		if err != nil {
			t.Fatal(err)
		}
		if err := pki.Replace(p.path(file), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := cli.Put(within(t, poll.Limit), "a", "2"); err != nil {
		t.Errorf("on the old connection: %v", err)
	}
	again := clientOverTLS(t, url, next.config("member"))
	if _, err := again.Put(within(t, poll.Limit), "a", "3"); err != nil {
		t.Errorf("with the new certificate: %v", err)
	}
	i := c.leader()
	if err := c.members[i].Stop(); err != nil { // so that peers dial with the new certificate
		t.Fatal(err)
	}
	c.start(i)
	c.ready(i)
}

// revoke writes a revocation list with the certificates of the names, and returns its path.
func (p *testCerts) revoke(names ...string) string {
	p.t.Helper()
	var certs []*x509.Certificate
	for _, name := range names {
		certs = append(certs, p.config(name).Certificates[0].Leaf)
	}
	list, err := p.ca.Revoke(certs, time.Now(), time.Hour)
	noError(p.t, err)
	noError(p.t, pki.Replace(p.path("revoked.crl"), list, 0o644))
	return p.path("revoked.crl")
}

// No new connection makes the members read the list. The revoked member has no list, so only its peers can close its
// connections, including those that they have dialed.
func TestRevocationClosesConnections(t *testing.T) {
	t.Parallel()
	p := newTestCerts(t)
	p.issue("app")
	c := newCluster(t, 3, func(cfg *Config) {
		files := p.issue(cfg.Name, "127.0.0.1")
		if cfg.Name != "n3" {
			files.CRLFile = p.revoke()
		}
		overTLS(files, files)(cfg)
	})
	url, ctx := c.configs[0].AdvertiseClientURLs, within(t, poll.Limit)
	watch := func(name string) pb.Watch_WatchClient {
		stream, err := pb.NewWatchClient(clientOverTLS(t, url, p.config(name)).ActiveConnection()).Watch(ctx)
		noError(t, err)
		noError(t, stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("a")}}}))
		_, err = stream.Recv()
		noError(t, err)
		return stream
	}
	revoked, kept, writer := watch("app"), watch("n1"), clientOverTLS(t, url, p.config("n1"))
	p.revoke("app", "n3")
	if _, err := revoked.Recv(); status.Code(err) != codes.Unavailable {
		t.Errorf("the revoked client's watch: %v", err)
	}
	poll.Until(t, "the revoked member to be cut off", func() bool { return c.members[2].Status().Raft.Leader == 0 })
	poll.Within(t, poll.Limit, func() error { // the revoked member may have been the leader
		_, err := writer.Put(ctx, "a", "1")
		return err
	})
	if r, err := kept.Recv(); len(r.GetEvents()) == 0 {
		t.Errorf("the other client's watch: %v, %v", r, err)
	}
}

// Wrong TLS flags are refused with etcd's errors.
func TestTLSFlags(t *testing.T) {
	for _, c := range []struct {
		edit func(*Config)
		want string
	}{
		{func(c *Config) { c.ListenClientURLs = "https://127.0.0.1:1" }, "TLS key/cert (--cert-file, --key-file) must be provided for client url https://127.0.0.1:1 with HTTPS scheme"},
		{func(c *Config) { c.TLSMinVersion = "TLS1.1" }, `unexpected TLS version "TLS1.1"`},
		{func(c *Config) { c.TLSMinVersion, c.TLSMaxVersion = "TLS1.3", "TLS1.2" }, "min version (TLS1.3) is greater than max version (TLS1.2)"},
		{func(c *Config) { c.CipherSuites = "x" }, `unexpected TLS cipher suite "x"`},
		{func(c *Config) { c.ClientTLS.CertFile = "/none" }, "KeyFile and CertFile must both be present[key: , cert: /none]"},
	} {
		cfg := DefaultConfig()
		cfg.DataDir = filepath.Join(t.TempDir(), "data")
		cfg.Logger = slog.New(slog.DiscardHandler)
		c.edit(&cfg)
		s, err := Start(cfg)
		if err == nil {
			s.Stop()
		}
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v, want %q", err, c.want)
		}
	}
}
