package server

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/nettest"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// fetch returns the status and body of a GET, or "error".
func fetch(t *testing.T, url string) string {
	t.Helper()
	request, err := http.NewRequestWithContext(within(t, poll.Limit), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return "error"
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%d %s", resp.StatusCode, body)
}

// With --listen-client-http-urls, the other client URLs serve only gRPC.
func TestSeparateURLsForHTTP(t *testing.T) {
	apart := freeURL(t)
	c := newCluster(t, 1, func(c *Config) { c.ListenClientHTTPURLs = apart })
	if _, err := c.client(0).Put(within(t, poll.Limit), "k", "v"); err != nil {
		t.Errorf("gRPC on its own address: %v", err)
	}
	if got := fetch(t, c.configs[0].ListenClientURLs+"/version"); got != "error" {
		t.Errorf("HTTP on the address of gRPC: %s", got)
	}
	if got := fetch(t, apart+"/version"); !strings.HasPrefix(got, `200 {"etcdserver":"3.7.5"`) {
		t.Errorf("HTTP on its own address: %s", got)
	}
	c.configs[0].AdvertiseClientURLs = apart
	if _, err := c.client(0).Get(within(t, 300*time.Millisecond), "k"); err == nil {
		t.Error("gRPC on the address of HTTP")
	}
}

// --listen-metrics-urls serve probes and metrics and nothing else, even before
// the member is ready. Then the client URLs serve the same.
func TestMetricsURLs(t *testing.T) {
	cfg := DefaultConfig()
	cfg.DataDir = filepath.Join(t.TempDir(), "d")
	cfg.Logger = slog.New(slog.DiscardHandler)
	cfg.ListenClientURLs, cfg.ListenPeerURLs, cfg.ListenMetricsURLs = freeURL(t), freeURL(t), freeURL(t)
	cfg.AdvertiseClientURLs, cfg.InitialAdvertisePeerURLs = cfg.ListenClientURLs, cfg.ListenPeerURLs
	other := freeURL(t) // which never starts
	cfg.InitialCluster = "default=" + cfg.ListenPeerURLs + ",other=" + other
	s, err := Start(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := s.Stop(); err != nil {
			t.Error(err)
		}
		if got := fetch(t, cfg.ListenMetricsURLs+"/livez"); got != "error" {
			t.Errorf("after the stop: %s", got)
		}
	}()
	for path, want := range map[string]string{
		"/livez":              "200 ok\n",
		"/health":             "503 " + `{"health":"false","reason":"RAFT NO LEADER"}`,
		"/metrics":            "200 # HELP ",
		"/version":            "404 ",
		"/v3/kv/range":        "404 ",
		"/debug/vars":         "404 ",
		"/readyz/non_learner": "200 ok\n",
	} {
		if got := fetch(t, cfg.ListenMetricsURLs+path); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %.100s, want %s", path, got, want)
		}
	}
	want := "503 [+]data_corruption ok\n[+]serializable_read ok\n[-]linearizable_read failed: etcdserver: no leader: [awaiting-founders] waiting for other=" + other + ": "
	for _, u := range []string{cfg.ListenMetricsURLs, cfg.ListenClientURLs} {
		poll.Within(t, poll.Limit, func() error { // the member reports disk-stalled during a slow write
			if got := fetch(t, u+"/readyz"); !strings.HasPrefix(got, want) {
				return fmt.Errorf("%s/readyz: %s", u, got)
			}
			return nil
		})
		if got := fetch(t, u+"/livez"); got != "200 ok\n" {
			t.Errorf("%s/livez: %s", u, got)
		}
	}
	if got := s.MetricsAddrs(); len(got) != 1 || "http://"+got[0] != cfg.ListenMetricsURLs {
		t.Errorf("addresses %v", got)
	}
}

// Health checks, versions and metrics have etcd's paths and answers.
func TestHTTPPages(t *testing.T) {
	c := newCluster(t, 1)
	get := func(path string) (int, string) {
		t.Helper()
		resp, err := http.Get(c.configs[0].AdvertiseClientURLs + path)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if err != nil {
			t.Fatal(err)
		}
		return resp.StatusCode, string(body)
	}
	for _, q := range []struct {
		path string
		code int
		want string // the body, or part of it for /metrics
	}{
		{"/health", 200, `{"health":"true","reason":""}`},
		{"/health?serializable=true", 200, `{"health":"true","reason":""}`},
		{"/version", 200, `{"etcdserver":"3.7.5","etcdcluster":"3.7.0","storage":"3.7.0"}`},
		{"/livez", 200, "ok\n"},
		{"/readyz", 200, "ok\n"},
		{"/readyz?verbose", 200, "[+]data_corruption ok\n[+]serializable_read ok\n[+]linearizable_read ok\n[+]non_learner ok\nok\n"},
		{"/readyz/linearizable_read", 200, "ok\n"},
		{"/readyz/nonsense", 404, "404 page not found\n"},
		{"/livez/linearizable_read", 404, "404 page not found\n"},
		{"/nothing", 404, "404 page not found\n"},
		{"/metrics", 200, "etcd_server_has_leader 1\n"},
		{"/metrics", 200, `etcd_server_version{server_version="3.7.5"} 1`},
		{"/metrics", 200, `grpc_server_handled_total{grpc_code="OK",grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 0`},
	} {
		code, body := get(q.path)
		if code != q.code || body != q.want && (q.path != "/metrics" || !strings.Contains(body, q.want)) {
			t.Errorf("%s: %d %q", q.path, code, body)
		}
	}
	resp, err := http.Post(c.configs[0].AdvertiseClientURLs+"/health", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusMethodNotAllowed {
		t.Errorf("POST /health: %d", resp.StatusCode)
	}
}

// A URL with localhost is served over IPv4 and IPv6, if the machine has both.
func TestLocalhostServesBothFamilies(t *testing.T) {
	c := newCluster(t, 1, func(cfg *Config) {
		_, port, _ := strings.Cut(strings.TrimPrefix(cfg.ListenClientURLs, "http://"), ":")
		cfg.ListenClientURLs = "http://localhost:" + port
		cfg.AdvertiseClientURLs = cfg.ListenClientURLs
	})
	hosts := []string{"127.0.0.1"}
	if nettest.SupportsIPv6() {
		hosts = append(hosts, "[::1]")
	}
	for _, host := range hosts {
		resp, err := http.Get(strings.Replace(c.configs[0].AdvertiseClientURLs, "localhost", host, 1) + "/version")
		if err != nil {
			t.Errorf("%s: %v", host, err)
			continue
		}
		resp.Body.Close()
	}
}
