package settings

import (
	"fmt"
	"strings"
)

// Shared returns the effective values of the flags that members should agree on, by the flags' names, for doctor to
// compare. The result is public, so it must contain no secret, path or address.
func (s *Settings) Shared() map[string]string {
	tokenType, _, _ := strings.Cut(s.AuthToken, ",")
	if tokenType != "jwt" { // Check doesn't validate the flag, and a wrong value could be a secret
		tokenType = "simple"
	}
	return map[string]string{
		"quota-backend-bytes":       fmt.Sprint(s.Quota()),
		"heartbeat-interval":        fmt.Sprint(s.HeartbeatMS),
		"election-timeout":          fmt.Sprint(s.ElectionMS),
		"max-request-bytes":         fmt.Sprint(s.MaxRequestBytes),
		"max-txn-ops":               fmt.Sprint(s.MaxTxnOps),
		"grpc-keepalive-min-time":   s.KeepAliveMinTime.String(),
		"hardened":                  fmt.Sprint(s.Hardened),
		"auto-compaction-retention": s.Compaction.String(),
		"auth-token":                tokenType,
		"client-cert-auth":          fmt.Sprint(s.ClientTLS.ClientCertAuth),
		"peer-relay":                fmt.Sprint(s.PeerRelay),
		"unsafe-no-fsync":           fmt.Sprint(s.UnsafeNoFsync),

		"feature-gates=CompactHashCheck": fmt.Sprint(s.Gates["CompactHashCheck"]),
		"feature-gates=LeaseCheckpoint":  fmt.Sprint(s.Gates["LeaseCheckpoint"]),
	}
}
