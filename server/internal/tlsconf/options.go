package tlsconf

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/tlsfiles"
)

// Files are the paths of certificates and keys.
type Files = tlsfiles.Files

// Options are the rules for connections with clients, or with peers.
type Options struct {
	Files
	// DemandCertificate refuses clients without a certificate. So does a CA.
	DemandCertificate bool
	// AllowedCNs and AllowedHostnames are lists: a verified certificate must
	// have one of the names, if there is a list. Only one of the two may be
	// given.
	AllowedCNs, AllowedHostnames []string
	// MinVersion and MaxVersion are crypto/tls's numbers; 0 means TLS 1.2, and
	// the newest.
	MinVersion, MaxVersion uint16
	// CipherSuites apply to TLS 1.2; none means Go's choice.
	CipherSuites []uint16
	// SelfMade: the other side's certificate is self-signed, and not verified
	// when this member dials.
	SelfMade bool
	// MembersOnly refuses clients whose certificate isn't for servers as well; see checkMember.
	MembersOnly bool
	// CheckAddress refuses a client whose certificate doesn't name the address
	// that it connects from; see checkAddress.
	CheckAddress bool
	// NoReverseDNS makes CheckAddress ignore reverse lookups, whose answers the
	// owner of an address can choose.
	NoReverseDNS bool
	// Protocols for ALPN, in order of preference.
	Protocols []string
	// Verified, if not nil, is called with the verified chains of each certificate that is within its validity and not revoked.
	Verified func(chains [][]*x509.Certificate)

	Logger   *slog.Logger
	Now      func() time.Time // nil: the machine's clock
	Resolver Resolver         // nil: the machine's
}

// Resolver is the part of DNS that CheckAddress needs; *net.Resolver has it.
type Resolver interface {
	LookupAddr(ctx context.Context, address string) (names []string, err error)
	LookupHost(ctx context.Context, host string) (addresses []string, err error)
}

func (o *Options) check() error {
	switch {
	case o.Cert == "" || o.Key == "":
		return fmt.Errorf("KeyFile and CertFile must both be present[key: %s, cert: %s]: set both, as with --key-file and --cert-file", o.Key, o.Cert)
	case (o.ClientCert == "") != (o.ClientKey == ""):
		return fmt.Errorf("ClientKeyFile and ClientCertFile must both be present or both absent: key: %s, cert: %s]", o.ClientKey, o.ClientCert)
	case len(o.AllowedCNs) > 0 && len(o.AllowedHostnames) > 0:
		return fmt.Errorf("AllowedCNs and AllowedHostnames are mutually exclusive (cns=%q, hostnames=%q)", o.AllowedCNs, o.AllowedHostnames)
	}
	return nil
}

// Versions reads etcd's names of TLS versions; "" gives 0, which leaves the
// choice to Go. The texts of errors are etcd's.
func Versions(oldest, newest string) (from, to uint16, err error) {
	if from, err = version(oldest); err != nil {
		return 0, 0, err
	}
	if to, err = version(newest); err != nil {
		return 0, 0, err
	}
	if to != 0 && from > to {
		return 0, 0, fmt.Errorf("min version (%s) is greater than max version (%s)", oldest, newest)
	}
	return from, to, nil
}

func version(name string) (uint16, error) {
	switch name {
	case "":
		return 0, nil
	case "TLS1.2":
		return tls.VersionTLS12, nil
	case "TLS1.3":
		return tls.VersionTLS13, nil
	}
	return 0, fmt.Errorf("unexpected TLS version %q (must be one of: TLS1.2, TLS1.3)", name)
}

// CipherSuites reads a list of Go's names, separated by commas. Those of TLS
// 1.3 are accepted without effect, since Go doesn't let them be chosen. from is
// the oldest version allowed.
func CipherSuites(list string, from uint16) (ids []uint16, err error) {
	if list == "" {
		return nil, nil
	}
	if from == tls.VersionTLS13 {
		return nil, errors.New("cipher suites cannot be configured when only TLS1.3 is enabled")
	}
	for name := range strings.SplitSeq(list, ",") {
		id, ok := cipherSuite(name)
		if !ok {
			return nil, fmt.Errorf("unexpected TLS cipher suite %q", name)
		}
		ids = append(ids, id)
	}
	return ids, nil
}

func cipherSuite(name string) (uint16, bool) {
	switch name { // names of earlier Go releases
	case "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305", "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305":
		name += "_SHA256"
	}
	for _, s := range append(tls.CipherSuites(), tls.InsecureCipherSuites()...) {
		if s.Name == name {
			return s.ID, true
		}
	}
	return 0, false
}
