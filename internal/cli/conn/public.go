package conn

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/reason"
)

// publicTimeout bounds a request to a public route. A server that doesn't serve yet
// may hold a request instead of refusing it.
const publicTimeout = 2 * time.Second

// GetPublic returns the body of a route that needs no login.
func (f *Flags) GetPublic(ctx context.Context, secure *tls.Config, endpoint, path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, min(publicTimeout, f.Timeout))
	defer cancel()
	body, err := NewProber(path, secure).get(ctx, endpoint)
	return body, f.ExplainTLS(err)
}

// FetchReport returns nil if the endpoint has no report: it is down, etcd or a proxy.
func (f *Flags) FetchReport(ctx context.Context, secure *tls.Config, endpoint string) *reason.Report {
	var report reason.Report
	if body, err := f.GetPublic(ctx, secure, endpoint, reason.ReportPath); err != nil || json.Unmarshal(body, &report) != nil || report.Name == "" {
		return nil
	}
	return &report
}
