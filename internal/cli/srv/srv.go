// Package srv finds the client endpoints of a cluster in DNS, as etcd's
// --discovery-srv does: by SRV records of _etcd-client-ssl._tcp.DOMAIN for
// members with TLS and of _etcd-client._tcp.DOMAIN for those without. A name
// adds a suffix to both services.
//
// DNS answers can be forged. So an endpoint is used only if it has a
// certificate for the domain, unless the operator accepts all that DNS returns
// (--insecure-discovery).
package srv

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
)

const (
	lookupTimeout = 20 * time.Second
	proofTimeout  = 5 * time.Second
)

// Query holds the parameters of a DNS SRV lookup.
type Query struct {
	Domain string
	Name   string // suffix of the services; "" for none
	CAFile string // verifies the endpoints' certificates; "": the machine's CAs do
	// Insecure accepts endpoints without a certificate for the domain.
	Insecure bool
	Names    Names // nil: the machine's resolver
	Log      *slog.Logger
}

// Names looks up SRV records; *net.Resolver does.
type Names interface {
	LookupSRV(ctx context.Context, service, proto, name string) (cname string, records []*net.SRV, err error)
}

// Endpoint is one SRV record.
type Endpoint struct {
	URL              string // https://host:port or http://host:port
	Host             string // host:port
	Priority, Weight uint16
	// Verify is nil unless the endpoint was down during the lookup. The endpoint must not be used until Verify succeeds.
	Verify func(context.Context) error
}

// Verifier returns a function that calls the Verify of the endpoint at a host:port, if there is one.
func Verifier(endpoints []Endpoint) func(ctx context.Context, host string) error {
	return func(ctx context.Context, host string) error {
		for _, e := range endpoints {
			if e.Host == host && e.Verify != nil {
				return e.Verify(ctx)
			}
		}
		return nil
	}
}

// Lookup queries both services; one of them is enough. Endpoints without TLS or with
// a wrong certificate are left out, so the answer may be empty.
func Lookup(ctx context.Context, q Query) ([]Endpoint, error) {
	if q.Names == nil {
		q.Names = net.DefaultResolver
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	suffix := ""
	if q.Name != "" {
		suffix = "-" + q.Name
	}
	secure, errSecure := q.service(ctx, "etcd-client-ssl"+suffix, "https")
	plain, errPlain := q.service(ctx, "etcd-client"+suffix, "http")
	if errSecure != nil && errPlain != nil {
		return nil, fmt.Errorf("dns lookup errors: %w and %w", errSecure, errPlain)
	}
	found := append(secure, plain...)
	q.Log.Info("discovered cluster from SRV", "srv-server", q.Domain, "endpoints", urls(found))
	if q.Insecure {
		return found, nil
	}
	return q.keepProven(ctx, found)
}

func (q *Query) service(ctx context.Context, service, scheme string) (out []Endpoint, err error) {
	_, records, err := q.Names.LookupSRV(ctx, service, "tcp", q.Domain)
	if err != nil {
		return nil, err
	}
	for _, r := range records {
		u := url.URL{Scheme: scheme, Host: net.JoinHostPort(strings.TrimSuffix(r.Target, "."), strconv.Itoa(int(r.Port)))}
		out = append(out, Endpoint{URL: u.String(), Host: u.Host, Priority: r.Priority, Weight: r.Weight})
	}
	return out, nil
}

// keepProven returns the endpoints that have a certificate for the domain, and those that are down.
func (q *Query) keepProven(ctx context.Context, found []Endpoint) (out []Endpoint, err error) {
	loader, err := tlsfiles.New(tlsfiles.Files{CA: q.CAFile}, tlsfiles.Options{Lenient: true, Log: q.Log})
	if err != nil {
		return nil, err
	}
	config := loader.Current().ClientConfig(false)
	config.ServerName = q.Domain
	for _, e := range found {
		if err := prove(ctx, config, e); err != nil {
			q.Log.Warn("failed to validate discovered endpoint", "srv-server", q.Domain, "endpoint", e.URL, "error", err.Error())
			if errors.Is(err, errNoTLS) || errors.As(err, new(*tls.CertificateVerificationError)) {
				continue
			}
			e.Verify = proveLater(config, e)
		}
		out = append(out, e)
	}
	q.Log.Info("using validated discovered SRV endpoints", "srv-server", q.Domain, "endpoints", urls(out))
	return out, nil
}

// proveLater returns a function that repeats the proof until the proof has succeeded once.
func proveLater(config *tls.Config, e Endpoint) func(context.Context) error {
	var proven atomic.Bool
	return func(ctx context.Context) error {
		if proven.Load() {
			return nil
		}
		if err := prove(ctx, config, e); err != nil {
			return fmt.Errorf("the endpoint has not presented a certificate for %s: %w", config.ServerName, err)
		}
		proven.Store(true)
		return nil
	}
}

var errNoTLS = errors.New("the endpoint has no TLS, so it can't be verified (--insecure-discovery accepts it anyway)")

func prove(ctx context.Context, config *tls.Config, e Endpoint) error {
	if !strings.HasPrefix(e.URL, "https://") {
		return errNoTLS
	}
	ctx, cancel := context.WithTimeout(ctx, proofTimeout)
	defer cancel()
	conn, err := (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", e.Host)
	if err != nil {
		return err
	}
	return conn.Close()
}

func urls(endpoints []Endpoint) []string {
	out := []string{}
	for _, e := range endpoints {
		out = append(out, e.URL)
	}
	return out
}
