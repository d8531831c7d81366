// Package identity connects package recovery, which determines a member's identity, to the real
// network and clock. It validates the bootstrap settings (identity.go), compares them with a running
// cluster (listed.go), finds the members of a new cluster through a discovery service or DNS
// (discover.go, discover_srv.go), and implements recovery.Host (host.go).
package identity
