// Command conformance runs etcd's published end-to-end suites against Holdfast. The suites are packages of
// go.etcd.io/etcd/tests/v3, at the release whose API Holdfast serves. They start real processes and drive them with
// etcdctl, curl and the Go client. The suites are unmodified: they find Holdfast under the name etcd, in a separate
// directory.
//
//	make conformance                                  # the client suite, about 15 minutes
//	make conformance CONFORMANCE='-suite e2e'         # the process suite: flags, TLS, HTTP, logs, files
//	make conformance CONFORMANCE='-suite integration' # selected tests of the in-process suite (integration.go)
//	make conformance CONFORMANCE='-run TestKV -v'     # selected tests
//	make conformance CONFORMANCE='-etcd'              # against etcd itself, for comparison
//	make conformance CONFORMANCE='-proxy'             # clients reach each member through a grpc-proxy
//
// The client suite (tests/common) measures compatibility, because it tests what any client can do. The process suite
// (tests/e2e) also tests etcd's database file and tools, where Holdfast differs by design. docs/lab/benchmarks.md has the
// results.
//
// # Steps
//
//  1. Build Holdfast from this checkout; etcdctl, etcdutl and (with -etcd) etcd from the Go module proxy; and the suite
//     as a test binary.
//  2. Run each top-level test in its own process, so that a hang or panic affects no other test. A failed test is
//     retried once, and the report says so. The suite uses fixed ports (20000 and up), so tests run one at a time, and
//     two runs of this command must not overlap.
//  3. Report how many leaf cases passed, failed and were skipped. A failing case that is listed in known_SUITE.txt is a
//     known difference. The command fails if any other case fails, or if a known difference passes,
//     unless its reason begins with "sometimes: ".
//
// The suite itself skips the cases that need the previous etcd release (etcd-last-release), failpoints (gofail) or
// build tags in the binary.
//
// This is a separate module, so that users of Holdfast don't download etcd's server and its dependencies.
package main
