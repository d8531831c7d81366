package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"

	"github.com/spf13/cobra"
)

const healthHelp = `Ask members whether they are ready to serve clients: the exit code is 0 if all
endpoints are, and 69 if one isn't or doesn't answer. Below what a member waits for
stands the next step. It is for health checks of containers, too, which have no curl;
it asks what /readyz and /livez answer over HTTP, on the client URLs and on those of
--listen-metrics-urls.

A member that starts or has lost its majority isn't ready, and a restart wouldn't help.
To find out whether it needs one, use --live.

A member is ready once it serves clients and its vote counts. The probe needs no login.
Each endpoint is checked by itself; "holdfast status" compares the endpoints.`

func newHealth() *cobra.Command {
	var (
		f    connectionFlags
		live bool
	)
	cmd := &cobra.Command{
		Use:   "health",
		Short: "Ask members whether they are ready, by exit code",
		Long:  healthHelp,
		Example: `  holdfast health
  holdfast health --live --endpoints http://127.0.0.1:2381`,
		Args: cobra.NoArgs,
	}
	f.bind(cmd)
	cmd.Flags().BoolVar(&live, "live", false, "ask only whether the process works, with or without a majority")
	cmd.RunE = run(func(cmd *cobra.Command, _ []string) error {
		config, err := f.tls.config()
		if err = errors.Join(f.misread, err); err != nil {
			return exitWith(exitConfig, err)
		}
		if err := f.discover(cmd.Context()); err != nil {
			return err
		}
		path := "/readyz"
		if live {
			path = "/livez"
		}
		probe := newProber(path, config)
		ctx, cancel := context.WithTimeout(cmd.Context(), f.timeout)
		defer cancel()
		problems := make([]error, len(f.members()))
		var work sync.WaitGroup
		for i, e := range f.members() {
			work.Go(func() { problems[i] = probe.ask(ctx, e) })
		}
		work.Wait()
		return exitWith(exitUnavailable, errors.Join(problems...))
	})
	return cmd
}

// prober asks members for one of their probes.
type prober struct {
	path   string
	scheme string // of endpoints that have none
	client http.Client
	secure *tls.Config
}

func newProber(path string, secure *tls.Config) *prober {
	p := &prober{path: path, scheme: "http://", client: http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: secure}}, secure: secure}
	if secure != nil {
		p.scheme = "https://"
	}
	return p
}

// unhealthyError is the answer of a member that isn't well.
type unhealthyError struct{ url, status, text string }

func (e *unhealthyError) Error() string {
	reason := e.reason()
	return fmt.Sprintf("%s says %s: %s\n  → %s", e.url, e.status, visible(reason), indented(remedy(reason), 4))
}

// reason is what a member says in words: "[-]linearizable_read failed: no leader" has "no leader".
func (e *unhealthyError) reason() string {
	_, failed, _ := strings.Cut("\n"+e.text, "\n[-]")
	failed, _, _ = strings.Cut(failed, "\n")
	_, reason, _ := strings.Cut(failed, " failed: ")
	return strings.TrimPrefix(cmp.Or(reason, e.text), "etcdserver: ")
}

// ask returns why a member isn't well, nil if it is.
func (p *prober) ask(ctx context.Context, endpoint string) error {
	_, err := p.get(ctx, endpoint)
	return err
}

// probeBytesMax bounds the response of a probe.
const probeBytesMax = 64 << 10

// get returns the body of a successful response.
func (p *prober) get(ctx context.Context, endpoint string) ([]byte, error) {
	if !strings.Contains(endpoint, "://") {
		endpoint = p.scheme + endpoint
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(endpoint, "/")+p.path, nil)
	if err != nil {
		return nil, err
	}
	answer, err := p.client.Do(request)
	if err != nil {
		d := &diagnosis{endpoint: endpoint, secure: transport(p.secure, []string{endpoint})}
		return nil, d.webFault(ctx, err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(io.LimitReader(answer.Body, probeBytesMax))
	if err != nil {
		return nil, err
	}
	if answer.StatusCode != http.StatusOK {
		return nil, &unhealthyError{request.URL.String(), answer.Status, strings.TrimSpace(string(text[:min(len(text), 4096)]))}
	}
	return text, nil
}
