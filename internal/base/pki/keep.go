package pki

import (
	"os"
	"path/filepath"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk/durable"
)

// KeepSelfSigned returns the certificate and key that an earlier start left in
// a folder, as cert.pem and key.pem. If there are none, or the certificate has
// expired, it writes new ones; made reports that it has.
func KeepSelfSigned(dir string, r Request, now time.Time) (certFile, keyFile string, made bool, err error) {
	if err := durable.MkdirAll(dir, 0o700); err != nil {
		return "", "", false, err
	}
	certFile, keyFile = filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	if cert, err := LoadCertificate(certFile); err == nil && now.Before(cert.NotAfter) {
		if _, err := os.Stat(keyFile); err == nil {
			return certFile, keyFile, false, nil
		}
	}
	pair, err := SelfSigned(r, now)
	if err != nil {
		return "", "", false, err
	}
	err = pair.Write(certFile, keyFile)
	return certFile, keyFile, err == nil, err
}
