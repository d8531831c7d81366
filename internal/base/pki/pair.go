package pki

import (
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
)

// Pair is a certificate and its private key, in PEM.
type Pair struct {
	Cert, Key []byte
}

func newPair(der []byte, key crypto.Signer) (*Pair, error) {
	private, err := encodeKey(key)
	if err != nil {
		return nil, err
	}
	return &Pair{Cert: encodeCert(der), Key: private}, nil
}

func encodeCert(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

func encodeKey(key crypto.Signer) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("pki: key: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
}

// Pair returns the authority's own certificate and key.
func (a *Authority) Pair() (*Pair, error) { return newPair(a.Cert.Raw, a.Key) }

// Write replaces both files: first the key, with mode 0600, then the
// certificate, whose change makes readers load both.
func (p *Pair) Write(certFile, keyFile string) error {
	if err := Replace(keyFile, p.Key, 0o600); err != nil {
		return err
	}
	return Replace(certFile, p.Cert, 0o644)
}

// LoadAuthority reads an authority's files as Write writes them.
func LoadAuthority(certFile, keyFile string) (*Authority, error) {
	pair, err := tls.LoadX509KeyPair(certFile, keyFile)
	if err != nil {
		return nil, fmt.Errorf("pki: CA %s, %s: %w", certFile, keyFile, err)
	}
	signer, ok := pair.PrivateKey.(crypto.Signer)
	if !ok || !pair.Leaf.IsCA {
		return nil, fmt.Errorf("pki: %s is not a CA certificate", certFile)
	}
	return &Authority{Cert: pair.Leaf, Key: signer}, nil
}

// LoadCertificate reads the first certificate of a PEM file.
func LoadCertificate(path string) (*x509.Certificate, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("pki: %w", err)
	}
	block, _ := pem.Decode(content)
	if block == nil || block.Type != "CERTIFICATE" {
		return nil, fmt.Errorf("pki: %s contains no PEM certificate", path)
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("pki: %s: %w", path, err)
	}
	return cert, nil
}

// splitHosts separates IP addresses from names.
func splitHosts(hosts []string) (addresses []net.IP, names []string) {
	for _, h := range hosts {
		if ip := net.ParseIP(h); ip != nil {
			addresses = append(addresses, ip)
		} else if h != "" {
			names = append(names, h)
		}
	}
	return addresses, names
}
