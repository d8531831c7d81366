// Package tlsconf builds TLS configurations for listening and for dialing. All https listeners of a
// member (client, peer and metrics) get their configuration here, so they all perform the same
// checks.
//
// # Checks per connection
//
//  1. Each handshake checks the certificate, key, CA and revocation list files, and reloads those
//     that have changed (package tlsfiles).
//  2. crypto/tls verifies the chain. Incoming certificates are verified if a CA is configured or
//     certificates are required. When this member dials, the chain is always verified, except with
//     self-signed certificates.
//  3. verify runs from VerifyConnection, so it also covers resumed sessions. In at least one chain,
//     every certificate must be within its validity period and not revoked. The leaf must have an allowed
//     common name or host name, if such a list is configured. A connecting peer's certificate must
//     be valid for both server and client authentication, which distinguishes members from users,
//     and must name the peer's source address if it names any address (etcd's rule:
//     [Source.Server]).
//
// Revocation is by issuer and serial number (RFC 5280 §6.3.3). If the revocation list becomes
// unreadable, the last valid list is still enforced. Loading a list also closes the open connections
// that it revokes ([Source.Track]).
//
// # Differences from etcd
//
// etcd reads the files at each handshake and fails the handshake if a file is invalid. etcd reads
// the CA only once. It checks addresses and revocation after the handshake, so the other side
// doesn't learn why the connection was closed, and it ignores the revocation list when dialing. It
// compares only the serial numbers of the certificates that were sent. Its
// peer port accepts any client certificate signed by the CA. In Holdfast the other side gets a TLS
// alert, the CA can be replaced without a restart, and more file formats are accepted.
//
// # Limitations
//
//   - There is no OCSP; only revocation lists are supported.
//   - Files are not watched with inotify: a stat takes about a microsecond, and a handshake about a
//     millisecond.
//   - An open connection isn't closed when its certificate expires, because a missed renewal would
//     then stop the whole cluster at once.
package tlsconf
