// Package clients runs published etcd client libraries against a server process. [Program] installs the libraries.
//
//	Go      client/v3 with concurrency, leasing, mirror, namespace, ordering
//	Python  etcd3 (gRPC) and etcd3gw (the JSON gateway)
//	Node    etcd3
//	Java    jetcd, and grpc-java over its OkHttp transport
//
// The Go clients run in every "go test". The others need their language's toolchain and package registry:
//
//	make clients
//
// That sets HOLDFAST_CLIENTS=required, so a client that can't be installed fails the test. With "available" (make
// clients CLIENTS=available, as in make test-full), such a client is skipped. Each language has a program in testdata, which prints
// each check and exits at the first mismatch. HOLDFAST_BIN=bin/etcd runs the tests against etcd.
package clients
