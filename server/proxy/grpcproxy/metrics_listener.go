package grpcproxy

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
)

// openMetrics starts the additional HTTP listener on MetricsAddr, if configured. secure reports whether the proxy has a
// certificate for https.
func (p *Proxy) openMetrics(w *web, secure bool) error {
	if p.config.MetricsAddr == "" {
		return nil
	}
	u, err := url.Parse(p.config.MetricsAddr)
	if err != nil || u.Host == "" {
		return fmt.Errorf("cannot parse --metrics-addr %q: want a URL", p.config.MetricsAddr)
	}
	if u.Scheme == "https" && !secure {
		return errors.New("--metrics-addr: https needs --cert-file and --key-file, or --auto-tls")
	}
	l, err := net.Listen("tcp", u.Host)
	if err != nil {
		return err
	}
	if u.Scheme == "https" {
		l = tls.NewListener(l, p.port.tls)
	}
	p.config.Log.Info("gRPC proxy listening for metrics", "address", u.String())
	p.metricsServer = &http.Server{Handler: p.config.origins().Filter(w.handler(false)), ReadHeaderTimeout: handshakeTimeout}
	p.serve("metrics", func() error { return p.metricsServer.Serve(l) })
	return nil
}
