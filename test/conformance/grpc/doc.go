// Package interop runs third-party conformance suites against package rpc: h2spec, which sends valid and invalid
// HTTP/2, and the gRPC interoperability test client.
//
//	make grpc-check
//
// It is a separate module, so that users of Holdfast don't download their dependencies.
package interop
