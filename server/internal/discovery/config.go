package discovery

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/internal/base/redial"
	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
)

// Config says which service to use, and how. Discovery is off without
// Endpoints.
type Config struct {
	// Token names the new cluster in the service.
	Token string
	// Endpoints of the service, separated by commas.
	Endpoints string

	DialTimeout      time.Duration // for connecting, and for logging in
	RequestTimeout   time.Duration // for one request; a failed one is sent again
	KeepAliveTime    time.Duration // between pings
	KeepAliveTimeout time.Duration // for the answer to one

	// InsecureTransport connects without TLS, except to https URLs;
	// InsecureSkipVerify uses TLS without verifying the service's certificate.
	InsecureTransport, InsecureSkipVerify bool
	// Cert and Key are files with this member's client certificate; CACert
	// verifies the service's certificate, "" means by the machine's CAs.
	Cert, Key, CACert string
	// User may contain the password after a colon, instead of Password.
	User, Password string
}

// DefaultConfig has etcd's defaults.
func DefaultConfig() Config {
	return Config{
		DialTimeout: 2 * time.Second, RequestTimeout: 5 * time.Second,
		KeepAliveTime: 2 * time.Second, KeepAliveTimeout: 6 * time.Second,
		InsecureTransport: true,
	}
}

// Wanted reports whether a service is configured.
func (c *Config) Wanted() bool { return c.Endpoints != "" }

// Check validates the configuration, and uses etcd's error texts where they exist.
func (c *Config) Check() error {
	switch {
	case (c.Token == "") != (c.Endpoints == ""):
		return errors.New("both --discovery-token and --discovery-endpoints must be set")
	case !c.Wanted():
		return nil
	case strings.Contains(c.Token, "/"):
		return errors.New("--discovery-token must not contain a slash")
	case c.RequestTimeout <= 0:
		return errors.New("--discovery-request-timeout must be >0")
	case (c.Cert == "") != (c.Key == ""):
		return errors.New("both --discovery-cert and --discovery-key must be set")
	}
	if user, password := c.login(); (user == "") != (password == "") {
		return errors.New("--discovery-user needs a password, as USER:PASSWORD or with --discovery-password")
	}
	for _, endpoint := range c.endpoints() {
		if strings.TrimSpace(endpoint) == "" {
			return errors.New("--discovery-endpoints must not contain empty endpoints")
		}
	}
	return nil
}

func (c *Config) endpoints() []string { return strings.Split(c.Endpoints, ",") }

// login returns the user and password, "" if there are none.
func (c *Config) login() (user, password string) {
	if name, rest, ok := strings.Cut(c.User, ":"); ok && c.Password == "" {
		return name, rest
	}
	return c.User, c.Password
}

// dial connects to the service. It waits for an answer only if it has to log
// in.
func (c *Config) dial(log *slog.Logger) (*clientv3.Client, error) {
	user, password := c.login()
	config, err := clientv3.NewClientConfig(&clientv3.ConfigSpec{
		Endpoints: c.endpoints(), RequestTimeout: c.RequestTimeout, DialTimeout: c.DialTimeout,
		KeepAliveTime: c.KeepAliveTime, KeepAliveTimeout: c.KeepAliveTimeout,
		Secure: &clientv3.SecureConfig{InsecureTransport: c.InsecureTransport, InsecureSkipVerify: c.InsecureSkipVerify},
		Auth:   &clientv3.AuthConfig{Username: user, Password: password},
	}, zap.NewNop())
	if err != nil {
		return nil, err
	}
	config.Logger = zap.NewNop() // what goes wrong is in the errors
	if files := (tlsfiles.Files{Cert: c.Cert, Key: c.Key, CA: c.CACert}); files != (tlsfiles.Files{}) {
		loader, err := tlsfiles.New(files, tlsfiles.Options{Lenient: true, Log: log})
		if err != nil {
			return nil, err
		}
		if !strings.HasPrefix(strings.ToLower(c.Endpoints), "http://") { // the first endpoint's scheme applies to all
			config.DialOptions = append(config.DialOptions, redial.Credentials(func() *tls.Config {
				set := loader.Current()
				secure := set.ClientConfig(c.InsecureSkipVerify)
				if set.Dialing != nil { // as etcd does, regardless of the CAs that the service names
					secure.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return set.Dialing, nil }
				}
				return secure
			}))
		}
	}
	return clientv3.New(*config)
}
