// Package examples runs each program in examples/ as a process, against a cluster of three real servers whose leader is
// killed during the run. Each test checks the guarantees stated at the top of its program. login_test.go instead
// connects to a cluster with TLS and authentication, and pasted_test.go runs the shell functions as the manual prints them.
//
// The Go programs run in every `go test`. The other languages need their toolchains and package registries, so they run
// only with -languages, as in `make examples`:
//
//	go test -count=1 ./test/examples -languages go,curl,python,node,java
package examples
