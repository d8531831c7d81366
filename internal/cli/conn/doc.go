// Package conn connects a command to a cluster: contexts, endpoints, DNS discovery, TLS and login.
//
// etcd's client retries every connection error until the deadline. So when a request is slow, this
// package probes each endpoint itself and reports the cause, such as a closed port, a peer URL or
// an untrusted certificate.
package conn
