package grpcproxy

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/health/clusterpin"
	"github.com/holdfast-db/holdfast/server/internal/profiling"
)

// web serves HTTP/1.1. /health and /metrics describe the members; /proxy/health and /proxy/metrics describe the proxy.
type web struct {
	members *clientv3.Client
	self    *clientv3.Client // connected to this proxy
	pin     *clusterpin.Pin
	metrics *metrics
	http    *http.Client // for a member's /metrics
	secure  bool         // use https for members without a scheme
}

func newWeb(members, self *clientv3.Client, pin *clusterpin.Pin, m *metrics, config func() *tls.Config) *web {
	transport := &http.Transport{DialTLSContext: func(ctx context.Context, network, address string) (net.Conn, error) {
		return (&tls.Dialer{NetDialer: &net.Dialer{Timeout: dialTimeout}, Config: config()}).DialContext(ctx, network, address)
	}}
	return &web{members, self, pin, m, &http.Client{Timeout: 5 * time.Second, Transport: transport}, config() != nil}
}

func (w *web) handler(profile bool) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/metrics", w.serveMembersMetrics)
	mux.HandleFunc("/health", func(rw http.ResponseWriter, r *http.Request) { serveHealth(rw, r, w.membersHealth) })
	mux.Handle("/proxy/metrics", promhttp.HandlerFor(w.metrics.registry, promhttp.HandlerOpts{}))
	mux.HandleFunc("/proxy/health", func(rw http.ResponseWriter, r *http.Request) { serveHealth(rw, r, w.proxyHealth) })
	if profile {
		profiling.Handle(mux)
	}
	return mux
}

// serveHealth responds in the format of a member's /health. check returns the reason for a failure, or "".
func serveHealth(rw http.ResponseWriter, r *http.Request, check func(context.Context) (reason string)) {
	if r.Method != http.MethodGet {
		rw.Header().Set("Allow", http.MethodGet)
		http.Error(rw, "Method Not Allowed", http.StatusMethodNotAllowed)
		return
	}
	answer := struct {
		Health string `json:"health"`
		Reason string `json:"reason"`
	}{"true", check(r.Context())}
	code := http.StatusOK
	if answer.Reason != "" {
		answer.Health, code = "false", http.StatusServiceUnavailable
	}
	body, err := json.Marshal(answer)
	if err != nil {
		http.Error(rw, err.Error(), http.StatusInternalServerError)
		return
	}
	rw.Header().Set("Content-Type", "application/json")
	rw.WriteHeader(code)
	_, _ = rw.Write(body) // fails only if the client has disconnected
}

// membersHealth reads a key from the members. An authentication or permission error counts as healthy.
func (w *web) membersHealth(ctx context.Context) string { return get(ctx, w.members) }

func get(ctx context.Context, c *clientv3.Client) string {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_, err := c.Get(ctx, "a")
	for _, fine := range []error{nil, rpctypes.ErrPermissionDenied, rpctypes.ErrUserEmpty} {
		if errors.Is(err, fine) {
			return ""
		}
	}
	return "GET ERROR:" + err.Error()
}

// proxyHealth reads a key and creates a watch through the proxy itself.
func (w *web) proxyHealth(ctx context.Context) string {
	if reason := get(ctx, w.self); reason != "" {
		return reason
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	select {
	case <-w.self.Watch(ctx, "a", clientv3.WithCreatedNotify()):
		return ""
	case <-ctx.Done():
		return "WATCH TIMEOUT"
	}
}

// serveMembersMetrics returns the metrics of a random reachable member.
func (w *web) serveMembersMetrics(rw http.ResponseWriter, r *http.Request) {
	endpoints := w.members.Endpoints()
	for _, i := range rand.Perm(len(endpoints)) {
		if w.pin.Check(r.Context(), endpoints[i]) != nil {
			continue
		}
		resp, err := w.ask(r.Context(), w.url(endpoints[i])+"/metrics")
		if err != nil {
			continue
		}
		defer resp.Body.Close()
		rw.Header().Set("Content-Type", resp.Header.Get("Content-Type"))
		rw.WriteHeader(resp.StatusCode)
		_, _ = io.Copy(rw, resp.Body) // fails only if the client has disconnected
		return
	}
	http.Error(rw, "no member responded", http.StatusBadGateway)
}

func (w *web) ask(ctx context.Context, url string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	return w.http.Do(req)
}

func (w *web) url(endpoint string) string {
	switch {
	case strings.Contains(endpoint, "://"):
		return endpoint
	case w.secure:
		return "https://" + endpoint
	}
	return "http://" + endpoint
}
