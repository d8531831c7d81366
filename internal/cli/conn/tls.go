package conn

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
)

// TLSFlags select the CAs that a client trusts and the certificate that it presents.
type TLSFlags struct {
	CACert, Cert, Key string
	Insecure          bool
	Always            bool // also to endpoints without a scheme
	System            bool // trust the system's CAs in addition to CACert
}

func (f *TLSFlags) bind(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.CACert, "cacert", FromEnv("CACERT"), "CA certificates (PEM) for verifying members ($HOLDFAST_CACERT)")
	cmd.Flags().StringVar(&f.Cert, "cert", FromEnv("CERT"), "client certificate (PEM) presented to members ($HOLDFAST_CERT)")
	cmd.Flags().StringVar(&f.Key, "key", FromEnv("KEY"), "private key (PEM) for --cert ($HOLDFAST_KEY)")
	cmd.Flags().BoolVar(&f.Insecure, "insecure-skip-tls-verify", false, "don't verify the members' certificates (for tests only; $HOLDFAST_INSECURE_SKIP_TLS_VERIFY)")
}

// Config loads the files; see Latest for their later versions. It returns nil if no flag is given: the endpoints' schemes
// decide then.
func (f *TLSFlags) Config() (*tls.Config, error) {
	if *f == (TLSFlags{}) {
		return nil, nil
	}
	if (f.Cert == "") != (f.Key == "") {
		return nil, errors.New("--cert and --key require each other: pass both")
	}
	loader, err := tlsfiles.New(tlsfiles.Files{Cert: f.Cert, Key: f.Key, CA: f.CACert}, tlsfiles.Options{Lenient: true})
	if err != nil {
		return nil, fmt.Errorf("--cacert, --cert or --key: %w", err)
	}
	for _, w := range loader.Current().Warnings {
		fmt.Fprintf(os.Stderr, "Warning: %v\n", w.Err)
	}
	files := &clientFiles{flags: *f, loader: loader}
	config, _ := files.latest(nil)
	return config, nil
}

// clientFiles makes one configuration for each version of the files.
type clientFiles struct {
	flags  TLSFlags
	loader *tlsfiles.Loader

	mu     sync.Mutex
	set    *tlsfiles.Set
	config *tls.Config
}

// latest always returns a configuration. The error says which files or blocks are not in use.
//
// crypto/tls calls GetConfigForClient only in servers, so that field links every configuration and its clones to the files.
func (c *clientFiles) latest(*tls.ClientHelloInfo) (_ *tls.Config, problems error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if set := c.loader.Current(); set != c.set {
		c.set, c.config = set, set.ClientConfig(c.flags.Insecure)
		c.config.GetConfigForClient = c.latest
		if c.flags.System {
			c.config.RootCAs = withSystemCAs(set)
		}
	}
	for _, f := range slices.Concat(c.set.Failures, c.set.Warnings) {
		problems = errors.Join(problems, f.Err)
	}
	return c.config, problems
}

func withSystemCAs(set *tlsfiles.Set) *x509.CertPool {
	all, err := x509.SystemCertPool()
	if err != nil {
		return set.Pool
	}
	for _, ca := range set.CAs {
		all.AddCert(ca)
	}
	return all
}

// Latest returns a configuration from TLSFlags.Config with the files' current content. The pointer changes only when a
// file does. Any other configuration, or nil, is returned as it is.
func Latest(secure *tls.Config) *tls.Config {
	if secure != nil && secure.GetConfigForClient != nil {
		secure, _ = secure.GetConfigForClient(nil)
	}
	return secure
}

// withFileProblems adds the problems of the configuration's files to a handshake's error.
func withFileProblems(secure *tls.Config, err error) error {
	if secure.GetConfigForClient != nil {
		if _, problems := secure.GetConfigForClient(nil); problems != nil {
			return fmt.Errorf("%w; cannot load %w", err, problems)
		}
	}
	return err
}
