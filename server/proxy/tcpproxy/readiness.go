package tcpproxy

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/holdfast-db/holdfast/internal/health/clusterpin"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/server/proxy/steering"
)

const (
	// readinessBytesMax bounds the response of /readyz, and reportBytesMax the member's report.
	readinessBytesMax = 4 << 10
	reportBytesMax    = 1 << 20
)

// readiness requests one member's /readyz. It keeps its connection open, so that the check also works at a member that
// accepts no more connections.
type readiness struct {
	member    *member
	pin       *clusterpin.Pin
	address   string
	transport *http.Transport
	// schemes are tried in order, and the last one that worked is first. Initially TLS is first, because members log
	// plaintext at a TLS port, but not the reverse.
	schemes   []string
	responded atomic.Pointer[string] // the scheme of the last response; nil before the first response
	busy      atomic.Bool            // the last ping found the member applying entries
}

// followHealth starts the checks of all members. They end with ctx.
func (p *Proxy) followHealth(ctx context.Context) {
	p.monitor = steering.NewMonitor(p.Log)
	p.monitor.Off = p.IgnoreHealth
	var all []*readiness
	for _, m := range p.pool.members {
		m.health = p.monitor.AddUnchecked(m.Address)
		all = append(all, p.newReadiness(m))
	}
	p.pin.Ask = func(ctx context.Context, address string) (string, error) {
		i := slices.IndexFunc(all, func(r *readiness) bool { return r.member.Address == address })
		return all[i].cluster(ctx)
	}
	for _, r := range all {
		m := r.member
		p.work.Go(func() { _ = p.pin.Check(ctx, m.Address) }) // the first client may come only after a takeover
		p.work.Go(func() {
			defer r.transport.CloseIdleConnections()
			m.health.Run(ctx, r.checkUnlessBusy, r)
		})
	}
}

func (p *Proxy) newReadiness(m *member) *readiness {
	address := m.Address
	host, _, err := net.SplitHostPort(address)
	if err == nil && p.HealthPort != 0 {
		address = net.JoinHostPort(host, strconv.Itoa(int(p.HealthPort)))
	}
	return &readiness{member: m, pin: p.pin, address: address, schemes: []string{"https", "http"}, transport: &http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			conn, err := p.dial(ctx, address)
			if err != nil {
				return nil, p.dialFailure(ctx, m, err)
			}
			return conn, nil
		},
		// The check sends no secret, and only chooses among endpoints. Clients verify the member themselves.
		TLSClientConfig:     &tls.Config{InsecureSkipVerify: true},
		TLSHandshakeTimeout: dialTimeout,
	}}
}

// dialFailure classifies a check that couldn't connect. If the endpoint itself accepts connections, HealthPort is wrong.
func (p *Proxy) dialFailure(ctx context.Context, m *member, cause error) error {
	if p.HealthPort != 0 {
		conn, err := p.dial(ctx, m.Address)
		if err == nil {
			conn.Close()
			return cause
		}
	}
	return fmt.Errorf("%w: %w", steering.ErrUnreachable, cause)
}

// cluster asks the member for its cluster ID, first with the scheme of the last response.
func (r *readiness) cluster(ctx context.Context) (id string, err error) {
	schemes := []string{"https", "http"}
	if scheme := r.responded.Load(); scheme != nil && *scheme == "http" {
		slices.Reverse(schemes)
	}
	for _, scheme := range schemes {
		var secure *tls.Config
		if scheme == "https" {
			secure = r.transport.TLSClientConfig
		}
		id, err = clusterpin.Ask(ctx, r.address, secure)
		if err == nil {
			r.responded.Store(&scheme)
		}
		if !errors.Is(err, clusterpin.ErrNoHTTP) {
			break
		}
	}
	return id, err
}

// checkUnlessBusy implements steering.Check. A check that times out behind a long command counts as late, and not as
// failed, so the command's caller keeps its connection.
func (r *readiness) checkUnlessBusy(ctx context.Context) error {
	if r.pin.Excludes(r.member.Address) { // a stranger must not become a witness
		if err := r.pin.Check(ctx, r.member.Address); err != nil {
			return err
		}
	}
	err := r.check(ctx)
	if ctx.Err() != nil && r.busy.Load() {
		return nil
	}
	return err
}

// Ping implements steering.Link with a request for the member's report. A ping precedes each timeout of a check.
func (r *readiness) Ping(ctx context.Context) { r.busy.Store(r.isApplying(ctx)) }

// Observe implements steering.Link.
func (r *readiness) Observe() (moved func() bool) { return r.member.traffic.observe() }

// isApplying reports whether a Holdfast member has a leader, and committed entries to apply.
func (r *readiness) isApplying(ctx context.Context) bool {
	scheme := r.responded.Load()
	if scheme == nil || r.member.foreign.Load() {
		return false
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, *scheme+"://"+r.address+reason.ReportPath, nil)
	if err != nil {
		return false
	}
	response, err := r.transport.RoundTrip(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	var report reason.Report
	err = json.NewDecoder(io.LimitReader(response.Body, reportBytesMax)).Decode(&report)
	return err == nil && report.Leader != "" && report.Applied < report.Index
}

// check requests /readyz.
func (r *readiness) check(ctx context.Context) error {
	var failures []string
	for i, scheme := range r.schemes {
		code, body, err := r.get(ctx, scheme)
		if errors.Is(err, steering.ErrUnreachable) || ctx.Err() != nil {
			return errors.Join(err, ctx.Err())
		}
		if err != nil {
			failures = append(failures, scheme+": "+err.Error())
			continue
		}
		if code != http.StatusOK && code != http.StatusServiceUnavailable {
			failures = append(failures, fmt.Sprintf("%s: status %d", scheme, code))
			continue
		}
		if i > 0 {
			slices.Reverse(r.schemes)
		}
		if code == http.StatusOK {
			return nil
		}
		return fmt.Errorf("/readyz failed: %s", failedCheck(body))
	}
	return fmt.Errorf("%w from /readyz (%s): if the member requires client certificates, set --health-port to the port of its --listen-metrics-urls",
		steering.ErrUnsupported, strings.Join(failures, "; "))
}

func (r *readiness) get(ctx context.Context, scheme string) (code int, body string, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "/readyz", nil)
	if err != nil {
		return 0, "", err
	}
	request.URL.Scheme, request.URL.Host = scheme, r.address
	response, err := r.transport.RoundTrip(request)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	r.responded.Store(&scheme)
	r.member.foreign.Store(response.Header.Get("Server") != "holdfast")
	text, err := io.ReadAll(io.LimitReader(response.Body, readinessBytesMax))
	return response.StatusCode, string(text), err
}

// failedCheck returns the line of the first failed check in a response of /readyz, or else the whole response.
func failedCheck(body string) string {
	for line := range strings.Lines(body) {
		if failed, ok := strings.CutPrefix(line, "[-]"); ok {
			return strings.TrimSpace(failed)
		}
	}
	return strings.TrimSpace(body)
}
