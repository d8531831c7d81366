package grpcproxy

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/url"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/server/internal/origin"
	"github.com/holdfast-db/holdfast/server/internal/tlsconf"
)

// Config configures a proxy. DefaultConfig returns etcd's defaults.
type Config struct {
	// Endpoints are the members' addresses, with or without a scheme. AutoSync is the interval at which they are
	// replaced with the cluster's member list; 0 disables this.
	Endpoints []string
	AutoSync  time.Duration
	// VerifyEndpoint is optional. The proxy uses no HOST:PORT for which VerifyEndpoint fails.
	VerifyEndpoint func(ctx context.Context, address string) error
	// IgnoreHealth disables the checks of the members' health.
	IgnoreHealth bool
	// MembersTLS configures connections to members. If it is nil, each endpoint's scheme determines whether TLS is
	// used.
	MembersTLS *tls.Config
	// MembersFiles is an alternative to MembersTLS. The proxy reloads the files when they change.
	MembersFiles MembersFiles

	ListenAddr  string // host:port
	MetricsAddr string // URL of an additional HTTP listener; empty for none
	// AdvertiseURL is the address at which clients reach this proxy. MemberList returns
	// it; if it is "", MemberList returns the members.
	AdvertiseURL string
	CORS         string // origins of the web pages that may send HTTP requests, separated by commas; * for all

	Namespace string
	Ordering  bool // serializable reads never go back in time
	// LeasingPrefix has no effect, except for a warning. etcd's leasing library applies some writes twice, and serves
	// stale linearizable reads.
	LeasingPrefix string

	ResolverPrefix string // empty disables the discovery of other proxies
	ResolverTTL    int    // seconds

	// ClientTLS configures connections from clients. If it has no certificate and AutoTLS is set, the proxy generates a
	// certificate in DataDir that is valid for SelfSignedYears.
	ClientTLS       ClientTLS
	AutoTLS         bool
	DataDir         string
	SelfSignedYears uint
	// AllowClientsWithoutCert lets a proxy that has a certificate for the members listen beyond loopback without
	// ClientTLS.TrustedCAFile.
	AllowClientsWithoutCert bool

	SendBytesMax, RecvBytesMax int // size limits of messages to and from members

	DialKeepAliveTime, DialKeepAliveTimeout time.Duration // pings to members; a time of 0 disables them
	PermitWithoutStream                     bool          // ping members even while no request is open

	KeepAliveMinTime, KeepAliveInterval, KeepAliveTimeout time.Duration // pings on client connections
	MaxConcurrentStreams                                  uint32        // per client connection

	LogCalls, EnablePprof bool
	Log                   *slog.Logger
}

// ClientTLS holds the proxy's server certificate and its requirements for clients. If TrustedCAFile is set, each client
// needs a certificate from that CA.
type ClientTLS struct {
	CertFile, KeyFile, TrustedCAFile, CRLFile string
	CipherSuites                              string // Go's names, separated by commas
	MinVersion, MaxVersion                    string // TLS1.2, TLS1.3, or ""
}

// MembersFiles holds the certificate that the proxy presents to members, and the CAs that verify members.
type MembersFiles struct {
	CertFile, KeyFile, TrustedCAFile string
	InsecureSkipVerify               bool
}

// DefaultConfig returns etcd's defaults.
func DefaultConfig() Config {
	return Config{
		Endpoints: []string{"127.0.0.1:2379"}, ListenAddr: "127.0.0.1:23790", AdvertiseURL: "127.0.0.1:23790",
		DataDir: "default.proxy", SelfSignedYears: 1, ClientTLS: ClientTLS{MinVersion: "TLS1.2"},
		SendBytesMax: 3 << 19, RecvBytesMax: math.MaxInt32, DialKeepAliveTimeout: 20 * time.Second,
		KeepAliveMinTime: 5 * time.Second, KeepAliveInterval: 2 * time.Hour, KeepAliveTimeout: 20 * time.Second,
		MaxConcurrentStreams: math.MaxUint32, Log: slog.New(slog.DiscardHandler),
	}
}

// check rejects invalid settings, with etcd's error messages where etcd has the same check.
func (c *Config) check() error {
	switch {
	case len(c.Endpoints) == 0:
		return errors.New("no endpoints found")
	case c.ResolverPrefix != "" && c.ResolverTTL < 1:
		return fmt.Errorf("invalid resolver-ttl %d", c.ResolverTTL)
	case c.ResolverPrefix == "" && c.ResolverTTL > 0:
		return fmt.Errorf("invalid resolver-prefix %q", c.ResolverPrefix)
	case c.ResolverPrefix != "" && c.AdvertiseURL == "":
		return fmt.Errorf("invalid advertise-client-url %q", c.AdvertiseURL)
	case c.MembersTLS != nil && c.MembersFiles != MembersFiles{}:
		return errors.New("MembersTLS and MembersFiles are both set: set only one of them")
	case c.AutoTLS && c.SelfSignedYears == 0:
		return errors.New("selfSignedCertValidity is invalid,it should be greater than 0")
	}
	oldest, _, err := tlsconf.Versions(c.ClientTLS.MinVersion, c.ClientTLS.MaxVersion)
	if err != nil {
		return err
	}
	_, err = tlsconf.CipherSuites(c.ClientTLS.CipherSuites, oldest)
	return errors.Join(err, c.checkCertificate(), c.checkExposure())
}

// checkExposure rejects a proxy that would lend its certificate to every machine that reaches it.
func (c *Config) checkExposure() error {
	certified := c.MembersFiles.CertFile != "" ||
		c.MembersTLS != nil && (len(c.MembersTLS.Certificates) > 0 || c.MembersTLS.GetClientCertificate != nil)
	if !certified || c.ClientTLS.TrustedCAFile != "" || c.AllowClientsWithoutCert {
		return nil
	}
	address, err := net.ResolveTCPAddr("tcp", c.ListenAddr)
	if err != nil || address.IP.IsLoopback() {
		return err
	}
	return fmt.Errorf("any client that reaches --listen-addr %s would use the members with the proxy's --cert: require client "+
		"certificates with --trusted-ca-file, --cert-file and --key-file, listen on loopback, or pass --allow-clients-without-cert", c.ListenAddr)
}

// origins returns the rule for web pages, which is a member's rule.
func (c *Config) origins() origin.Policy {
	_, address, found := strings.Cut(c.AdvertiseURL, "://")
	if !found {
		address = c.AdvertiseURL
	}
	return origin.NewPolicy(c.Log, c.CORS, (&url.URL{Host: address}).Hostname())
}

func (c *Config) checkCertificate() error {
	if c.MembersTLS == nil {
		return nil
	}
	for _, pair := range c.MembersTLS.Certificates {
		if err := checkUnnamed(pair.Leaf); err != nil {
			return err
		}
	}
	return nil
}

// checkUnnamed rejects a certificate for connections to members that has a common name. With --client-cert-auth,
// members treat the common name as a user name, so every client of the proxy would act as that user.
func checkUnnamed(leaf *x509.Certificate) error {
	if leaf != nil && leaf.Subject.CommonName != "" {
		return fmt.Errorf("cert has non empty Common Name (%s): every client of the proxy would be that user; use a certificate of holdfast cert --user ''", leaf.Subject.CommonName)
	}
	return nil
}
