// Package pki generates certificate authorities (CAs), CA-signed and self-signed certificates, and
// certificate revocation lists. `holdfast cert`, auto-TLS and tests use it. The package does no
// networking.
//
// Keys are ECDSA P-256, which every TLS library supports and which signs about twenty times faster
// than RSA; a renewal keeps the old certificate's algorithm. Serial numbers are 127 random bits
// (RFC 5280 §4.1.2.2), so two runs with the same CA never collide, and a revocation list can identify
// certificates by serial number alone, as etcd expects.
//
// Files are written under a temporary name and then renamed, so a concurrent reader sees either the
// old or the new file. New key files have mode 0600. WriteAll writes every temporary file before its
// first rename, so a full disk or a missing permission changes nothing.
package pki
