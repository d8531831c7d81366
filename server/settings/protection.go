package settings

import (
	"slices"

	"github.com/holdfast-db/holdfast/internal/health/reason"
)

// RequiresCertificates reports whether the client port keeps out other machines' clients that have no certificate. A
// plain URL on loopback beside the https URLs admits no such client. Any other plain URL admits them all.
func (s *Settings) RequiresCertificates() bool {
	verifies := s.ClientTLS.ClientCertAuth || s.ClientTLS.TrustedCAFile != ""
	secured := slices.ContainsFunc(slices.Concat(s.ListenClient, s.ListenHTTP), IsTLS)
	open := reason.OpenPeerURLs(URLStrings(s.ListenClient), verifies)
	return verifies && secured && len(open) == 0
}
