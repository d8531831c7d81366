package settings

// TLS has the flags --cert-file and so on for connections with clients, or with
// the prefix "peer-" for those with other members. Files are PEM (the CRL: DER
// or PEM) and may be replaced while the member runs: each new connection uses
// their current content.
type TLS struct {
	CertFile, KeyFile string
	// ClientCertFile and ClientKeyFile are the pair that this member presents when
	// it dials; "" means CertFile and KeyFile.
	ClientCertFile, ClientKeyFile string
	// TrustedCAFile verifies the other side. With it, or with ClientCertAuth,
	// every client needs a certificate.
	TrustedCAFile  string
	ClientCertAuth bool
	// CRLFile lists serial numbers that are refused; "" means none.
	CRLFile string
	// Auto makes a self-signed pair if CertFile is "". Connections are encrypted
	// then, but the other side's identity is not verified.
	Auto bool
	// AllowedCN and AllowedHostname are lists of names; a client's certificate
	// must have one of them. Only one of the two may be set.
	AllowedCN, AllowedHostname string
	// SkipSANVerification lets a peer connect from an address that its certificate
	// does not name.
	SkipSANVerification bool
}
