package front

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/condition"
	"github.com/holdfast-db/holdfast/server/internal/etcdhttp"
	"github.com/holdfast-db/holdfast/server/internal/metrics"
)

func (f *Front) newHealthHandler() *healthHandler {
	return &healthHandler{
		member: f.member, serving: f.addresses.splitter.servesGRPC, metrics: f.metrics,
		timeout: f.set.RequestTimeout(), patienceMS: condition.ElectionPatience * int64(f.set.ElectionMS),
	}
}

// handleProbes serves health checks and metrics.
func (f *Front) handleProbes(mux *http.ServeMux) {
	h := f.newHealthHandler()
	mux.HandleFunc("/health", h.health)
	for _, probe := range []probe{livez, readyz} {
		mux.HandleFunc("/"+probe.name, func(w http.ResponseWriter, r *http.Request) { h.probe(w, r, probe, "") })
		mux.HandleFunc("/"+probe.name+"/{check}", func(w http.ResponseWriter, r *http.Request) {
			h.probe(w, r, probe, r.PathValue("check"))
		})
	}
	mux.HandleFunc(reason.ReportPath, f.addresses.serveReport)
	mux.Handle("/metrics", f.metrics.Handler())
}

// healthHandler serves the probes over HTTP. Package condition decides their results.
type healthHandler struct {
	member     Member
	serving    func() bool // whether client requests are accepted
	metrics    *metrics.Metrics
	timeout    time.Duration
	patienceMS int64       // see condition.Prober.Patience
	wasLearner atomic.Bool // see condition.Prober.WasLearner
}

func (h *healthHandler) prober() condition.Prober {
	return condition.Prober{
		Member: h.member, Serving: h.serving, Read: h.read, WasLearner: &h.wasLearner,
		Timeout: h.timeout, Patience: time.Duration(h.patienceMS) * time.Millisecond,
	}
}

// health serves etcd's legacy probe, which returns {"health":"true","reason":""} or status 503. With ?serializable=true
// it needs no quorum and no vote, and ?exclude=NOSPACE ignores that alarm.
func (h *healthHandler) health(w http.ResponseWriter, r *http.Request) {
	if !etcdhttp.AllowGet(w, r) {
		return
	}
	query := r.URL.Query()
	reason := h.unhealthy(r.Context(), query["exclude"], query.Get("serializable") == "true")
	body, _ := json.Marshal(health{fmt.Sprint(reason == ""), reason}) // two strings always marshal
	h.metrics.Probed(reason == "")
	if reason != "" {
		http.Error(w, string(body), http.StatusServiceUnavailable)
		return
	}
	_, _ = w.Write(body) // fails only if the client has disconnected
}

// health is the response of etcd's legacy probe.
type health struct {
	Health string `json:"health"`
	Reason string `json:"reason"`
}

// unhealthy returns the reason why the member is unhealthy, or "" if it is healthy.
func (h *healthHandler) unhealthy(ctx context.Context, excluded []string, serializable bool) string {
	if serializable {
		return h.prober().SerializableHealth(ctx, excluded)
	}
	return h.prober().Health(ctx, excluded)
}

// read acquires a view of the state, which is the only step of a range request that can fail. It skips the permission
// check, because probes have no credentials.
func (h *healthHandler) read(ctx context.Context, linearizable bool) error {
	_, err := h.member.View(ctx, linearizable)
	return api.ToGRPC(err)
}

// probe is a Kubernetes liveness or readiness probe, and the checks that it runs.
type probe struct {
	name   string
	checks []string
}

var (
	livez  = probe{"livez", condition.LivenessChecks}
	readyz = probe{"readyz", condition.ReadinessChecks}
)

// probe runs all checks of a probe, or a single check as in /readyz/linearizable_read. ?verbose lists the results, and
// ?exclude=NAME skips a check.
func (h *healthHandler) probe(w http.ResponseWriter, r *http.Request, p probe, only string) {
	checks := p.checks
	if only != "" {
		if !slices.Contains(checks, only) {
			http.NotFound(w, r)
			return
		}
		checks = []string{only}
	}
	if !etcdhttp.AllowGet(w, r) {
		return
	}
	query := r.URL.Query()
	if only == "" {
		checks = slices.DeleteFunc(slices.Clone(checks), func(name string) bool { return slices.Contains(query["exclude"], name) })
	}
	ctx := r.Context()
	if p.name == livez.name {
		var stop func()
		ctx, stop = h.prober().ForLiveness(ctx)
		defer stop()
	}
	report, failed := h.run(ctx, p.name, checks)
	h.metrics.Probed(!failed)
	nameServer(w)
	if failed {
		http.Error(w, report, http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	if query.Has("verbose") {
		fmt.Fprint(w, report)
	}
	fmt.Fprint(w, "ok\n")
}

// nameServer tells the gateway (package tcpproxy) that a probe's response comes from Holdfast.
func nameServer(w http.ResponseWriter) { w.Header().Set("Server", "holdfast") }

// ready reports whether /readyz would pass.
func (h *healthHandler) ready(ctx context.Context) bool {
	return !slices.ContainsFunc(readyz.checks, func(name string) bool { return h.prober().Check(ctx, name) != nil })
}

func (h *healthHandler) run(ctx context.Context, probe string, checks []string) (report string, failed bool) {
	var lines strings.Builder
	for _, name := range checks {
		err := h.prober().Check(ctx, name)
		h.metrics.Checked(probe, name, err == nil)
		if err != nil {
			failed = true
			fmt.Fprintf(&lines, "[-]%s failed: %s%s\n", name, etcdhttp.ErrorText(err), h.prober().Explanation(name))
			continue
		}
		fmt.Fprintf(&lines, "[+]%s ok\n", name)
	}
	return lines.String(), failed
}
