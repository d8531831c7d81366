package conn

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// Prober requests one HTTP route, such as /readyz, from members.
type Prober struct {
	path   string
	Scheme string // of endpoints that have none
	client http.Client
	secure *tls.Config
}

// NewProber returns a prober for a route. secure is nil for plaintext.
func NewProber(path string, secure *tls.Config) *Prober {
	secure = Latest(secure)
	p := &Prober{path: path, Scheme: "http://", client: http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: secure}}, secure: secure}
	if secure != nil {
		p.Scheme = "https://"
	}
	return p
}

// UnhealthyError is a probe's response with a status other than 200.
type UnhealthyError struct {
	Code              int // HTTP status
	url, status, text string
}

func (e *UnhealthyError) Error() string {
	return fmt.Sprintf("%s returned %s: %s", e.url, e.status, cli.Visible(e.Reason()))
}

// Reason returns the cause of the first failed check: "no leader" for "[-]linearizable_read failed: no leader".
func (e *UnhealthyError) Reason() string {
	_, failed, _ := strings.Cut("\n"+e.text, "\n[-]")
	failed, _, _ = strings.Cut(failed, "\n")
	_, reason, _ := strings.Cut(failed, " failed: ")
	return strings.TrimPrefix(cmp.Or(reason, e.text), "etcdserver: ")
}

// Ask returns nil if the member responds with status 200.
func (p *Prober) Ask(ctx context.Context, endpoint string) error {
	_, err := p.get(ctx, endpoint)
	return err
}

// probeBytesMax bounds the response of a probe.
const probeBytesMax = 64 << 10

// get returns the body of a successful response.
func (p *Prober) get(ctx context.Context, endpoint string) ([]byte, error) {
	if !strings.Contains(endpoint, "://") {
		endpoint = p.Scheme + endpoint
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(endpoint, "/")+p.path, nil)
	if err != nil {
		return nil, err
	}
	answer, err := p.client.Do(request)
	if err != nil {
		d := &Diagnosis{Endpoint: endpoint, Secure: Transport(p.secure, []string{endpoint})}
		return nil, d.webFault(ctx, err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(io.LimitReader(answer.Body, probeBytesMax))
	if err != nil {
		return nil, err
	}
	if answer.StatusCode != http.StatusOK {
		return nil, &UnhealthyError{answer.StatusCode, request.URL.String(), answer.Status, strings.TrimSpace(string(text[:min(len(text), 4096)]))}
	}
	return text, nil
}
