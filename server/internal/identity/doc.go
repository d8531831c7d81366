// Package identity connects package recovery, which decides who a member is, with a real
// machine. It checks the settings of a first start (identity.go), finds the members of a new
// cluster through a discovery service or DNS (discover.go, discover_srv.go), and implements
// recovery.Host (host.go).
package identity
