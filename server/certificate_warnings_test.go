package server

import (
	"encoding/json"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/reason"
)

// reportAt returns the report of a member, through its metrics listener, which has no TLS.
func reportAt(t *testing.T, s *Server) (report reason.Report) {
	t.Helper()
	page, err := get(nil, "http://"+s.MetricsAddrs()[0]+reason.ReportPath)
	noError(t, err, json.Unmarshal([]byte(page), &report))
	return report
}

// warning returns the text of a member's condition, or "".
func warning(t *testing.T, s *Server, code reason.Code) string {
	t.Helper()
	conditions := reportAt(t, s).Conditions
	if i := slices.IndexFunc(conditions, func(c reason.Condition) bool { return c.Code == code }); i >= 0 {
		return conditions[i].Text
	}
	return ""
}

// A member has the new CA and a certificate from it, so its own files agree. Only a peer can tell that the rotation has
// skipped a step. The warning affects no client, and ends when the peers get the new CA.
func TestPeersThatLackTheNewCACauseAWarning(t *testing.T) {
	t.Parallel()
	old, next := newTestCerts(t), newTestCerts(t)
	read := func(path string) []byte {
		content, err := os.ReadFile(path)
		noError(t, err)
		return content
	}
	var log syncBuffer
	c := newCluster(t, 2, func(cfg *Config) {
		cfg.PeerTLS = old.issue(cfg.Name, "127.0.0.1", "localhost")
		cfg.PeerTLS.TrustedCAFile = old.path(cfg.Name + "-ca.crt")
		noError(t, os.WriteFile(cfg.PeerTLS.TrustedCAFile, read(old.path("ca.crt")), 0o600))
		cfg.ListenPeerURLs, cfg.InitialAdvertisePeerURLs = https(cfg.ListenPeerURLs), https(cfg.InitialAdvertisePeerURLs)
		cfg.ListenMetricsURLs, cfg.Logger = freeURL(t), NewLogger(&log, slog.LevelWarn)
	})
	n1, own := c.members[0], c.configs[0].PeerTLS
	if text := warning(t, n1, reason.CertificateUnusable); text != "" {
		t.Fatalf("before the rotation: %s", text)
	}
	bundle, renewed := append(read(old.path("ca.crt")), read(next.path("ca.crt"))...), next.issue("n1", "127.0.0.1", "localhost")
	noError(t, os.WriteFile(own.TrustedCAFile, bundle, 0o600), os.Rename(renewed.CertFile, own.CertFile), os.Rename(renewed.KeyFile, own.KeyFile))

	want := "the peer at " + c.configs[1].InitialAdvertisePeerURLs + " rejects this member's certificate"
	c.await("a warning in the log, without any request", func() bool { return strings.Contains(log.String(), want) })
	c.await("a warning in the report", func() bool { return strings.Contains(warning(t, n1, reason.CertificateUnusable), want) })
	page := fetch(t, "http://"+n1.MetricsAddrs()[0]+"/metrics")
	for _, line := range []string{`holdfast_condition{code="certificate-unusable"} 1`, `holdfast_certificate_expiry_timestamp_seconds{flag="peer-cert-file"} `} {
		if !strings.Contains(page, line) {
			t.Errorf("the metrics lack %s", line)
		}
	}
	url := c.configs[0].AdvertiseClientURLs
	c.await("readiness", func() bool { return strings.HasPrefix(fetch(t, url+"/readyz"), "200") })
	if st, err := c.client(0).Status(within(t, time.Minute), url); err != nil || len(st.Errors) > 0 {
		t.Errorf("Status: %v, %v", st, err)
	}

	noError(t, os.WriteFile(c.configs[1].PeerTLS.TrustedCAFile, bundle, 0o600))
	c.await("the end of the warning", func() bool { return warning(t, n1, reason.CertificateUnusable) == "" })
}

func TestBootstrappedAlone(t *testing.T) {
	t.Parallel()
	withMetrics := func(cfg *Config) { cfg.ListenMetricsURLs = freeURL(t) }
	restartListing := func(c *cluster) string {
		c.halt(0)
		c.configs[0].InitialCluster += ",other=" + freeURL(t)
		c.startAgain(0)
		c.ready(0)
		return warning(t, c.members[0], reason.BootstrappedAlone)
	}
	c := newCluster(t, 1, withMetrics)
	if text := warning(t, c.members[0], reason.BootstrappedAlone); text != "" {
		t.Errorf("a member that lists only itself: %s", text)
	}
	if restartListing(c) == "" {
		t.Error("no warning for a member that ignores the others in its list")
	}

	c = newCluster(t, 1, withMetrics)
	added, err := c.client(0).MemberAddAsLearner(within(t, time.Minute), []string{freeURL(t)})
	noError(t, err)
	_, err = c.client(0).MemberRemove(within(t, time.Minute), added.Member.ID)
	noError(t, err)
	if text := restartListing(c); text != "" {
		t.Errorf("the last member of a larger cluster: %s", text)
	}
}
