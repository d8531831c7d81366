// Package tlsfiles reads certificates, private keys and revocation lists, and follows changes of
// their files. Members, proxies and commands all load their TLS files here, so they accept the same
// formats. docs/reference/certificates.md lists the formats.
//
// A [Loader] has up to four parts: the certificate with its key, the client certificate
// with its key, the CAs, and the revocation list. Each part is in one of three states:
//
//	the files are            in use                  reported in
//	valid                    the files               nothing
//	valid except for blocks  the other blocks        Set.Warnings
//	invalid or unreadable    the last valid content  Set.Failures; an error in New
//
// A damaged block doesn't invalidate a file of certificates, because etcd and released members skip such a
// block, and must be replaceable without an outage. A revocation list with a damaged block is invalid.
//
// The package verifies no chain or date. It verifies a revocation list's signature if the CAs include the issuer.
package tlsfiles
